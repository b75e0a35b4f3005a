"""Explain a failed check by an ordinary Python mistake, a *slip*, before blaming a misconception.

A check sees only behavior, and a missing ``await`` behaves like a missing call. So after any check that did not pass,
`explain` reads the learner's source (`code`), the lesson's spelling of names (`vocabulary`) and the exceptions that the
code raised. The rules in `exceptions`, `names`, `recorded`, `statements` and `values` know no particular exercise.

Most answers are unfinished, so a rule needs a line that is wrong as it stands. An unused variable, or a timer that is
not set yet, proves nothing. The rules that only read the source never blame the starter or a cell of the
lesson. A rule states the type of a value only if the run has recorded it, or if it is a literal.

Only a defect that Python reported during the run, such as a NameError, replaces the check's diagnosis. Any other slip
may be unrelated to the failure. It comes before the diagnosis if it is *certain* or raised the exception that ended the
case, and otherwise after it. None changes the outcome. The grader does not use this package, because it must not parse
a submission outside its sandbox.
"""

from __future__ import annotations

import collections
import dataclasses
import re

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import RAISED, production_cases
from labsupport.node.case_record import CaseRecord, EventKind, Nature
from labsupport.node.text import is_stated
from labsupport.node.verdict import NO_EXCEPTION, Outcome, Verdict
from labsupport.notebook.slips import exceptions, names, recorded, statements, values
from labsupport.notebook.slips.code import Code, Slip
from labsupport.notebook.slips.vocabulary import Vocabulary
from labsupport.observe.child.failures import display_name
from labsupport.view.cards import as_sentence

MAX_SLIPS = 3
RAISING_LINE = re.compile(r", line \d+: .*$")  # The summary of a simulated node's exception ends with this.


def explain(exercise: Exercise, verdict: Verdict, answer: Answer, code: Code | None = None) -> Verdict:
    """Return `verdict` with the answer's slips in its summary. `code` is needed if the answer is not a file."""
    if verdict:
        return verdict
    # A production case runs only after a pass, and may provoke a TypeError on purpose with a malformed input.
    if verdict.misconception and dict(verdict.situations).keys() & set(production_cases(exercise)):
        return verdict
    code = code or Code.of_files(answer)
    in_run = [*recorded.find(code, verdict), *exceptions.find(code, verdict, answer)]
    replaces_diagnosis = any(slip.is_certain for slip in in_run)
    slips = [*in_run, *in_source(exercise, code)]
    if any(statements.UNAWAITED in slip.text for slip in slips):  # The line that later used the coroutine is right.
        slips = [slip for slip in slips if exceptions.AWAIT_GUESS not in slip.text]
    certain = [slip for slip in slips if slip.is_certain]
    causes = [slip for slip in slips if slip.is_cause and not replaces_diagnosis]
    slips = [*causes, *certain] or (slips if verdict.outcome is Outcome.FAIL else [])
    lines = list({slip.place: str(slip) for slip in slips}.values())[:MAX_SLIPS]
    if not certain and not verdict.misconception and verdict.outcome is Outcome.FAIL:
        lines += exceptions.clues(code, verdict)
        lines += exceptions.unplaced(verdict, lines)
    if not replaces_diagnosis:
        verdict = dataclasses.replace(verdict, symptom=_symptom(verdict, slips, lines))
    if not lines:
        return verdict
    # A library's exception leads too if it is the failure, or if there is no diagnosis. Its line may well be right.
    record = verdict.record
    if record and not verdict.misconception and record.opening.kind not in (EventKind.SEND, EventKind.EXCEPTION):
        faults = [event for event in record.events if event.is_escape(Nature.FAULT)]
        record = dataclasses.replace(record, opening=faults[-1]) if faults else record
    has_raised = record and record.opening.raised and not record.opening.is_earlier
    has_lead = bool(record and has_raised and (record.is_named or not verdict.misconception))
    comes_first = bool(certain or causes or has_lead)
    # A simulated node reports its exception only in the summary, so the typo that raised it is found in the source.
    is_typo = verdict.expected == NO_EXCEPTION and any(f", line {slip.line}: " in verdict.summary for slip in certain)
    observed = as_sentence(RAISING_LINE.sub("", verdict.summary) if is_typo else verdict.summary)
    got = verdict.got
    expected = verdict.expected
    if got == verdict.summary:
        got = expected = ""
    parts = [*lines, f"The check's result: {observed}"] if comes_first else [observed, *lines]
    if verdict.summary.startswith(RAISED) and expected == NO_EXCEPTION and is_stated(got, "\n".join(lines)):
        parts = lines
    return dataclasses.replace(
        verdict,
        summary="\n".join(parts),
        misconception="" if replaces_diagnosis else verdict.misconception,
        requirement="" if replaces_diagnosis or (is_typo and not verdict.misconception) else verdict.requirement,
        expected=expected,
        got=got,
        record=_opened_at(record, slips[0]) if record and (certain or causes) and not has_lead else record,
    )


def _symptom(verdict: Verdict, slips: list[Slip], lines: list[str]) -> str:
    """Return a summary that names each exception once, but not its line, or "" if no such line would be shown.

    When an answer first meets a fault, the line that raises is usually right, and the handling is yet to be written.
    """
    observed = RAISING_LINE.sub("", verdict.summary) if verdict.expected == NO_EXCEPTION else verdict.summary
    raised = {str(slip): slip for slip in slips if slip.raised and str(slip) in lines}
    if not raised and observed == verdict.summary:
        return ""
    unnamed = [slip for slip in raised.values() if slip.raised.partition(":")[0] not in observed]
    errors = [f"{RAISED} `{slip.raised}`{slip.when}" for slip in unnamed]
    others = [line for line in lines if line not in raised]
    return "\n".join([*map(as_sentence, dict.fromkeys([observed, *errors])), *others])


def _opened_at(record: CaseRecord, slip: Slip) -> CaseRecord:
    """Return the record with the first run of a slip's line as its opening, if that line has failed here."""
    if slip.when:
        return record
    wanted = (display_name(slip.file), slip.line)
    for event in (*record.events, *record.setup):
        if event.kind is EventKind.LINE and event.place and (event.place.function.file, event.place.line) == wanted:
            return dataclasses.replace(record, opening=event, is_named=True, is_proven=True)
    return record


def in_source(exercise: Exercise, code: Code) -> list[Slip]:
    """Return the slips in the learner's own lines that show without running the code."""
    vocabulary = Vocabulary.of(exercise)
    rules = (*names.RULES, *statements.RULES, *values.RULES)
    try:
        slips = [slip for rule in rules for slip in rule(code, vocabulary)]
    except RecursionError:  # Python can compile a longer expression than `ast.unparse` can print.
        return []
    lines = [line for source in code.sources.values() for line in source.splitlines()]
    written = collections.Counter(lines) - collections.Counter(vocabulary.supplied)
    # The answer may call a helper of the lesson, whose cell has other statements too.
    given = {file for file, source in code.sources.items() if vocabulary.is_given(source)}
    return [slip for slip in slips if slip.source in written and slip.file not in given]
