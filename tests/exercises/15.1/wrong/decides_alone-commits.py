"""A prepared participant commits after 20 seconds without a decision."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
        self.locks = ctx.load("locks", {})  # This maps each taken item to its transaction.
""",
        """\
        self.locks = ctx.load("locks", {})  # This maps each taken item to its transaction.
        self.inquiries = {}
""",
    ),
    (
        """\
        if self.states[name] == "prepared":
""",
        """\
        if self.states[name] == "prepared":
            self.inquiries[name] = self.inquiries.get(name, 0) + 1
            if self.inquiries[name] > 40:
                self.on_decision(Decision(name, True), ctx.me, ctx)
""",
    ),
)
