"""Test the plain-text timeline of operations."""

from __future__ import annotations

import random

from labsupport.checkers.drawing import draw


def test_the_timeline_of_an_empty_history_is_empty():
    assert draw([]) == ""


def test_boxes_overlap_exactly_if_the_operations_do(reference):
    for seed in range(200):
        history = reference.random_register(random.Random(seed), size=6, cas=0.3, crashed=0.2)
        ordered = sorted(history, key=lambda op: op.called)
        lines = draw(history).split("\n")
        assert len(lines) == len(ordered)
        spans = []
        for line, op in zip(lines, ordered, strict=True):
            assert line.startswith(str(op.client)) and op.text in line
            spans.append((line.index("|"), None if op.returned is None else line.rindex("|")))
            assert line.endswith("..." if op.returned is None else "|")
        for op, (_, end) in zip(ordered, spans, strict=True):
            for other, (start, _) in zip(ordered, spans, strict=True):
                assert op.precedes(other) is (end is not None and end < start)
