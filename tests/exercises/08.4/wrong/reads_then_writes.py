"""Reads both balances, and writes what comes out."""


def move(client, transfer, source, target, amount):
    if "Item" in client.get_item(TableName="transfers", Key={"id": {"S": transfer}}):
        return True
    balances = {}
    for name in (source, target):
        balances[name] = int(client.get_item(TableName="accounts", Key={"id": {"S": name}})["Item"]["balance"]["N"])
    if balances[source] < amount:
        return False
    after = {source: balances[source] - amount, target: balances[target] + amount}
    items = [
        {"Put": {"TableName": "accounts", "Item": {"id": {"S": name}, "balance": {"N": str(balance)}}}}
        for name, balance in after.items()
    ]
    mark = {"Put": {"TableName": "transfers", "Item": {"id": {"S": transfer}}}}
    client.transact_write_items(TransactItems=[mark, *items])
    return True
