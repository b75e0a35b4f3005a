"""The code that several wrong answers to 08.4 share. Each adds its own mistake with `edited_answer`."""


def move(client, transfer, source, target, amount):
    value = {":a": {"N": str(amount)}}
    while True:
        try:
            client.transact_write_items(
                TransactItems=[
                    {
                        "Put": {
                            "TableName": "transfers",
                            "Item": {"id": {"S": transfer}},
                            "ConditionExpression": "attribute_not_exists(id)",
                        }
                    },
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
            return True
        except client.exceptions.TransactionCanceledException as error:
            done, poor, _ = [r["Code"] == "ConditionalCheckFailed" for r in error.response["CancellationReasons"]]
            if done or poor:
                return done
