"""Test that the crash experiments of lessons 06 and 13 stop waiting for a server that never responds."""

from __future__ import annotations

import ast
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import MagicMock

import nbformat
import pytest

from labsupport.lessons import catalogue


def definitions(lesson, cell_id, **namespace):
    """Run only the imports and function definitions of a cell in `namespace`, and return it."""
    cells = nbformat.read(catalogue.solved_notebook(catalogue.lesson(lesson)), 4).cells
    tree = ast.parse(next(cell.source for cell in cells if cell.id == cell_id))
    tree.body = [node for node in tree.body if isinstance(node, ast.FunctionDef | ast.ImportFrom)]
    exec(compile(tree, cell_id, "exec"), namespace)
    return namespace


def test_peek_returns_while_the_broker_still_holds_the_request():
    released = threading.Event()
    connect_to = MagicMock()
    connect_to().__enter__().channel().basic_get = lambda queue: (released.wait(30), None, b"too late")
    cell = definitions(
        "06", "queues-run", time=time, ThreadPoolExecutor=ThreadPoolExecutor, connect_to=connect_to, second_node=0
    )
    result = cell["peek"]("classic", timeout_s=0.05)
    released.set()
    assert result == "still unavailable after 0.05 s"


def test_the_celery_experiment_gives_up_if_the_queue_never_empties():
    clock = MagicMock(monotonic=itertools.count().__next__)
    clock.sleep.side_effect = range(1000)  # An endless loop exhausts this, instead of hanging the test.
    stand_ins = {name: MagicMock() for name in ("queue_depth", "deployed", "store")}
    stand_ins["deployed"]().__enter__.return_value = (MagicMock(), MagicMock())
    stand_ins["queue_depth"]().unacked = 2
    cell = definitions("13", "deaths", time=clock, TASK_NAMES=(), **stand_ins)
    with pytest.raises(TimeoutError, match="an empty queue"):
        cell["outcomes_after"](crash=lambda worker: None)
