"""The names, parameters, commands and flags that the last release's manual and lessons show still exist.

The list maps "module:name" to the members of that object and their named parameters, where the member "" is the object
itself. It also maps each command to its flags. Other tests cover the behavior.
"""

import importlib
import inspect
import json
import re
import subprocess
import sys

import labsupport
from labsupport import cli
from labsupport.environment import ROOT
from tests.releases.stored import FOLDER, LAST_RELEASE

DOCUMENTED = json.loads((FOLDER / LAST_RELEASE / "documented_names.json").read_text("utf-8"))
ABSENT = object()


def find(path):
    """Return what ``from module import name`` would import for the path "module:name", or `ABSENT`."""
    module, name = path.split(":")
    try:
        found = getattr(importlib.import_module(module), name, ABSENT)
        return importlib.import_module(f"{module}.{name}") if found is ABSENT else found
    except ImportError:
        return ABSENT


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
            elif keywords:
                parameters = inspect.signature(member).parameters
                missing += [f"{label}({keyword}=)" for keyword in keywords if keyword not in parameters]
    return missing


def missing_commands(recorded):
    (parsers,) = [action.choices for action in cli._parser()._actions if isinstance(action.choices, dict)]
    missing = []
    for command, flags in recorded.items():
        if command not in parsers:
            missing.append(command)
            continue
        offered = parsers[command]._option_string_actions
        if parsers[command].get_default("passes_on"):  # Such a command has a parser of its own.
            shown = subprocess.check_output([sys.executable, "-m", "labsupport", command, "-h"], cwd=ROOT, text=True)
            offered = re.findall(r"--[a-z][a-z-]*", shown)
        missing += [f"{command} {flag}" for flag in flags if flag not in offered]
    return missing


def test_every_documented_name_parameter_command_and_flag_still_exists():
    assert missing_names(DOCUMENTED["python"]) + missing_commands(DOCUMENTED["commands"]) == []


def test_the_comparison_reports_each_kind_of_loss(monkeypatch):
    monkeypatch.delattr(labsupport.ByHand, "take")
    monkeypatch.setattr(labsupport.ByHand, "back", lambda self, **keywords: None)
    assert missing_names({"labsupport:Gone": {}, **DOCUMENTED["python"]}) == [
        "labsupport:Gone",
        "labsupport:ByHand.back(steps=)",
        "labsupport:ByHand.take",
    ]
    assert missing_commands({"gone": [], "progress": ["--json", "--js"]}) == ["gone", "progress --js"]
