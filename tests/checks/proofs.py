"""Compare the record of a wrong answer on real servers with the `[proof]` in its exercise's expected.toml.

The patterns hold whatever the timing: they list only events that precede the verdict, and only in an order that one
process or one connection enforces.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from labsupport.node.verdict import Verdict
from labsupport.observe.record.text import FAILURE, START
from labsupport.view.run.viewer import RunViewer
from tests.support.exercise_folders import answer_path, expected_by_folder


class Proof(NamedTuple):
    """Regular expressions for events that occur in this order, and for the opening event."""

    events: list[str]
    opening: str


def stored_proofs() -> dict[Path, Proof]:
    """Return the proofs of all exercises, by their wrong answers."""
    proofs = {}
    for folder, tables in expected_by_folder().items():
        if table := tables.get("proof"):
            proofs[answer_path("wrong", f"{folder}/{table['answer']}")] = Proof(table["events"], table["opening"])
    return proofs


def opens_at_named_code(verdict: Verdict) -> bool:
    """Return whether the viewer opens at the event that the verdict names, and shows a line of a function there."""
    run = RunViewer.of(verdict).run
    step = run.steps[run.opening]
    functions = [run.functions[call[0]] for call in step.calls]
    line = step.line if verdict.record.opening.is_on_line else verdict.record.opening.place.line
    has_line = any(one.name != "<module>" and 0 <= line - one.first < len(one.lines) for one in functions)
    return has_line and not run.is_fallback


def assert_proved(verdict: Verdict, proof: Proof) -> None:
    """Require that a verdict's record and its text both show the proof."""
    record = verdict.record
    text = "\n".join(verdict.evidence)
    assert _has_in_order([*map(str, record.events), *record.findings], proof.events), text
    mark = FAILURE if "raises" in proof.opening else START
    assert _has_in_order([line.removesuffix(mark) for line in verdict.evidence], proof.events), text
    marked = [line for line in verdict.evidence if line.endswith(mark)]
    assert opens_at_named_code(verdict) and marked, text
    assert re.search(proof.opening, str(record.opening)) and re.search(proof.opening, marked[0]), text
    assert verdict.summary.startswith(("First fix", "Look at")) == ("raises" in proof.opening), verdict.summary


def _has_in_order(lines: Iterable[str], patterns: list[str]) -> bool:
    remaining = iter(lines)
    return all(any(re.search(pattern, line) for line in remaining) for pattern in patterns)
