"""Answers False to any failed condition: a transfer that was done before is reported as not done."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        """\
            if codes[0] == "ConditionalCheckFailed":
                return True
            if codes[1] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
""",
        """\
            if "ConditionalCheckFailed" in codes and "TransactionConflict" not in codes:
""",
    ),
)
