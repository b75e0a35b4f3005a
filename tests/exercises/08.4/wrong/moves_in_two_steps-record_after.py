"""Moves the money in a transaction and writes the record afterwards. Breaks "once, whoever dies": who dies before the
record is written is asked again, and moves the money twice."""


def move(client, transfer, source, target, amount):
    key = {"id": {"S": transfer}}
    if "Item" in client.get_item(TableName="transfers", Key=key, ConsistentRead=True):
        return True
    value = {":a": {"N": str(amount)}}
    while True:
        try:
            client.transact_write_items(
                TransactItems=[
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
            break
        except client.exceptions.TransactionCanceledException as error:
            if error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed":
                return False
    client.put_item(TableName="transfers", Item=key)
    return True
