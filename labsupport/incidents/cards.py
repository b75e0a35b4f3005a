"""Display an incident's alert, runbook and account."""

from __future__ import annotations

import math
import shlex
from collections.abc import Sequence
from html import escape
from pathlib import Path
from urllib.parse import quote

from labsupport.incidents.folder import IncidentFolder, file_names
from labsupport.incidents.scenario import FAILOVER_S, Cause, Scenario
from labsupport.incidents.traffic import OVERDUE_S, Traffic
from labsupport.view.cards import Card, Table, prose
from labsupport.view.charts.time_series import TimeSeries
from labsupport.view.looks import BLUE, GREY, ORANGE

CHART_STEPS = 120
AFTER_HINTS = "If you are still stuck, `outage.give_up()` explains the cause and a repair."
COMMANDS = (
    ("`outage`", "Shows the alert and the chart as they are now."),
    ("`outage.logs(lines=30)`", "Prints the end of every log."),
    ("`outage.diff()`", "Shows your saved changes."),
    ('`outage.restart("{program}")`', "Restarts the named programs, or all of them, with your saved changes."),
    ('`outage.stop_programs("{program}")`', "Stops the named programs, or all of them, until you restart them."),
    ("`outage.hint()`", "Lists the possible causes, and then points to the evidence."),
    ("`outage.start_over()`", "Restores the original files and data, and keeps a copy of your edits."),
)


def _html_of(part: str | Card) -> str:
    return f"<p>{prose(part)}</p>" if isinstance(part, str) else part.html()


class Page(Card):
    """A headline above paragraphs and other cards. In a paragraph, text between backticks is rendered as code."""

    def __init__(self, headline: str, parts: Sequence[str | Card], accent: str = GREY) -> None:
        self.headline = headline
        self.parts = parts
        self.accent = accent

    def html(self) -> str:
        parts = map(_html_of, self.parts)
        return f'<p><b class="lab-tag">{escape(self.headline)}</b></p>{"".join(parts)}'

    def text(self) -> str:
        return "\n".join([self.headline, *(part if isinstance(part, str) else part.text() for part in self.parts)])


class _List(Card):
    def __init__(self, title: str, lines: Sequence[str]) -> None:
        self.title = title
        self.lines = lines

    def html(self) -> str:
        items = "".join(f"<li>{prose(line)}</li>" for line in self.lines)
        return f'<p><b>{self.title}</b></p><ul style="max-width:60em">{items}</ul>'

    def text(self) -> str:
        return "\n".join([f"{self.title}:", *(f"- {line}" for line in self.lines)])


class Account(Card):
    """The explanation of a cause, with the evidence that distinguishes it from the other candidates."""

    def __init__(self, cause: Cause) -> None:
        self.cause = cause

    def html(self) -> str:
        cause = self.cause
        link = f'<a href="{escape(cause.report)}" target="_blank" rel="noopener">{escape(cause.report)}</a>'
        return (
            f"<p><b>Cause: {escape(cause.name)}.</b> {prose(cause.story)}</p>"
            f"{_List('Evidence', cause.evidence).html()}"
            f"<p><b>Repair.</b> {prose(cause.repair)}</p><p><b>A related public report:</b> {link}</p>"
        )

    def text(self) -> str:
        cause = self.cause
        lines = [f"Cause: {cause.name}. {cause.story}", _List("Evidence", cause.evidence).text()]
        return "\n".join([*lines, f"Repair: {cause.repair}", f"A related public report: {cause.report}"])


class Hints(Card):
    """The possible causes and then each piece of evidence, of which the first `opened` are unfolded."""

    accent = GREY

    def __init__(self, scenario: Scenario, opened: int) -> None:
        self.opened = opened
        self.steps: list[tuple[str, str | Card]] = [("the possible causes", candidates(scenario))]
        self.steps += [("what an investigation found", line) for line in scenario.cause.evidence]

    def html(self) -> str:
        rest = _html_of(AFTER_HINTS)
        for number, (title, hint) in reversed(list(enumerate(self.steps, 1))):
            state = " open" if number <= self.opened else ""
            rest = f"<details{state}><summary>Hint {number}: {title}</summary>{_html_of(hint)}{rest}</details>"
        return rest

    def text(self) -> str:
        lines = [f"Hint {number}: {title}\n{hint}" for number, (title, hint) in enumerate(self.steps[: self.opened], 1)]
        has_more = self.opened < len(self.steps)
        return "\n".join([*lines, f"For a hint, call `outage.hint({self.opened + 1})`." if has_more else AFTER_HINTS])


