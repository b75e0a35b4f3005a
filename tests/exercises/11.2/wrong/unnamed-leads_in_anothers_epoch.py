"""A delayed recovery ends by leading in whichever epoch the node has accepted since."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/production/unnamed-ignores_repeated_new_epoch.py",
    (
        """\
        if self.accepted_epoch != epoch:
            return  # A later recovery has overtaken this one.
        self.leader_epoch = epoch
""",
        """\
        self.leader_epoch = self.accepted_epoch
""",
    ),
)
