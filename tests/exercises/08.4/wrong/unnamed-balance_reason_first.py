"""Looks at the balance's reason before the mark's: a done transfer that emptied the source is reported as False."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        """\
            if codes[0] == "ConditionalCheckFailed":
                return True
            if codes[1] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
""",
        """\
            if codes[1] == "ConditionalCheckFailed" and "TransactionConflict" not in codes:
                return False
            if codes[0] == "ConditionalCheckFailed":
                return True
""",
    ),
)
