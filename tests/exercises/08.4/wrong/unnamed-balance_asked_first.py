"""Looks whether the source has enough before anything else. Breaks "True if the money has been moved, now or before":
after the first try has emptied the source, the second ask hears False."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/base/1.py",
    (
        """\
def move(client, transfer, source, target, amount):
""",
        """\
def move(client, transfer, source, target, amount):
    item = client.get_item(TableName="accounts", Key={"id": {"S": source}}, ConsistentRead=True)["Item"]
    if float(item["balance"]["N"]) < amount:
        return False
""",
    ),
)
