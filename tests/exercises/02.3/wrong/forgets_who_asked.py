"""Takes the number alone for the name of a deposit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        "number, reply = self.last.get(request.client, (0, None))",
        'number, reply = self.last.get("last", (0, None))',
    ),
    (
        "self.last[request.client] = (request.number, reply)",
        'self.last["last"] = (request.number, reply)',
    ),
)
