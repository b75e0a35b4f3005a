"""A server sends every new tail the state that it copied for the first one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("        self.ready = False\n", "        self.ready = False\n        self.snapshot = None\n"),
    (
        """\
                state = ChainState(self.index, deepcopy(self.data), deepcopy(self.sessions))
                ctx.send(self.after, state)""",
        """\
                self.snapshot = self.snapshot or ChainState(self.index, deepcopy(self.data), deepcopy(self.sessions))
                ctx.send(self.after, self.snapshot)""",
    ),
)
