"""The body has the order ID under another name."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/production/unnamed-numeric_header.py",
    (
        'body=json.dumps({"order": record["order"]}).encode(),',
        'body=json.dumps({"id": record["order"]}).encode(),',
    ),
)
