"""Let a spawned process read the current value of a widget, through a file that the kernel keeps up to date."""

from __future__ import annotations

import dataclasses
import pickle
import sys
import weakref
from pathlib import Path
from typing import Any

from labsupport.files import write_atomically
from labsupport.processes import orphans


@dataclasses.dataclass(frozen=True)
class Knob:
    """What a process gets in place of a widget."""

    file: Path

    @property
    def value(self) -> Any:
        return pickle.loads(self.file.read_bytes())


_knobs: weakref.WeakKeyDictionary[Any, Knob] = weakref.WeakKeyDictionary()


def knob_for(widget: Any) -> Knob | None:
    """Return the stand-in for a widget that has a value, and None for any other object."""
    if not issubclass(type(widget), getattr(sys.modules.get("ipywidgets"), "ValueWidget", ())):
        return None
    if widget not in _knobs:
        file = orphans.private_directory("knobs", reuse=True) / str(id(widget))

        def store(value: object) -> None:
            write_atomically(file, pickle.dumps(value), durable=False)

        store(widget.value)
        widget.observe(lambda change: store(change.new), "value")
        _knobs[widget] = Knob(file)
    return _knobs[widget]
