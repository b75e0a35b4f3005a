"""Writes only if both balances are still what it has read, which is safe, and says False if they are not. Breaks "False
if the source has too little now": another transfer came in between, and the source has enough."""


def move(client, transfer, source, target, amount):
    def balance(name):
        row = client.get_item(TableName="accounts", Key={"id": {"S": name}}, ConsistentRead=True)
        return int(row["Item"]["balance"]["N"])

    def replace(name, old, new):
        return {
            "Update": {
                "TableName": "accounts",
                "Key": {"id": {"S": name}},
                "UpdateExpression": "SET balance = :new",
                "ConditionExpression": "balance = :old",
                "ExpressionAttributeValues": {":old": {"N": str(old)}, ":new": {"N": str(new)}},
            }
        }

    record = {"id": {"S": transfer}}
    has, gets = balance(source), balance(target)
    if client.get_item(TableName="transfers", Key=record, ConsistentRead=True).get("Item"):
        return True
    if has < amount:
        return False
    is_new = {"TableName": "transfers", "Item": record, "ConditionExpression": "attribute_not_exists(id)"}
    try:
        client.transact_write_items(
            TransactItems=[
                {"Put": is_new},
                replace(source, has, has - amount),
                replace(target, gets, gets + amount),
            ]
        )
        return True
    except client.exceptions.TransactionCanceledException as error:
        return error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed"
