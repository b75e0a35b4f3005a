"""Reads both balances, then the mark, and writes new balances only if both are still as read; else begins again."""

import random
import time


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


def balance(client, account):
    return int(client.get_item(TableName="accounts", Key=key(account), ConsistentRead=True)["Item"]["balance"]["N"])


def swap(account, old, new):
    return {
        "Update": {
            "TableName": "accounts",
            "Key": key(account),
            "UpdateExpression": "SET balance = :new",
            "ConditionExpression": "balance = :old",
            "ExpressionAttributeValues": {":old": {"N": str(old)}, ":new": {"N": str(new)}},
        }
    }


def move(client, transfer, source, target, amount):
    mark = {"TableName": "transfers", "Item": key(transfer), "ConditionExpression": "attribute_not_exists(id)"}
    while True:
        has, gets = balance(client, source), balance(client, target)
        if done(client, transfer):
            return True
        if has < amount:
            return False
        try:
            client.transact_write_items(
                TransactItems=[swap(source, has, has - amount), swap(target, gets, gets + amount), {"Put": mark}]
            )
            return True
        except client.exceptions.TransactionCanceledException:
            time.sleep(random.uniform(0, 0.05))
