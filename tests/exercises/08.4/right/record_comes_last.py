"""ADD instead of SET, the record as the last of the three, and an answer from the record itself when the transaction
was cancelled."""


def move(client, transfer, source, target, amount):
    key = {"id": {"S": transfer}}

    def was_done():
        return "Item" in client.get_item(TableName="transfers", Key=key, ConsistentRead=True)

    def change(account, by, **more):
        return {
            "Update": dict(
                TableName="accounts",
                Key={"id": {"S": account}},
                UpdateExpression="ADD balance :by",
                **more,
                ExpressionAttributeValues={":by": {"N": str(by)}, **more_values(more)},
            )
        }

    def more_values(more):
        return {":needed": {"N": str(amount)}} if more else {}

    while not was_done():
        try:
            client.transact_write_items(
                TransactItems=[
                    change(source, -amount, ConditionExpression="balance >= :needed"),
                    change(target, amount),
                    {"Put": {"TableName": "transfers", "Item": key, "ConditionExpression": "attribute_not_exists(id)"}},
                ]
            )
        except client.exceptions.TransactionCanceledException as error:
            reasons = error.response["CancellationReasons"]
            if reasons[0]["Code"] == "ConditionalCheckFailed":
                return reasons[2]["Code"] == "ConditionalCheckFailed" or was_done()
    return True
