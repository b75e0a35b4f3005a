"""Keeps in the source account which transfer was its last, instead of a record for each. Breaks "once": when another
transfer of that account comes in between, the first one is done again when it is asked for again."""


def move(client, transfer, source, target, amount):
    taken = {":a": {"N": str(amount)}, ":t": {"S": transfer}}
    source_key = {"id": {"S": source}}
    while True:
        account = client.get_item(TableName="accounts", Key=source_key, ConsistentRead=True)["Item"]
        if account.get("last", {}).get("S") == transfer:
            return True
        if int(account["balance"]["N"]) < amount:
            return False
        try:
            client.transact_write_items(
                TransactItems=[
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": source_key,
                            "UpdateExpression": "SET balance = balance - :a, #last = :t",
                            "ConditionExpression": "balance >= :a AND (attribute_not_exists(#last) OR #last <> :t)",
                            "ExpressionAttributeNames": {"#last": "last"},
                            "ExpressionAttributeValues": taken,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :a",
                            "ExpressionAttributeValues": {":a": {"N": str(amount)}},
                        }
                    },
                ]
            )
            return True
        except client.exceptions.TransactionCanceledException:
            continue
