"""Looks for the mark first but writes it without a condition: a request that is sent again moves the money twice."""

import time


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


def move(client, transfer, source, target, amount):
    if done(client, transfer):
        return True
    mark = {"TableName": "transfers", "Item": key(transfer)}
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
            client.transact_write_items(TransactItems=[{"Put": mark}, {"Update": take}, {"Update": give}])
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[1] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
            time.sleep(0.02)
