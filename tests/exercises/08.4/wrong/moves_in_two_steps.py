"""The mark first, then the two accounts, each by itself."""


def move(client, transfer, source, target, amount):
    mark = {"id": {"S": transfer}}
    if "Item" in client.get_item(TableName="transfers", Key=mark):
        return True
    for name, change in ((source, -amount), (target, amount)):
        values = {
            ":change": {"N": str(change)},
            ":least": {"N": str(-change)},
            ":me": {"SS": [transfer]},
            ":id": {"S": transfer},
        }
        try:
            client.update_item(
                TableName="accounts",
                Key={"id": {"S": name}},
                UpdateExpression="ADD balance :change, moved :me",
                ConditionExpression="balance >= :least AND NOT contains(moved, :id)",
                ExpressionAttributeValues=values,
            )
        except client.exceptions.ConditionalCheckFailedException:
            moved = client.get_item(TableName="accounts", Key={"id": {"S": name}})["Item"].get("moved", {"SS": []})
            if transfer not in moved["SS"]:
                return False
        client.put_item(TableName="transfers", Item=mark)
    return True
