"""Display an incident's alert, runbook and account."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape

from labsupport.incidents.scenario import Cause, Scenario
from labsupport.incidents.traffic import OVERDUE_S, Traffic
from labsupport.view.cards import Card, Table, prose
from labsupport.view.charts.time_series import TimeSeries
from labsupport.view.looks import BLUE, GREY, ORANGE

CHART_S = 120
COMMANDS = (
    ("`outage`", "Shows the alert and the chart as they are now."),
    ('`outage.logs("{program}", lines=30)`', "Prints a program's log. Without a name, it prints every log."),
    ('`outage.show("settings.py")`', "Prints a file."),
    ('`outage.edit("settings.py", "old text", "new text")`', "Changes a file. Restart its programs afterward."),
    ('`outage.restart("{program}")`', "Restarts the named programs, or all of them."),
    ('`outage.stop_programs("{program}")`', "Stops the named programs, or all of them, until you restart them."),
    ("`outage.resolve()`", "Lists the possible causes."),
    ("`outage.give_up()`", "Explains the cause."),
    ("`outage.stop()`", "Discards the system and your changes, so that you can start the same seed again."),
)


class Page(Card):
    """A headline above paragraphs and other cards. In a paragraph, text between backticks is rendered as code."""

    def __init__(self, headline: str, parts: Sequence[str | Card], accent: str = GREY) -> None:
        self.headline = headline
        self.parts = parts
        self.accent = accent

    def html(self) -> str:
        parts = [f"<p>{prose(part)}</p>" if isinstance(part, str) else part.html() for part in self.parts]
        return f'<p><b class="lab-tag">{escape(self.headline)}</b></p>{"".join(parts)}'

    def text(self) -> str:
        return "\n".join([self.headline, *(part if isinstance(part, str) else part.text() for part in self.parts)])


class Account(Card):
    """The explanation of a cause, with the evidence that distinguishes it from the other candidates."""

    def __init__(self, cause: Cause) -> None:
        self.cause = cause

    def html(self) -> str:
        cause = self.cause
        evidence = "".join(f"<li>{prose(line)}</li>" for line in cause.evidence)
        link = f'<a href="{escape(cause.report)}" target="_blank" rel="noopener">{escape(cause.report)}</a>'
        return (
            f"<p><b>Cause: {escape(cause.name)}.</b> {prose(cause.story)}</p>"
            f'<p><b>Evidence</b></p><ul style="max-width:60em">{evidence}</ul>'
            f"<p><b>Repair.</b> {prose(cause.repair)}</p><p><b>A related public report:</b> {link}</p>"
        )

    def text(self) -> str:
        cause = self.cause
        lines = [f"Cause: {cause.name}. {cause.story}", "Evidence:", *(f"- {line}" for line in cause.evidence)]
        return "\n".join([*lines, f"Repair: {cause.repair}", f"A related public report: {cause.report}"])


class _Code(Card):
    def __init__(self, source: str) -> None:
        self.source = source

    def html(self) -> str:
        return f'<pre tabindex="0" style="overflow-x:auto;white-space:pre">{escape(self.source)}</pre>'

    def text(self) -> str:
        return self.source


class _Chart(TimeSeries):
    def text(self) -> str:
        return self.summary

    def _strokes(self) -> dict[str, str]:
        return dict.fromkeys(self.series, f'stroke="{ORANGE}" stroke-width="2"')


def chart(traffic: Traffic) -> Card:
    """Return the chart of the symptom."""
    return _Chart("Recent backlog", "orders", {"accepted but not completed": traffic.history(CHART_S)})


def alert(traffic: Traffic) -> Page:
    """Return the state of the alert, above the chart."""
    overdue = traffic.overdue()
    if not overdue:
        return Page(f"No alert: no order has waited longer than {OVERDUE_S:g} s", [chart(traffic)], BLUE)
    oldest, age_s = next(iter(overdue.items()))
    details = f"Orders waiting longer than {OVERDUE_S:g} s: {len(overdue)}. The oldest is {oldest} ({age_s:.0f} s)."
    return Page("ALERT: orders are not being completed", [details, chart(traffic)], ORANGE)


def runbook(scenario: Scenario, files: Sequence[str]) -> Page:
    """Return the description of the system and of the operator's tools, which is the same for every cause."""
    programs = ", ".join(f"`{spec.name}`" for spec in scenario.programs)
    rows = [(call.format(program=scenario.programs[0].name), effect) for call, effect in COMMANDS]
    parts: list[str | Card] = [
        scenario.description,
        f"Programs: {programs}. Files: {', '.join(f'`{name}`' for name in files)}.",
        "The module `backend` stands in for the shop's other systems, and you cannot change its code. `prepare` takes "
        "5 ms per item, and `complete` is idempotent. Orders arrive slowly while you investigate.",
        Table("", ("Call", "Effect"), rows),
        "The system's own tools:",
        _Code(scenario.tools),
    ]
    return Page("Runbook", parts)


def candidates(scenario: Scenario) -> Table:
    """Return the causes that the learner can name, in alphabetical order."""
    return Table(
        "", ("Cause", "Meaning"), [(f'`"{name}"`', text) for name, text in sorted(scenario.candidates.items())]
    )
