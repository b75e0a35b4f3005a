"""Answers a known transfer from a read; else one transaction of three ADDs, one of which marks the transfer."""

import time


def key(name):
    return {"id": {"S": name}}


def done(client, transfer):
    return "Item" in client.get_item(TableName="transfers", Key=key(transfer), ConsistentRead=True)


def add(table, name, field, delta, condition, **values):
    values = {f":{label}": {"N": str(number)} for label, number in {"delta": delta, **values}.items()}
    return {
        "Update": {
            "TableName": table,
            "Key": key(name),
            "UpdateExpression": "ADD #field :delta",
            "ConditionExpression": condition,
            "ExpressionAttributeNames": {"#field": field},
            "ExpressionAttributeValues": values,
        }
    }


def move(client, transfer, source, target, amount):
    writes = [
        add("accounts", target, "balance", amount, "attribute_exists(id)"),
        add("transfers", transfer, "moved", amount, "attribute_not_exists(id)"),
        add("accounts", source, "balance", -amount, "#field >= :least", least=amount),
    ]
    while not done(client, transfer):
        try:
            client.transact_write_items(TransactItems=writes)
            break
        except client.exceptions.TransactionCanceledException as error:
            _, marked, taken = (reason.get("Code") for reason in error.response["CancellationReasons"])
            if taken == "ConditionalCheckFailed" and marked in ("None", None):
                return False
            time.sleep(0.02)
    return True
