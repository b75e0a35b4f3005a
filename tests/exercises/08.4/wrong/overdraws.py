"""Nobody looks at the balance."""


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
    try:
        client.transact_write_items(
            TransactItems=[
                {"Put": done},
                {"Update": change(source, -amount)},
                {"Update": change(target, amount)},
            ]
        )
        return True
    except client.exceptions.TransactionCanceledException as error:
        return error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed"
