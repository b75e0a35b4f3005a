"""Relies on ClientRequestToken, which DynamoDB forgets after ten minutes: tomorrow the money moves again."""

import time
import uuid


def key(name):
    return {"id": {"S": name}}


def move(client, transfer, source, target, amount):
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
    token = str(uuid.uuid5(uuid.NAMESPACE_OID, transfer))
    while True:
        try:
            client.transact_write_items(TransactItems=[{"Update": take}, {"Update": give}], ClientRequestToken=token)
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[0] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
            time.sleep(0.02)
