"""The last deposit is kept for each account, not for each client, so two clients of one account are taken for one.
Breaks 'call it once for each deposit'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        "number, reply = self.last.get(request.client, (0, None))",
        "number, reply = self.last.get(request.account, (0, None))",
    ),
    (
        "self.last[request.client] = (request.number, reply)",
        "self.last[request.account] = (request.number, reply)",
    ),
)
