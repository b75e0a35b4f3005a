"""The report uses the loop's variables, which by then hold the last event: it returns that one many times."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    (
        "kept.append((message.key().decode(), message.value().decode()))",
        "kept.append((account, text))",
    ),
)
