"""Reads the target's balance and sets the sum: what another transfer does to it meanwhile is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        '    return {"id": {"S": name}}',
        """\
    return {"id": {"S": name}}


def balance(client, account):
    return int(client.get_item(TableName="accounts", Key=key(account), ConsistentRead=True)["Item"]["balance"]["N"])""",
    ),
    (
        """\
        "UpdateExpression": "SET balance = balance + :amount",
        "ExpressionAttributeValues": {":amount": {"N": str(amount)}},""",
        """\
        "UpdateExpression": "SET balance = :new",
        "ExpressionAttributeValues": {":new": {"N": str(balance(client, target) + amount)}},""",
    ),
)
