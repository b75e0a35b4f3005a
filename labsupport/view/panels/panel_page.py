"""Arrange a panel's page: the challenges above the map, and the readings and the errors below it."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape
from typing import Any

from labsupport.view.looks import NO_MATH
from labsupport.view.panels.experiment import Experiment
from labsupport.view.panels.live import button
from labsupport.view.player import sources

RESTART_EVERYTHING = "restart everything"
CONTINUE = "continue"
END = "end"
ENDED = "Ended. Run this cell to play again."
STYLE = f"<style>{sources('panels/system.css')}</style>"


def of_system(
    system: Any,
    experiment: Experiment,
    is_live: bool = False,
    notice: str = "",
    failure: str = "",
    is_narrow: bool = False,
) -> str:
    """Return the page of a `SystemTarget`. `failure` is the error of the reader's latest command.

    A narrow page fits a phone.
    """
    boxes = system.boxes(experiment.latest())
    # While a server is down, a reading is expected to fail, and the gap in its line says enough.
    errors = experiment.errors if system.has_settled else []
    tracebacks = "".join(
        f"<details><summary>Why {escape(box.name)} crashed</summary><pre>{escape(box.error)}</pre></details>"
        for box in boxes
        if box.error
    )
    return framed(
        system.picture(boxes, clickable=is_live, is_narrow=is_narrow),
        experiment,
        is_live=is_live,
        notice=notice,
        errors=[failure, *errors],
        boxes=[box.name for box in boxes],
        footer=tracebacks,
        is_narrow=is_narrow,
    )


def unfinished_calls(clients: Sequence[str]) -> str:
    """Return the warning about the clients that the end of an experiment has left in a call."""
    return (
        f"When the last experiment ended, these clients had not returned: {', '.join(clients)}.\n"
        "A call is never aborted, so it may still take a job or change data that later cells use.\n"
        "What to do: give each blocking call a short timeout. To end the calls now, restart the kernel."
    )


def alert(text: str) -> str:
    """Return a warning that stands above a page, as HTML."""
    lines = "<br>".join(map(escape, text.splitlines()))
    return f'<div class="lab-panel {NO_MATH}"><div role="alert"><p>{lines}</p></div></div>'


def framed(
    picture: str,
    experiment: Experiment,
    *,
    is_live: bool = False,
    notice: str = "",
    errors: Sequence[str] = (),
    boxes: Sequence[str] = (),
    footer: str = "",
    is_narrow: bool = False,
) -> str:
    """Return the page around a map. `picture`, `notice` and `footer` are HTML."""
    if is_live and experiment.is_resting:
        notice = f"<b>Paused while you were away.</b> {button('Continue', CONTINUE)}"
    alerts = "".join(f"<p>{escape(error)}</p>" for error in errors if error)
    return (
        f'{STYLE}<div class="lab-panel {NO_MATH}"><div class="lab-panel-bar">'
        f'<div role="status">{experiment.challenges_html()}</div><div>{notice}</div></div>'
        f"{picture}{experiment.readings_html(boxes, is_narrow)}"
        f'<div role="alert">{alerts}</div><div>{footer}</div></div>'
    )
