"""Run the doctests of the history module and of the checkers."""

from __future__ import annotations

import doctest
import importlib
import pkgutil

import pytest

from labsupport import checkers

MODULES = [
    "labsupport.node.history",
    *(f"labsupport.checkers.{module.name}" for module in pkgutil.iter_modules(checkers.__path__)),
]


@pytest.mark.parametrize("name", MODULES)
def test_the_doctests_of_a_module_pass(name):
    module = importlib.import_module(name)
    assert doctest.testmod(module).failed == 0


def test_the_modules_contain_doctests():
    doctests = [test for name in MODULES for test in doctest.DocTestFinder().find(importlib.import_module(name))]
    assert sum(bool(test.examples) for test in doctests) >= 10
