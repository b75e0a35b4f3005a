"""Reads the balance first and takes the money without a condition. Breaks 'whatever other transfers do
meanwhile': two of them see the same money, and the account goes below zero."""


def move(client, transfer, source, target, amount):
    value = {":amount": {"N": str(amount)}}
    while True:
        if "Item" in client.get_item(TableName="transfers", Key={"id": {"S": transfer}}, ConsistentRead=True):
            return True
        account = client.get_item(TableName="accounts", Key={"id": {"S": source}}, ConsistentRead=True)["Item"]
        if float(account["balance"]["N"]) < amount:
            return False
        try:
            client.transact_write_items(
                TransactItems=[
                    {
                        "Put": {
                            "TableName": "transfers",
                            "Item": {"id": {"S": transfer}},
                            "ConditionExpression": "attribute_not_exists(id)",
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": source}},
                            "UpdateExpression": "SET balance = balance - :amount",
                            "ExpressionAttributeValues": value,
                        }
                    },
                    {
                        "Update": {
                            "TableName": "accounts",
                            "Key": {"id": {"S": target}},
                            "UpdateExpression": "SET balance = balance + :amount",
                            "ExpressionAttributeValues": value,
                        }
                    },
                ]
            )
            return True
        except client.exceptions.TransactionCanceledException as error:
            codes = [reason.get("Code") for reason in error.response["CancellationReasons"]]
            if codes[0] == "ConditionalCheckFailed":
                return True  # it was done before
            if "TransactionConflict" not in codes:
                return False
