"""Marks the transfer, takes and gives in one transaction; the reasons say why it was cancelled."""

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
    while True:
        try:
            client.transact_write_items(TransactItems=[{"Put": mark}, {"Update": take}, {"Update": give}])
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[0] == "ConditionalCheckFailed":
                return True
            if codes[1] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
            time.sleep(0.02)
