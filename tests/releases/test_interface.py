"""Every name, parameter, command and flag that an earlier release offered still exists.

Each release's `interface.json` maps "module:name" to the members of that object and their named parameters, where the
member "" is the object itself. It also maps each command to its flags. Other tests cover the behavior.
"""

from __future__ import annotations

import functools
import importlib
import inspect
import json
import pathlib
import re
import subprocess
import sys

import pytest

from labsupport import cli, formats
from labsupport.compat.moved_modules import current_path
from labsupport.publish.api_reference.contents import FOR_AUTHORS
from labsupport.publish.api_reference.entries import describe

ROOT = pathlib.Path(__file__).resolve().parents[2]
INTERFACES = {
    path.parent.name: json.loads(path.read_text("utf-8"))
    for path in sorted(pathlib.Path(__file__).parent.glob("*/interface.json"))
}
ABSENT = object()


def find(path):
    """Return what ``from module import name`` would import for the path "module:name", or `ABSENT`."""
    module, name = path.split(":")
    try:
        found = getattr(importlib.import_module(module), name, ABSENT)
        return importlib.import_module(f"{module}.{name}") if found is ABSENT else found
    except ImportError:
        return ABSENT


def rejected_keywords(function, keywords):
    """Return the keywords that a call of `function` cannot be given."""
    if not keywords:
        return []
    parameters = inspect.signature(function).parameters
    if any(parameter.kind is parameter.VAR_KEYWORD for parameter in parameters.values()):
        return []
    return [keyword for keyword in keywords if keyword not in parameters]


def missing_names(recorded):
    missing = []
    for path, members in recorded.items():
        owner = find(path)
        if owner is ABSENT:
            missing.append(path)
            continue
        for name, keywords in members.items():
            member = getattr(owner, name, ABSENT) if name else owner
            label = f"{path}.{name}" if name else path
            if member is ABSENT:
                missing.append(label)
            else:
                missing += [f"{label}({keyword}=)" for keyword in rejected_keywords(member, keywords)]
    return missing


def flags_of(command):
    """Return the flags that a command accepts, even if its help omits them, or None if the command does not exist."""
    (parsers,) = [action.choices for action in cli._parser()._actions if isinstance(action.choices, dict)]
    if command not in parsers:
        return None
    parser = parsers[command]
    return flags_in_help(command) if parser.get_default("passes_on") else set(parser._option_string_actions)


@functools.cache
def flags_in_help(command):
    shown = subprocess.check_output([sys.executable, "-m", "labsupport", command, "--help"], cwd=ROOT, text=True)
    return set(re.findall(r"--[a-z][a-z-]*", shown))


def missing_commands(recorded):
    missing = []
    for command, flags in recorded.items():
        offered = flags_of(command)
        missing += [command] if offered is None else [f"{command} {flag}" for flag in flags if flag not in offered]
    return missing


@pytest.mark.parametrize("release", INTERFACES)
def test_every_python_name_of_a_release_still_exists(release):
    assert missing_names(INTERFACES[release]["python"]) == []


@pytest.mark.parametrize("release", INTERFACES)
def test_every_command_and_flag_of_a_release_still_exists(release):
    assert missing_commands(INTERFACES[release]["commands"]) == []


def test_the_interface_for_authors_of_checks_is_recorded_and_still_exists():
    recorded = json.loads(pathlib.Path(__file__).with_name("authors_interface.json").read_text("utf-8"))
    assert missing_names(recorded) == []
    current = {current_path(name.replace(":", ".")): members for name, members in recorded.items()}
    unrecorded = [
        f"{name}.{member}"
        for module, names in FOR_AUTHORS.items()
        for name in names.split()
        for member in ["", *(member.name for member in describe(module, name).members)]
        if member not in current.get(f"{module}.{name}", {})
    ]
    assert unrecorded == [], "add these to authors_interface.json, or to INTERNAL_MEMBERS in api_reference/contents.py"


# Each child process starts without the package, and imports one module.
ALONE = """
import json, os, sys
from tests.releases.test_interface import missing_names

for name in [name for name in sys.modules if name.startswith("labsupport")]:
    del sys.modules[name]
for recorded in json.load(sys.stdin):
    if os.fork() == 0:
        print(json.dumps(missing_names(recorded)), flush=True)
        os._exit(0)
    os.wait()
"""


@pytest.mark.parametrize(
    "release", [pytest.param(name, marks=[] if name == "6e69fdb" else pytest.mark.long) for name in INTERFACES]
)
def test_a_released_class_has_its_members_when_only_its_own_module_is_imported(release):
    by_module = {"labsupport.services": {"labsupport.services:Node": {}}}
    for path, members in INTERFACES[release]["python"].items():
        if isinstance(kind := find(path), type):
            by_module.setdefault(kind.__module__, {})[f"{kind.__module__}:{kind.__name__}"] = members
    given = json.dumps(list(by_module.values()))
    done = subprocess.run([sys.executable, "-c", ALONE], cwd=ROOT, input=given, capture_output=True, text=True)
    assert done.stdout.splitlines() == ["[]"] * len(by_module), done.stderr


def test_the_comparison_reports_each_kind_of_loss():
    recorded = {"labsupport:Gone": {}, "labsupport:World": {"": ["seed", "gone"], "run": ["until_s"], "gone": []}}
    assert missing_names(recorded) == ["labsupport:Gone", "labsupport:World(gone=)", "labsupport:World.gone"]
    assert missing_commands({"gone": [], "progress": ["--json", "--js"]}) == ["gone", "progress --js"]
    assert {*INTERFACES} == {path.parent.name for path in ROOT.glob("tests/releases/*/points.json")} != set()


def test_the_package_and_pyproject_state_the_same_version():
    project = (ROOT / "pyproject.toml").read_text("utf-8")
    assert re.findall(r'^version = "(.*)"$', project, re.MULTILINE) == [formats.VERSION]
