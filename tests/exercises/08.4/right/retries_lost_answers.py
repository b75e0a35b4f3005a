"""One transaction, which it sends again by itself, up to twenty times, on conflicts and broken connections."""

import time

from botocore.exceptions import ConnectionError as NoConnection
from botocore.exceptions import HTTPClientError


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
    mark["Item"].update(source={"S": source}, target={"S": target}, amount={"N": str(amount)})
    writes = {"take": {"Update": take}, "mark": {"Put": mark}, "give": {"Update": give}}
    for attempt in range(20):
        try:
            client.transact_write_items(TransactItems=list(writes.values()))
            return True
        except client.exceptions.TransactionCanceledException as error:
            why = {name: reason.get("Code") for name, reason in zip(writes, error.response["CancellationReasons"])}
            failed = [name for name, code in why.items() if code == "ConditionalCheckFailed"]
            if failed and "TransactionConflict" not in why.values():
                return "mark" in failed
        except (NoConnection, HTTPClientError):
            pass
        time.sleep(min(0.01 * 2**attempt, 0.3))
    raise TimeoutError(f"no answer for {transfer}: ask again with the same id")
