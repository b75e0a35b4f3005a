"""After a restart, n1 numbers its commits from 1 again, so an old response confirms a new one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/timers_no_rpc.py",
    (
        """\
            self.open_commits.append(message)
            ctx.send("n2", CommitOffsets(dict(message.offsets)))
""",
        "            self.number += 1\n            self.open_commits.append((self.number, message))\n",
    ),
    ("self.early = {}, [], {}\n", "self.early = {}, [], {}\n        self.number = 0\n"),
    (
        """\
        for request in self.open_commits:
            ctx.send("n2", CommitOffsets(dict(request.offsets)))
""",
        """\
        for number, request in self.open_commits:
            ctx.send("n2", CommitOffsets({**request.offsets, "number": number}))
""",
    ),
    (
        """\
            for request in requests:
                if all(self.commits.get(key, at - 1) >= at for key, at in request.offsets.items()):
""",
        """\
            for number, request in requests:
                if number == message.offsets["number"]:
""",
    ),
    ("self.open_commits.append(request)", "self.open_commits.append((number, request))"),
)
