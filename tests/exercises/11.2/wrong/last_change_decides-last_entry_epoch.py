"""Ranks logs by their last change's epoch, not by the leader they come from; changes that were read can vanish."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
        log = list(max(histories, key=lambda history: (history.epoch, len(history.log))).log)
""",
        """\
        logs = [history.log for history in histories]
        log = list(max(logs, key=lambda log: (log[-1][0] if log else 0, len(log))))
""",
    ),
)
