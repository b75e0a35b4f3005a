"""A trace fixture that the tests of several views share."""

from __future__ import annotations

import pytest

from labsupport.node.trace import Trace
from tests.view.runs import eventful


@pytest.fixture(scope="module")
def trace() -> Trace:
    return eventful()
