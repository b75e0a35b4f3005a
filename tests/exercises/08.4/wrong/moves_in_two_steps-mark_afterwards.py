"""Writes the mark after the money has moved: if the answer is lost between them, it moves twice."""

import time


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


def move(client, transfer, source, target, amount):
    if done(client, transfer):
        return True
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
    while True:
        try:
            client.transact_write_items(TransactItems=[{"Update": take}, {"Update": give}])
            client.put_item(TableName="transfers", Item=key(transfer))
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[0] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
            time.sleep(0.02)
