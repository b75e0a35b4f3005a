"""Hold what turns a `Panel` into an experiment: its readings and its challenges."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Mapping, Sequence
from html import escape
from typing import Any

from labsupport.processes import user_functions
from labsupport.view.charts.live_chart import LiveChart
from labsupport.view.charts.readings import Reading, Readings, described, is_number

UNATTENDED_S = 180.0
SAME_TURN_S = 1.5  # The changes of one knob within this time get a single mark.
BROKEN_CLIENT = "No challenge is ticked while “{}” fails with the error in its box. Fix it, and run the cell again."


@dataclasses.dataclass
class Challenge:
    """A goal for the reader, which stays met once `test` has been true for `for_s` seconds."""

    text: str
    test: Callable[[Mapping[str, Any]], object]
    is_met: bool = False
    error: str = ""
    for_s: float = 0.0
    true_since: float | None = None

    def observe(self, seen: Mapping[str, Any], is_simultaneous: bool = False) -> None:
        """Run the test. It must hold twice in a row, unless all the readings were taken at the same moment."""
        since = self.true_since
        self.true_since = None  # A test that raises, as it does at a gap in a reading, has not held either.
        if not self.is_met and user_functions.call(self.test, seen):
            now = time.monotonic()
            self.true_since = now if since is None else since
            self.is_met = is_simultaneous or (since is not None and now - since >= self.for_s)

    @property
    def sign(self) -> str:
        return "✓" if self.is_met else "○"

    def __str__(self) -> str:
        return f"{self.sign} {self.text}"


class _Unreadable(KeyError):
    """A challenge needs a reading that has no value now."""


class _Seen(dict[str, Any]):
    def __missing__(self, name: str) -> Any:
        raise _Unreadable(name)


class Experiment:
    """The readings and the challenges of one view. A simulation stands still between clicks, so it has no chart."""

    def __init__(self, readings: Reading | Sequence[Reading], is_simulated: bool = False) -> None:
        self.is_simulated = is_simulated
        self.chart = LiveChart(readings) if readings and not is_simulated else None
        self.challenges: list[Challenge] = []
        self._readings = self.chart._readings if self.chart else None
        if readings and is_simulated:
            self._readings = Readings(readings, on_demand=True)
        self._attended_at = time.monotonic()
        self._latest_knob: Any = None

    @property
    def is_resting(self) -> bool:
        """Whether the reader seems to have left, so that no traffic and no readings are needed."""
        return not self.is_simulated and time.monotonic() - self._attended_at > UNATTENDED_S

    def attend(self, label: str = "", knob: Any = None) -> None:
        """Note that the reader has acted, and mark that on the chart."""
        if self.chart and label:
            if knob is not None and knob is self._latest_knob and time.monotonic() - self._attended_at < SAME_TURN_S:
                del self.chart.marks[-1:]
            self.chart.mark(label)
        self._latest_knob = knob
        self._attended_at = time.monotonic()

    def latest(self) -> dict[str, Any]:
        return self._readings.latest() if self._readings else {}

    def poll(self, broken_clients: Sequence[str] = ()) -> None:
        """Test the open challenges against the current readings, which prove nothing while a client is broken."""
        if self._readings:
            self._readings.is_resting = self.is_resting
        seen = _Seen(self.latest())
        for challenge in self.challenges:
            if broken_clients and not challenge.is_met:
                challenge.true_since = None
                challenge.error = BROKEN_CLIENT.format(broken_clients[0])
                continue
            try:
                challenge.observe(seen, self.is_simulated)
                challenge.error = ""
            except _Unreadable as error:
                is_unknown = not self._readings or self._readings.lacks(*error.args)
                challenge.error = f"There is no reading {error}. The readings are {list(seen)}." if is_unknown else ""
            except Exception as error:
                challenge.error = f"The challenge's test raised {described(error)}"

    @property
    def errors(self) -> list[str]:
        of_challenges = dict.fromkeys(challenge.error for challenge in self.challenges if challenge.error)
        return [*(self._readings.errors if self._readings else ()), *of_challenges]

    def challenges_html(self) -> str:
        return "".join(
            f'<span class="lab-challenge{" lab-met" * each.is_met}">'
            f"<span>{each.sign}</span> {escape(each.text)}</span> "
            for each in self.challenges
        )

    def readings_html(self, boxes: Sequence[str], is_narrow: bool = False) -> str:
        """Return the chart, and the values that are neither plotted nor shown in one of the `boxes`."""
        if self.is_simulated:
            shown = ((name, str(it)) for name, it in self.latest().items() if name not in boxes)
            spans = "".join(f"<span>{escape(name)}: <b>{escape(it)}</b></span> " for name, it in shown)
            return f'<div class="lab-readings" role="status">{spans}</div>'
        others = (f"{name}: {it}" for name, it in self.latest().items() if not is_number(it) and name not in boxes)
        chart = self.chart._strips(is_narrow) if self.chart and self.chart.columns else ""
        return f"<div>{chart}</div><div>{escape(' · '.join(others))}</div>"

    def lines(self) -> list[str]:
        values = [self.chart.said()] if self.chart else [f"{name}: {it}" for name, it in self.latest().items()]
        return [*values, *map(str, self.challenges)]

    def close(self) -> None:
        if self.chart:
            self.chart.close()
