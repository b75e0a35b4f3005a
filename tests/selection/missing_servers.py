"""Recognize a failure whose cause is a server that this machine cannot install, and name the notebooks that need it.

A kernel, a verdict and a child process all pass on the course's error as text, so this module reads text.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable

from labsupport import services
from labsupport.checks.exercise import Lesson
from labsupport.lessons import catalogue
from labsupport.services import thrift
from labsupport.services.install import jars, java
from labsupport.services.install.pins import Pin, ProgramMissing
from labsupport.services.lifecycle.jvm import JavaService, MavenService

# The course reports with these sentences that it could not install a server's program, its JAR files or its Java.
SENTENCES = (
    r"{title} is not installed on this machine\.",
    r"The JAR files of {title} could not be installed\.",
    r"{title} needs [\w ]*Java [\d to]+, but none was found on this machine\.",
)
ADVICE = r"(?:\n\s*(?:Likely cause|What to do): .*)*"


def reported_in(text: str) -> dict[Pin, str]:
    """Map each server that `text` reports as not installed, and that is indeed missing, to the course's error."""
    found = {}
    for pin in [*(kind.pin for kind in services.kinds()), thrift.PIN]:
        sentences = "|".join(SENTENCES).format(title=pin.title)
        errors = re.findall(rf"(?:{sentences}){ADVICE}", text)
        if errors and is_missing(pin):
            found[pin] = re.sub(r"\n\s*", "\n", max(errors, key=len))
    return found


def is_missing(pin: Pin) -> bool:
    """Return whether this machine lacks a part of a server. One that is installed but crashes is not missing."""
    kind = next((kind for kind in services.kinds() if kind.pin is pin), None)
    if kind and issubclass(kind, JavaService) and not java.is_installed(*kind.java_versions, kind.java_module):
        return True
    if kind and issubclass(kind, MavenService):
        return not jars.is_installed(pin)
    try:
        pin.find()
    except ProgramMissing:
        return True
    return False


def consequence(pins: Iterable[Pin]) -> str:
    """Return one line that names these servers and the notebooks that need them."""
    pins = sorted(pins, key=lambda pin: pin.title)
    classes = [kind.__name__ for kind in services.kinds() if kind.pin in pins]
    stops = [stop for stop in catalogue.TOUR if any(re.search(rf"\b{name}[.(]", _code_of(stop)) for name in classes)]
    lessons = sorted({number for pin in pins for number in pin.lessons} - {catalogue.TOUR_NAME})
    notebooks = [*(stop.number.replace("/", " ") for stop in stops), *(f"lesson {number}" for number in lessons)]
    titles = ", ".join(pin.title for pin in pins)
    return f"{titles} could not be installed, so these notebooks will not work: {', '.join(notebooks)}."


def _code_of(stop: Lesson) -> str:
    cells = json.loads(catalogue.solved_notebook(stop).read_bytes())["cells"]
    return "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
