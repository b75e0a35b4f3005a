"""The short way: the transfer's record, the debit and the credit in one transaction; whoever finds the record there
has moved the money before, and a conflict with another transaction is tried again."""


def move(client, transfer, source, target, amount):
    money = {":a": {"N": str(amount)}}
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
                            "ExpressionAttributeValues": money,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :a",
                            "ExpressionAttributeValues": money,
                        }
                    },
                ]
            )
            return True
        except client.exceptions.TransactionCanceledException as error:
            done, poor, _ = (
                reason["Code"] == "ConditionalCheckFailed" for reason in error.response["CancellationReasons"]
            )
            if done:
                return True
            if poor:
                return False
