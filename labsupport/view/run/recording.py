"""Define the recording of a run. It is plain data, so the learner's code can stay in a child process."""

from __future__ import annotations

import base64
import dataclasses
import json
import zlib
from typing import Any

from labsupport.view.run import values
from labsupport.view.run.log_layout import LogLayout
from labsupport.view.run.source import Call, Function
from labsupport.view.run.values import Path, Tree

Mark = tuple[str, str, str, int | None, str]


def pack(data: Any) -> str:
    """Return `data` as compressed JSON in Base64, which cannot contain markup."""
    text = json.dumps(data, default=vars, separators=(",", ":"))
    return base64.b64encode(zlib.compress(text.encode())).decode()


def unpack(packed: str) -> Any:
    """Return the JSON data from which `pack` produced a string."""
    return json.loads(zlib.decompress(base64.b64decode(packed)))


@dataclasses.dataclass
class Step:
    """One call of a handler, or one event outside any handler.

    Attributes:
        kind, node, peer: Those of the event that began the step.
        events: A sentence for each event, with the tree of its message or note, if it has one.
        changes: The values that changed. Each path starts with the name of a node.
        calls: The functions in `Recording.functions` that ran.
        sender: The index of the step that sent the message which this step delivers or loses.
        is_cause: Whether the step led to the failure. See `causes.mark_causes`.
        marks: The kind, node, peer, message number and label of each event, from which the diagram is drawn.
        line: On real servers, the number of the line that this step runs, or that its process has reached.
        during: The index of the step with which that line began.
    """

    at_s: float
    kind: str
    node: str
    peer: str
    events: list[tuple[str, Tree | None]]
    changes: list[tuple[Path, Tree | None]]
    calls: list[Call]
    sender: int | None
    is_cause: bool = False
    marks: list[Mark] = dataclasses.field(default_factory=list)
    line: int | None = None
    during: int | None = None

    def __post_init__(self) -> None:
        self.marks = self.marks or [(self.kind, self.node, self.peer, None, "")]


@dataclasses.dataclass
class Recording:
    """The steps of a run around its failure. A node that is down keeps the variables that it had when it crashed.

    Attributes:
        sentence: The description of the failure.
        lanes: The nodes and clients that take part.
        initial: The variables of each node before the first recorded step.
        earlier, later: The numbers of steps that were left out before and after `steps`.
        failure: The index of the step in which the failure became visible to the check.
        opening: The index of the step that `sentence` describes.
        focus: The path of the value that `sentence` is about, if that is known.
        named_index: The log index that `sentence` names, if any.
        nodes: The nodes and clients that the failure is about.
        is_fallback: Whether `failure` and `opening` are only places to start looking. They must then not be marked as
            the failure.
        is_real: Whether the run was on real servers. A step is then one line or one event, and the variables are local.
        is_start: Whether the check has named `opening` without proving it wrong. It is then marked with a flag.
    """

    sentence: str
    lanes: list[str]
    initial: dict[str, Any]
    steps: list[Step]
    functions: list[Function]
    log: LogLayout | None
    earlier: int
    later: int
    failure: int
    opening: int = 0
    focus: Path | None = None
    named_index: int | None = None
    is_fallback: bool = True
    nodes: list[str] = dataclasses.field(default_factory=list)
    is_real: bool = False
    is_start: bool = False

    def states(self, index: int) -> dict[str, Any]:
        """Return the variables of each node after the step at `index`."""
        states = self.initial
        for step in self.steps[: index + 1]:
            for path, new in step.changes:
                states = values.changed(states, path, new)
        return states

    def pack(self) -> str:
        """Return the recording as a string, which `unpack` and the viewer's script read."""
        return pack(self)

    @classmethod
    def unpack(cls, packed: str) -> Recording:
        """Return the recording from which `pack` produced a string."""
        fields = unpack(packed)
        fields["steps"] = [
            Step(**step | {"calls": [Call(*call) for call in step["calls"]]}) for step in fields["steps"]
        ]
        fields["functions"] = [Function(**function) for function in fields["functions"]]
        fields["log"] = fields["log"] and LogLayout(**fields["log"])
        return cls(**fields)
