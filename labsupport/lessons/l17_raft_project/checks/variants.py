"""Derive the configured subclasses of a learner's `RaftNode` that the checks run.

The contract lets other code configure a `RaftNode` by subclassing it. A check never loads the learner's class itself,
so the subclasses are created in the child process, as a part of loading the answer.
"""

from __future__ import annotations

import copy
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.child.main import load
from labsupport.node.contract import Node, handlers_of

SMALL_THRESHOLD = 5
FIRST_GROUP = ("n1", "n2", "n3")
SECOND_GROUP = ("n4", "n5", "n6")
LOADER = """
from {module} import load_variants

globals().update(load_variants(*{answer!r}, salt=hash("child")))
"""


class Journal:
    """The state machine of the checks: a list of numbers, which every command returns in full.

    The command "append 7" adds a number, and "read" changes nothing. Each result therefore shows which commands the
    responding server has applied, and in what order.
    """

    def __init__(self) -> None:
        self.numbers: list[int] = []

    def apply(self, command: Any) -> list[int]:
        """Execute a command, and return the whole list."""
        match command.split() if isinstance(command, str) else None:
            case ["append", number]:
                self.numbers.append(int(number))
            case ["read"]:
                pass
            case _:
                raise ValueError(f"the state machine was given {command!r}, which is not a client's command")
        return list(self.numbers)

    def snapshot(self) -> list[int]:
        """Return a copy of the list."""
        return list(self.numbers)

    def restore(self, state: list[int]) -> None:
        """Replace the list."""
        self.numbers = list(state)


# This maps the name of each subclass to the class attributes that it overrides.
VARIANTS: dict[str, dict[str, Any]] = {
    "Default": {},
    "Journaled": {"state_machine": Journal},
    "Compacting": {"state_machine": Journal, "snapshot_threshold": SMALL_THRESHOLD},
    "FirstGroup": {"state_machine": Journal, "initial_members": FIRST_GROUP},
    "SecondGroup": {"state_machine": Journal, "initial_members": SECOND_GROUP},
    "CompactingGroup": {
        "state_machine": Journal,
        "initial_members": FIRST_GROUP,
        "snapshot_threshold": SMALL_THRESHOLD,
    },
    "SingleServer": {"state_machine": Journal, "initial_members": ("n1",)},
}


def variants_of(raft_node: type[Node]) -> dict[str, type[Node]]:
    """Return the configured subclasses of `raft_node`, by the names in `VARIANTS`.

    Raises:
        LearnerError: `raft_node` is not a valid node class.
    """
    handlers_of(raft_node)
    variants = {}
    for name, settings in VARIANTS.items():
        # The simulator gives each node a private copy of a class only if it belongs to one of the learner's modules.
        attributes = {**settings, "__module__": raft_node.__module__}
        if "initial_members" in settings:
            attributes["initial_members"] = list(settings["initial_members"])
        variants[name] = type(raft_node.__name__, (raft_node,), attributes)
    return variants


def with_variants(answer: Answer) -> Answer:
    """Return an answer that defines the classes of `variants_of` instead of `RaftNode`.

    Its code loads the original answer wherever it runs. Both share their list of child processes, so closing the
    original ends them all.
    """
    derived = copy.copy(answer)
    derived.takes = tuple(VARIANTS)
    derived.kind = "source"
    derived.data = LOADER.format(module=__name__, answer=(answer.kind, answer.data, answer.name)).encode()
    derived.name = "<frozen variants>"  # Tracebacks for learners omit the frames of a file with such a name.
    return derived


def load_variants(kind: str, data: bytes, name: str, salt: int) -> dict[str, type[Node]]:
    """In a child process, load the learner's class and return its variants. `salt` varies the learner's `hash`."""
    return variants_of(load(kind, data, name, ["RaftNode"], salt).RaftNode)
