"""Writes the mark in a step of its own, before the money: who dies between them is later told True, and nothing has
moved."""

import time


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
        client.put_item(**mark)
    except client.exceptions.ConditionalCheckFailedException:
        return True
    while True:
        try:
            client.transact_write_items(TransactItems=[{"Update": take}, {"Update": give}])
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[0] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                client.delete_item(TableName="transfers", Key=key(transfer))
                return False
            time.sleep(0.02)
