"""Leaves it to a ClientRequestToken to know the transfer again, which DynamoDB does for ten minutes."""


def move(client, transfer, source, target, amount):
    def change(name, by, **condition):
        values = {":by": {"N": str(by)}} | ({":least": {"N": str(-by)}} if condition else {})
        return {
            "Update": {
                "TableName": "accounts",
                "Key": {"id": {"S": name}},
                "UpdateExpression": "ADD balance :by",
                "ExpressionAttributeValues": values,
                **condition,
            }
        }

    take = change(source, -amount, ConditionExpression="balance >= :least")
    try:
        client.transact_write_items(ClientRequestToken=transfer, TransactItems=[take, change(target, amount)])
        return True
    except client.exceptions.TransactionCanceledException as error:
        if any(reason["Code"] == "TransactionConflict" for reason in error.response["CancellationReasons"]):
            raise
        return False
