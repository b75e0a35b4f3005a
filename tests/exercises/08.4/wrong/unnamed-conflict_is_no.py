"""Takes a conflict with another transaction for too little money."""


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
    try:
        client.transact_write_items(TransactItems=steps(transfer, source, target, amount))
        return True
    except client.exceptions.TransactionCanceledException as error:
        return error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed"
