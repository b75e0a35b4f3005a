"""Knows transfers by who sends how much to whom, so that the second one alike moves nothing."""


def steps(transfer, source, target, amount):
    amount = {":amount": {"N": str(amount)}}
    return [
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
                "UpdateExpression": "SET balance = balance - :amount",
                "ConditionExpression": "balance >= :amount",
                "ExpressionAttributeValues": amount,
            }
        },
        {
            "Update": {
                "TableName": "accounts",
                "Key": {"id": {"S": target}},
                "UpdateExpression": "SET balance = balance + :amount",
                "ExpressionAttributeValues": amount,
            }
        },
    ]


def move(client, transfer, source, target, amount):
    mark = f"{source}>{target}:{amount}"
    while True:
        try:
            client.transact_write_items(TransactItems=steps(mark, source, target, amount))
            return True
        except client.exceptions.TransactionCanceledException as error:
            marked, enough, _ = [reason["Code"] for reason in error.response["CancellationReasons"]]
            if marked == "ConditionalCheckFailed":
                return True
            if enough == "ConditionalCheckFailed":
                return False
