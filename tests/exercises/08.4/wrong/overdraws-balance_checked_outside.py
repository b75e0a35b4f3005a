"""Checks the balance by a read, not in the transaction: two transfers at once overdraw the source."""

import time


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


def balance(client, account):
    return int(client.get_item(TableName="accounts", Key=key(account), ConsistentRead=True)["Item"]["balance"]["N"])


def move(client, transfer, source, target, amount):
    if balance(client, source) < amount:
        return done(client, transfer)
    mark = {"TableName": "transfers", "Item": key(transfer), "ConditionExpression": "attribute_not_exists(id)"}
    take = {
        "TableName": "accounts",
        "Key": key(source),
        "UpdateExpression": "SET balance = balance - :amount",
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
            time.sleep(0.02)
