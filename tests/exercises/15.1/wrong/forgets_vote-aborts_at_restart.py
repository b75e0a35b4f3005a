"""A restarted participant aborts its prepared transactions."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
            self.on_timer(txid, ctx)
""",
        """\
            if self.states[txid] == "prepared":
                self.on_decision(Decision(txid, False), ctx.me, ctx)
""",
    ),
)
