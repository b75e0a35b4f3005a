"""Any response of n2 about a key confirms that key's open commits."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/timers_no_rpc.py",
    (
        "all(self.commits.get(key, at - 1) >= at for key, at in request.offsets.items())",
        "request.offsets.keys() <= self.commits.keys()",
    ),
)
