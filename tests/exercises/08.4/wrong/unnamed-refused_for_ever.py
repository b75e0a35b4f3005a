"""Records a refusal too, and answers with it from then on. Breaks "False if the source has too little *now*": when
there is money later, the same transfer is still refused."""


def move(client, transfer, source, target, amount):
    key = {"id": {"S": transfer}}
    value = {":a": {"N": str(amount)}}
    while True:
        record = client.get_item(TableName="transfers", Key=key, ConsistentRead=True).get("Item")
        if record:
            return record["moved"]["BOOL"]
        try:
            client.transact_write_items(
                TransactItems=[
                    {
                        "Put": {
                            "TableName": "transfers",
                            "Item": {**key, "moved": {"BOOL": True}},
                            "ConditionExpression": "attribute_not_exists(id)",
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": source}},
                            "UpdateExpression": "SET balance = balance - :a",
                            "ConditionExpression": "balance >= :a",
                            "ExpressionAttributeValues": value,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :a",
                            "ExpressionAttributeValues": value,
                        }
                    },
                ]
            )
        except client.exceptions.TransactionCanceledException as error:
            done, poor, _ = [r["Code"] == "ConditionalCheckFailed" for r in error.response["CancellationReasons"]]
            if poor and not done:
                try:
                    client.put_item(
                        TableName="transfers",
                        Item={**key, "moved": {"BOOL": False}},
                        ConditionExpression="attribute_not_exists(id)",
                    )
                except client.exceptions.ConditionalCheckFailedException:
                    pass
