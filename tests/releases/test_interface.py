"""The interface for authors of checks is recorded, and everything in the record still exists.

`authors_interface.json` has the format that test_documented_names.py describes. Other tests cover the behavior.
"""

from __future__ import annotations

import json
import pathlib
import re

from labsupport import formats
from labsupport.instructor.api_reference.contents import FOR_AUTHORS
from labsupport.instructor.api_reference.entries import describe
from tests.releases.test_documented_names import missing_names

ROOT = pathlib.Path(__file__).resolve().parents[2]


def test_the_interface_for_authors_of_checks_is_recorded_and_still_exists():
    recorded = json.loads(pathlib.Path(__file__).with_name("authors_interface.json").read_text("utf-8"))
    assert missing_names(recorded) == []
    unrecorded = [
        f"{name}.{member}"
        for module, names in FOR_AUTHORS.items()
        for name in names.split()
        for member in ["", *(member.name for member in describe(module, name).members)]
        if member not in recorded.get(f"{module}:{name}", {})
    ]
    assert unrecorded == [], "add these to authors_interface.json, or to INTERNAL_MEMBERS in api_reference/contents.py"


def test_the_package_and_pyproject_state_the_same_version():
    project = (ROOT / "pyproject.toml").read_text("utf-8")
    assert re.findall(r'^version = "(.*)"$', project, re.MULTILINE) == [formats.VERSION]
