"""Fixtures for the checker tests: the brute-force reference checker, and a compact notation for histories."""

from __future__ import annotations

import importlib.util
import pathlib
import sys

import pytest

from labsupport.node.history import Ending, History, Operation


@pytest.fixture(scope="session")
def reference():
    """Load `reference.py` by its path, because pytest does not add this folder to `sys.path`."""
    path = pathlib.Path(__file__).with_name("reference.py")
    spec = importlib.util.spec_from_file_location("checkers_reference", path)
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


@pytest.fixture(scope="session")
def history_of():
    """Return a function that builds a history from rows of (client, kind, value, result, called, returned).

    If `returned` is None, the operation got no response.
    """

    def make(*rows, key=None) -> History:
        operations = []
        for client, kind, value, result, called, returned in rows:
            ending = Ending.UNKNOWN if returned is None else Ending.OK
            operations.append(Operation(client, kind, key, value, result, called, returned, ending))
        return History(operations)

    return make
