"""Play a live experiment as a reader does: turn its knobs, press its buttons, and wait for what it shows."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple, TypeVar

from labsupport.processes import widget_callbacks
from labsupport.view.panels.cluster_map import LINK
from labsupport.view.panels.panel import Panel

T = TypeVar("T")

TIMEOUT_S = 120
POLL_INTERVAL_S = 0.05
LOOK_S = 0.7  # A frame waits this long, so that the other readings catch up, and the chart has a line to show.


class Frame(NamedTuple):
    """One picture of a recording, with a sentence that describes it."""

    caption: str
    html: str


class Reader:
    """The hands and eyes of a scene. It acts only through the experiment's controls.

    Attributes:
        frames: The pictures that `show` has taken.
    """

    def __init__(self, panel: Panel, knobs: Sequence[Any]) -> None:
        self.panel = panel
        self.frames: list[Frame] = []
        self._knobs = {getattr(knob, "description", ""): knob for knob in _with_children(knobs)}

    # Acting

    def turn(self, label: str, value: object) -> None:
        """Set the knob that has this label."""
        with widget_callbacks.imitated():
            self._knob(label).value = value

    def press(self, label: str) -> None:
        """Click the button above the panel that has this label."""
        with widget_callbacks.imitated():
            self._knob(label).click()

    def _knob(self, label: str) -> Any:
        if label not in self._knobs:
            raise LookupError(f"the experiment has no knob {label!r}")
        return self._knobs[label]

    def click(self, action: str, name: str = "") -> None:
        """Click one of the panel's own buttons, such as "kill" in the box `name`, and wait for its effect."""
        command = f"{action} {name}".strip()
        self.panel.notes.clear()
        self.panel.order(action, name)
        self.until(lambda: any(note.startswith(f"{command}:") for note in self.panel.notes), f"the command {command}")
        if self.panel._failure:
            raise RuntimeError(f"the command {command} failed: {self.panel._failure}")

    def cut(self, link: str) -> None:
        """Cut a link, which has the form "n1 – n2"."""
        self.click(LINK, link)

    # Looking

    def reading(self, name: str) -> float:
        """Return the latest value in the chart, or NaN during a gap, which fails every test except `!=`."""
        chart = self.panel._experiment.chart
        latest = chart.changes[-1][1] if chart and chart.changes else {}
        return latest.get(name, float("nan"))

    def box(self, name: str) -> str:
        """Return the lines that a box shows."""
        boxes = {box.name: box for box in self.panel._system.boxes(self.panel.readings)}
        return "\n".join(boxes[name].lines) if name in boxes else ""

    def output(self, name: str) -> str:
        """Return all the lines that have appeared in a process's box, also before a restart."""
        return self.panel._system.parts[name].subject.output

    def show(self, caption: str, is_brief: bool = False) -> None:
        """Add the present picture to the recording, at once if the state is brief.

        A map of boxes also gets a layout for a phone.
        """
        if not is_brief and not self.panel._experiment.is_simulated:
            time.sleep(LOOK_S)
        markup = self.panel._snapshot()
        if self.panel._system:
            markup = in_two_layouts(markup, self.panel._snapshot(is_narrow=True))
        self.frames.append(Frame(caption, markup))

    # Waiting

    def until(self, condition: Callable[[], T | None], what: str) -> T:
        """Return the first true result of `condition`. The waiting keeps the experiment's traffic going."""
        deadline = time.monotonic() + TIMEOUT_S
        while not (result := condition()):
            if time.monotonic() > deadline:
                raise TimeoutError(f"waited {TIMEOUT_S} seconds for {what}")
            self.panel._experiment.attend()
            time.sleep(POLL_INTERVAL_S)
        return result

    def until_shown(self, name: str, pattern: str) -> re.Match[str]:
        """Wait until the lines of a box match a regular expression."""
        return self.until(lambda: re.search(pattern, self.box(name)), f"{name} to show {pattern!r}")

    def until_met(self, number: int) -> None:
        """Wait for the tick of a challenge. The first has the number 1."""
        challenge = self.panel._experiment.challenges[number - 1]
        self.until(lambda: challenge.is_met, f"the tick of {challenge.text!r}")

    def retry(self, attempt: Callable[[], object], what: str) -> None:
        """Repeat an attempt until it returns true, and keep only that one's frames. A click can miss its moment."""
        earlier = len(self.frames)

        def afresh() -> object:
            del self.frames[earlier:]
            return attempt()

        self.until(afresh, what)


def in_two_layouts(wide: str, narrow: str) -> str:
    """Return HTML that shows `narrow` on a phone, and `wide` elsewhere. It needs the rules of twins.css."""
    return f'<div class="lab-wide">{wide}</div><div class="lab-narrow">{narrow}</div>'


def _with_children(widgets: Sequence[Any]) -> Iterator[Any]:
    for widget in widgets:
        yield widget
        yield from _with_children(getattr(widget, "children", ()))
