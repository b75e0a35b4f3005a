"""Assemble the record of an experiment, which has no check and no verdict."""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Sequence

from labsupport.node.case_record import ACTIONS, CaseRecord, EventKind
from labsupport.observe.child import Child
from labsupport.observe.record.assembly import assemble
from labsupport.observe.record.scene import Scene
from labsupport.observe.wiretap import Wiretap


def record_of(title: str, tap: Wiretap, children: Sequence[Child], since: float = -math.inf) -> CaseRecord | None:
    """Return the record of a tap's messages and the processes' activity, or None if nothing has happened."""
    scene = Scene(wires=[tap], cases=[(title, since)], expects_exceptions=True)
    scene.end()
    record = assemble(scene, children, (), "")
    if record is None:
        return None
    for event in record.events:
        if event.kind in ACTIONS:
            event.text = event.text.replace("check: ", "notebook: ", 1)
    kills = (event for event in record.events if event.kind is EventKind.KILL)
    return dataclasses.replace(record, opening=next(kills, record.opening))
