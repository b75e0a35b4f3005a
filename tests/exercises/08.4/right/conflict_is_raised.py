"""One try only: a conflict is raised, which counts as no answer, and the caller asks again with the same id."""


def key(name):
    return {"id": {"S": name}}


def move(client, transfer, source, target, amount):
    mark = {"TableName": "transfers", "Item": key(transfer), "ConditionExpression": "attribute_not_exists(id)"}
    take = {
        "TableName": "accounts",
        "Key": key(source),
        "UpdateExpression": "SET balance = balance - :amount",
        "ConditionExpression": "balance >= :amount",
        "ExpressionAttributeValues": {":amount": {"N": str(amount)}},
    }
    give = {
        "TableName": "accounts",
        "Key": key(target),
        "UpdateExpression": "SET balance = balance + :amount",
        "ExpressionAttributeValues": {":amount": {"N": str(amount)}},
    }
    try:
        client.transact_write_items(TransactItems=[{"Put": mark}, {"Update": take}, {"Update": give}])
    except client.exceptions.TransactionCanceledException as error:
        marked, taken, _ = (reason.get("Code") for reason in error.response["CancellationReasons"])
        if marked == "ConditionalCheckFailed":
            return True
        if taken == "ConditionalCheckFailed" and marked in ("None", None):
            return False
        raise
    return True
