"""Parses the request outside the try, so an unreadable one gets no answer. Breaks the error answer 'for one that
cannot be done or read'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
""",
        """\
        numbers = json.loads(message.data)["numbers"]
        try:
            reply = {"sum": compute(numbers)}
""",
    ),
)
