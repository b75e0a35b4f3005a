"""Keeps the last hundred replies, whoever they were for."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
import threading
""",
        """\
import collections
import threading
""",
    ),
    ("self.last = {}", "self.last = collections.OrderedDict()"),
    (
        """\
                self.last[request.client] = (request.number, reply)
""",
        """\
                self.last[request.client] = (request.number, reply)
                self.last.move_to_end(request.client)
                if len(self.last) > 100:
                    self.last.popitem(last=False)
""",
    ),
)
