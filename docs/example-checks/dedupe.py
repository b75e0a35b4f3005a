"""An example of a check of a plain function, for an exercise with ``takes=("dedupe",)``.

Its requirement 1 is that the function removes repeated message IDs, and keeps the order of the others.

`self.launch` starts a child process in which a driver calls the learner's code. A driver is a module-level function
whose arguments and result are JSON values. It can report an event with `tell("name")`, for which the check waits with
the child's `expect("name")`.
"""

from labsupport.authoring import Stage, situation


def call_dedupe(given, tell, ids):
    return given.dedupe(ids)


class DedupeCheck(Stage):
    passed = "duplicates were removed, and the order was preserved"

    @situation("a message is redelivered after a newer one", requirement=1)
    def late_duplicate(self) -> None:
        older, newer = self.run.random.sample(range(1000), 2)
        ids = [older, newer, older]
        result = self.launch("dedupe", call_dedupe, ids=ids).result()
        self.must(
            result == [older, newer],
            misconception="",
            sentence=f"dedupe({ids}) returned the wrong list",
            expected=[older, newer],
            got=result,
        )
