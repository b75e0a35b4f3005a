"""After a cancelled transaction looks the transfer up with a consistent read; the mark is the last write."""

import time

from botocore.exceptions import ClientError


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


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
            client.transact_write_items(TransactItems=[{"Update": take}, {"Update": give}, {"Put": mark}])
            return True
        except ClientError as error:
            if error.response["Error"]["Code"] != "TransactionCanceledException":
                raise
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
        if done(client, transfer):
            return True
        if codes[0] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
            return False
        time.sleep(0.05)
