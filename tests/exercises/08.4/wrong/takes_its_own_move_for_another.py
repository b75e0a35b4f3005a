"""The mark is there already, so somebody else must have moved it."""


def change(name, amount, **condition):
    return {
        "TableName": "accounts",
        "Key": {"id": {"S": name}},
        "UpdateExpression": "ADD balance :change",
        "ExpressionAttributeValues": {":change": {"N": str(amount)}, **condition.pop("values", {})},
        **condition,
    }


def move(client, transfer, source, target, amount):
    done = {
        "TableName": "transfers",
        "Item": {"id": {"S": transfer}},
        "ConditionExpression": "attribute_not_exists(id)",
    }
    enough = {"ConditionExpression": "balance >= :least", "values": {":least": {"N": str(amount)}}}
    try:
        client.transact_write_items(
            TransactItems=[
                {"Put": done},
                {"Update": change(source, -amount, **enough)},
                {"Update": change(target, amount)},
            ]
        )
        return True
    except client.exceptions.TransactionCanceledException:
        return False
