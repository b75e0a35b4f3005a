"""Create exercises whose check is a function defined in a test, instead of a class named by `checked_by`."""

from __future__ import annotations

import warnings
from collections.abc import Callable
from typing import Any

from labsupport.checks.exercise import Exercise
from labsupport.node.verdict import Outcome, Verdict
from tests.selection import missing_servers
from tests.support.waiting import until


def own(check: Callable[..., Any], replay: Callable[..., Any] | None = None, **fields: Any) -> Exercise:
    """Return an exercise that uses this check."""
    kind = type("Own", (Exercise,), {"check": staticmethod(check), "replay": replay and staticmethod(replay)})
    given = {"id": "99.1", "title": "a test", "points": 1, "misconceptions": {}, "hints": ("Look.", "Ask.", "Do.")}
    return kind(checked_by=__name__, **given | fields)


def once_known(judge: Callable[[], Verdict]) -> Verdict:
    """Repeat `judge` until its verdict is not *unknown*, which it can be on a busy machine.

    Each repetition is a warning, so that pytest's summary counts them and shows their causes.
    """

    def is_known(verdict: Verdict) -> bool:
        if verdict.outcome is Outcome.UNKNOWN:
            if missing_servers.reported_in(verdict.summary):  # Waiting would not help.
                raise AssertionError(verdict.summary)
            warnings.warn(f"judged again after an unknown verdict: {verdict.summary}", stacklevel=1)
        return verdict.outcome is not Outcome.UNKNOWN

    first = judge()  # A slow first attempt must not use up the time for the others.
    return first if is_known(first) else until(judge, "a verdict", holds=is_known)
