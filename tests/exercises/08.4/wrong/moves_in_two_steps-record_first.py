"""Records the transfer first, and moves the money in a second request."""


def move(client, transfer, source, target, amount):
    record = {"id": {"S": transfer}}
    number = {":amount": {"N": str(amount)}}
    try:
        client.put_item(TableName="transfers", Item=record, ConditionExpression="attribute_not_exists(id)")
    except client.exceptions.ConditionalCheckFailedException:
        return True
    while True:
        try:
            client.transact_write_items(
                TransactItems=[
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": source}},
                            "UpdateExpression": "SET balance = balance - :amount",
                            "ConditionExpression": "balance >= :amount",
                            "ExpressionAttributeValues": number,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :amount",
                            "ExpressionAttributeValues": number,
                        }
                    },
                ]
            )
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason["Code"] for reason in error.response["CancellationReasons"]]
            if "TransactionConflict" in codes:
                continue
            client.delete_item(TableName="transfers", Key=record)  # it may be asked for again
            return False
