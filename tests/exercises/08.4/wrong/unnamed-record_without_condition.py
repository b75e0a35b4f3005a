"""Looks for the record first, and then puts it without a condition. Breaks "once": two processes that ask for the same
transfer at the same moment both find nothing, and both move the money."""


def move(client, transfer, source, target, amount):
    key = {"id": {"S": transfer}}
    value = {":a": {"N": str(amount)}}
    while not client.get_item(TableName="transfers", Key=key, ConsistentRead=True).get("Item"):
        try:
            client.transact_write_items(
                TransactItems=[
                    {"Put": {"TableName": "transfers", "Item": key}},
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": source}},
                            "UpdateExpression": "SET balance = balance - :a",
                            "ConditionExpression": "balance >= :a",
                            "ExpressionAttributeValues": value,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :a",
                            "ExpressionAttributeValues": value,
                        }
                    },
                ]
            )
        except client.exceptions.TransactionCanceledException as error:
            if error.response["CancellationReasons"][1]["Code"] == "ConditionalCheckFailed":
                return False
    return True