class _Links(Card):
    """A list of files. JupyterLab opens a link in its editor if the path is relative to the notebook."""

    def __init__(self, label: str, paths: Sequence[Path]) -> None:
        self.label = label
        self.paths = paths

    def html(self) -> str:
        links = [
            escape(str(path)) if path.is_absolute() else f'<a href="{quote(str(path))}">{escape(path.name)}</a>'
            for path in self.paths
        ]
        return f"<p><b>{self.label}:</b> {', '.join(links)}</p>"

    def text(self) -> str:
        return f"{self.label}: {', '.join(map(str, self.paths))}"


class _WebPage(Card):
    """A link to one of the server's own pages, which opens in a new tab."""

    def __init__(self, title: str, address: str) -> None:
        self.title = title
        self.address = address

    def html(self) -> str:
        return f'<p><b>Server:</b> <a href="{escape(self.address)}" target="_blank">{escape(self.title)}</a></p>'

    def text(self) -> str:
        return f"{self.title}: {self.address}"


class _Code(Card):
    def __init__(self, source: str) -> None:
        self.source = source

    def html(self) -> str:
        return f'<pre tabindex="0" style="overflow-x:auto;white-space:pre">{escape(self.source)}</pre>'

    def text(self) -> str:
        return self.source


class _Chart(TimeSeries):
    """The backlog of a whole incident. In a long one, each step shows its peak, and the last shows the present."""

    def __init__(self, history: Sequence[int]) -> None:
        first, *between, present = history
        self._step_s = math.ceil(len(history) / CHART_STEPS)
        peaks = [max(between[start : start + self._step_s]) for start in range(0, len(between), self._step_s)]
        super().__init__("Backlog since the start", "orders", {"accepted but not completed": [first, *peaks, present]})

    def text(self) -> str:
        return self.summary

    def _strokes(self) -> dict[str, str]:
        return dict.fromkeys(self.series, f'stroke="{ORANGE}" stroke-width="2"')


def chart(traffic: Traffic) -> Card:
    """Return the chart of the symptom."""
    return _Chart(traffic.history())


def alert(traffic: Traffic, notes: Sequence[str]) -> Page:
    """Return the state of the alert and the notes about the files, above the chart."""
    overdue = traffic.overdue()
    if not overdue:
        return Page(f"No alert: no order has waited longer than {OVERDUE_S:g} s", [*notes, chart(traffic)], BLUE)
    oldest, age_s = next(iter(overdue.items()))
    details = f"Orders waiting longer than {OVERDUE_S:g} s: {len(overdue)}. The oldest is {oldest} ({age_s:.0f} s)."
    return Page("ALERT: orders are not being completed", [details, *notes, chart(traffic)], ORANGE)


def changes(diff: str, notes: Sequence[str]) -> Page:
    """Return the learner's changes, which `diff` has as a unified diff."""
    if not diff:
        return Page("No saved changes", ["If you have edited a program or a setting, save its file.", *notes])
    return Page("Your changes", [_Code(diff), *notes])


def runbook(scenario: Scenario, folder: IncidentFolder, address: str) -> Page:
    """Return the description of the system and of the operator's tools, which is the same for every cause."""
    logs = [folder.shown(folder.log_of(spec.name)) for spec in scenario.programs]
    pages = scenario.server.links() if scenario.server else {}
    tools = scenario.tools.replace("{address}", address)
    rows = [(call.format(program=scenario.programs[0].name), effect) for call, effect in COMMANDS]
    parts: list[str | Card] = [
        scenario.description,
        _List(
            "After your repair, these requirements must hold",
            [*scenario.requirements, f"Work resumes within {FAILOVER_S:g} s of a fault."],
        ),
        "The module `backend` stands in for the shop's other systems, and you cannot change its code. `prepare` takes "
        "5 ms per item, and `complete` is idempotent. Orders arrive slowly while you investigate.",
        _Links("Files", [folder.shown(folder.path / name) for name in file_names(folder.path)]),
        _Links("Logs", logs),
        *(_WebPage(title, url) for title, url in pages.items()),
        "The editor does not refresh a log. In JupyterLab's terminal (File > New > Terminal), from this notebook's "
        "folder, you can follow the logs until you press Ctrl-C, and use the system's own tools. The tools also work "
        "in a cell, after a `!`.",
        _Code(f"tail -f {shlex.quote(str(logs[0].parent))}/*\n{tools}"),
        Table("", ("In a cell", "Effect"), rows),
    ]
    return Page("Runbook", parts)


def candidates(scenario: Scenario) -> Table:
    """Return the causes that the learner can name, in alphabetical order."""
    return Table(
        "", ("Cause", "Meaning"), [(f'`"{name}"`', text) for name, text in sorted(scenario.candidates.items())]
    )
