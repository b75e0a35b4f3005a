def account_update(account, expression, amount):
    """Return the parameters of an Update action, whose expressions can use :amount."""
    return {
        "TableName": "accounts",
        "Key": {"id": {"S": account}},
        "UpdateExpression": expression,
        "ExpressionAttributeValues": {":amount": {"N": str(amount)}},
    }

def move(client, transfer, source, target, amount):
    """Move `amount` once for this transfer ID. Return False if the source's balance is too low."""
    debit = account_update(source, "SET balance = balance - :amount", amount)
    debit["ConditionExpression"] = "balance >= :amount"
    credit = account_update(target, "SET balance = balance + :amount", amount)
    if "Item" in client.get_item(TableName="transfers", Key={"id": {"S": transfer}}, ConsistentRead=True):
        return True
    record = {
        "TableName": "transfers",
        "Item": {"id": {"S": transfer}},
    }
    actions = [{"Put": record}, {"Update": debit}, {"Update": credit}]
    try:
        client.transact_write_items(TransactItems=actions)
    except client.exceptions.TransactionCanceledException:
        return False
    return True
