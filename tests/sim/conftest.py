"""Provide the Raft implementations that the simulator's tests use: one correct, and thirteen with a known bug."""

from __future__ import annotations

import importlib
import importlib.util
import pathlib
import sys

import pytest

RAFTS = pathlib.Path(__file__).resolve().parent / "rafts"


def load(name):
    """Import tests/sim/rafts/<name>.py. The modules in wrong/ import right.py, so the folder is put on `sys.path`."""
    if str(RAFTS) not in sys.path:
        sys.path.insert(0, str(RAFTS))
    if "/" not in name:
        return importlib.import_module(name)
    spec = importlib.util.spec_from_file_location(f"rafts_{name.replace('/', '_')}", RAFTS / f"{name}.py")
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def raft():
    """Return a function that imports a Raft module by name."""
    return load


@pytest.fixture
def scenario():
    """Return the keyword arguments that `explore` needs in addition to a Raft class."""
    right, properties = load("right"), load("properties")
    return {
        "clients": {"c1": right.Client, "c2": right.Client},
        "properties": properties.ALL,
        "sometimes": ("leader",),
    }
