"""Of a majority the first answer, not the newest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        "return max(await self.majority(Ask(key), ctx), key=lambda copy: copy.version)",
        "return (await self.majority(Ask(key), ctx))[0]",
    ),
)
