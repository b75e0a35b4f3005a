"""Names the mark after accounts and amount, not the id: a second, equal transfer is told True and moves nothing."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        """\
    mark = {"TableName": "transfers", "Item": key(transfer), "ConditionExpression": "attribute_not_exists(id)"}
""",
        """\
    mark = {
        "TableName": "transfers",
        "Item": key(f"{source}/{target}/{amount}"),
        "ConditionExpression": "attribute_not_exists(id)",
    }
""",
    ),
)
