"""Numbers the Adds without the node's name: Adds of different nodes overwrite each other."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/set_of_adds.py",
    (
        'self.adds[f"{ctx.me}/{self.count}"] = message.delta',
        "self.adds[str(self.count)] = message.delta",
    ),
)
