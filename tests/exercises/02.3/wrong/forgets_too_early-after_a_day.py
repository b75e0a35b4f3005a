"""Ignores a stored response that is more than a day old."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        """\
import threading
""",
        """\
import threading
import time
""",
    ),
    (
        """\
            number, reply = self.last.get(request.client, (0, None))
""",
        """\
            number, reply, at = self.last.get(request.client, (0, None, 0))
            if time.time() - at > 86400:
                number = 0
""",
    ),
    (
        "self.last[request.client] = (request.number, reply)",
        "self.last[request.client] = (request.number, reply, time.time())",
    ),
)
