"""Export everything that the author of an exercise needs: the interface of checks, and the names of `labsupport`.

Each name is imported on first use, so that reading a lesson.py loads no client library. `authoring.pyi` repeats the
list for editors and type checkers.
"""

from __future__ import annotations

import importlib
from typing import Any

import labsupport

NAMES_BY_MODULE = {
    "labsupport.checks.exercise": "Exercise Requirement Lesson as_milestones",
    "labsupport.checks.staircase": "StagePlan",
    "labsupport.checks.run": "situation production_case Run",
    "labsupport.checks.trial": "Trial",
    "labsupport.checks.scripted": "ScriptedTrial",
    "labsupport.checks.weighted": "weight",
    "labsupport.sim.scripted": "ScriptedWorld Packet Interference StandIn Observer BrokenInvariant",
    "labsupport.sim.scripted_faults": "Action generate FaultInjector shrink",
    "labsupport.checks.stage": "Stage starts_lane",
    "labsupport.checks.inputs": "Inputs",
    "labsupport.observe.child": "Child",
    "labsupport.observe.wiretap": "Wiretap Stop WireEvent",
    "labsupport.checks.rabbitmq": "Queues",
}
_MODULE_OF = {name: module for module, names in NAMES_BY_MODULE.items() for name in names.split()}


def __getattr__(name: str) -> Any:
    if name == "__all__":
        return __dir__()
    if name.startswith("_"):  # The package's `__path__` would make this module a package too.
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(_MODULE_OF.get(name, "labsupport")), name)


def __dir__() -> list[str]:
    return sorted({*_MODULE_OF, *dir(labsupport)})
