"""Derive the configured subclasses of a learner's `RaftNode` that the checks run.

The contract lets other code configure a `RaftNode` by subclassing it. A check never loads the learner's class itself,
so the subclasses are created in the child process, as a part of loading the answer.
"""

from __future__ import annotations

import copy
import functools
import json
import re
from collections.abc import Callable
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.node.contract import Node, handlers_of
from labsupport.node.messages import message
from labsupport.observe.child.main import load

SMALL_THRESHOLD = 5
MAX_STORED_COMMANDS = 2 * SMALL_THRESHOLD
ENTRIES_TO_FORCE_SNAPSHOT = MAX_STORED_COMMANDS + 2  # A server that misses this many entries needs a snapshot.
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


def appended_in(value: Any) -> set[int]:
    """Return the numbers of the `Journal` commands that are legible in a JSON value, such as an entry or a disk."""
    return set(map(int, re.findall(r"append (\d{1,9})", json.dumps(value))))


@message
class InspectJournal:
    """The check's request for the content of a server's `Journal`, which shows what a follower has applied."""


@message
class JournalContent:
    """The response to `InspectJournal`. `numbers` is None if the server has not called ``self.state_machine()``."""

    numbers: list | None


class JournalFactory:
    """The setting `state_machine` of a server whose journals `InspectJournal` can find."""

    def __get__(self, server: Node | None, owner: type | None = None) -> Callable[[], Journal]:
        return Journal if server is None else functools.partial(_create_journal, server)


def _create_journal(server: Node) -> Journal:
    journal = Journal()
    vars(server).setdefault("_inspected_journals", []).append(journal)
    return journal


def on_inspect_journal(self: Node, message: InspectJournal, sender: str, ctx: Any) -> None:
    """Respond with the longest journal, because a server may create a new one for each snapshot."""
    contents = [journal.numbers for journal in vars(self).get("_inspected_journals", [])]
    ctx.reply(message, JournalContent(max(contents, key=len, default=None)))


# This maps the name of each subclass to the class attributes that it overrides.
VARIANTS: dict[str, dict[str, Any]] = {
    "Default": {},
    "CompactingStore": {"snapshot_threshold": SMALL_THRESHOLD},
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
        if "state_machine" in settings:
            attributes |= {"state_machine": JournalFactory(), "on_inspect_journal": on_inspect_journal}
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
