"""Notice that a check may have received an older version of the code than the notebook shows."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.processes.notebook_kernel import ipython_shell

# For each call of `check`, this holds the objects that it last received and the length of the kernel's history then.
_last_checked: dict[str, tuple[Sequence[Any], int]] = {}


def reminder(verdict: Verdict, objects: Sequence[Any]) -> str:
    """Return the advice to run the exercise's cell, or "" if nothing suggests it. Call this once for each check."""
    shell = ipython_shell()
    if shell is None or not objects:
        return ""
    history = shell.history_manager.input_hist_raw
    earlier, position = _last_checked.get(verdict.replay, ((), 0))
    _last_checked[verdict.replay] = objects, len(history)
    is_unchanged = list(map(id, earlier)) == list(map(id, objects))
    if verdict.outcome not in (Outcome.FAIL, Outcome.NOT_STARTED):
        return ""
    name = getattr(objects[0], "__name__", "your answer")
    if is_unchanged and re.search(rf"^(class|def|async def) {re.escape(name)}\b", "\n".join(history[position:]), re.M):
        return f"The cell that defines `{name}` did not finish, so this is its old version. Fix that cell, and run it."
    if verdict.outcome is Outcome.NOT_STARTED or (verdict.cause is Cause.UNFINISHED and not earlier):
        return "If you have edited the exercise's cell, run that cell again before the check."
    if is_unchanged:
        return f"`{name}` has not changed since the last check. If you have edited its cell, run that cell again."
    return ""
