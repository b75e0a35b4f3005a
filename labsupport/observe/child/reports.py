"""Define the reports that a child process sends to its check, and their encoding as one JSON object per line.

{"event": NAME, ...}                                 `Event`
{"result": VALUE}                                    `Result`
{"failed": KIND, "message": ..., "frames": [...]}    `Failed`

Each frame is a list with the fields of a `Frame`.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, NamedTuple

from labsupport.observe.child.returned import from_json, to_json

# A child sends this event just before it loads the answer. Until then only the course's code has run, so the event and
# all earlier reports can be trusted.
LOADING = "loading the answer"
# This event describes an exception of the learner's code that a library has caught. It never decides a verdict.
NOTICED = "noticed an exception"
SLEEP = "began a sleep"  # This event has the fields of a `Sleep`.
# A child prints this, with a name, to start a section of its output. See `Child.excerpt`.
SECTION = b"\0\x1esection %b\x1e\0"


class Event(NamedTuple):
    """The driver has called `tell`. Each check defines the names and the fields of its own events."""

    name: str
    fields: dict[str, Any]

    def as_dict(self) -> dict[str, Any]:
        """Return the event in the form that a check reads: its fields, and its name under the key "event"."""
        return {"event": self.name, **self.fields}


class Sleep(NamedTuple):
    """The learner's code began to sleep for `seconds` at the real monotonic time `at`. See the module `clock`."""

    at: float
    seconds: float
    skipped_s: float
    is_main_thread: bool


class Result(NamedTuple):
    """The driver has returned this value."""

    value: Any


class Frame(NamedTuple):
    """One entry of a traceback in the learner's code."""

    file: str
    line: int
    function: str
    source: str


class Failed(NamedTuple):
    """The learner's code has raised an exception. Pass the fields to `Failure.of`, which validates them."""

    kind: str
    message: str
    frames: Sequence[Frame]


Report = Event | Result | Failed


def encode(report: Report) -> str:
    """Return a report as one line of JSON. An object that JSON cannot represent is replaced by its `repr`."""
    if isinstance(report, Event):
        fields = report.as_dict()
    elif isinstance(report, Result):
        fields = {"result": report.value}
    else:
        fields = {"failed": report.kind, "message": report.message, "frames": report.frames}
    return json.dumps(fields, default=to_json)


def decode(line: str | bytes) -> Report:
    """Parse one line. The learner's code can write anything, so catch `failures.MALFORMED_REPORT_ERRORS`."""
    fields = json.loads(line, object_hook=from_json)
    if "event" in fields:
        return Event(str(fields.pop("event")), fields)
    if "result" in fields:
        return Result(fields["result"])
    frames = [Frame(*frame) for frame in fields["frames"]]
    return Failed(fields["failed"], fields["message"], frames)
