"""A kernel names the cell to run after a restart, points from `asyncio.run` to ``await``, and is otherwise silent."""

import json
import os
import shutil
import site
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from labsupport import statements
from labsupport.environment import kernel_startup, venv_hooks
from labsupport.notebook import sittings
from tests.support.kernels import lab_variables, started_kernel

ROOT = Path(__file__).resolve().parents[2]
LESSONS = sorted((ROOT / "lessons").glob("*.ipynb"))
NATS = ROOT / "lessons" / "04_nats.ipynb"
FIRST = "the first code cell under “The publish–subscribe pattern”"
THIRD = "the first code cell under “Sitting 3 of 3”"


@pytest.fixture(scope="module")
def shared_kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lessons")
    for lesson in LESSONS:
        shutil.copy(lesson, folder)
    (folder / "damaged.ipynb").write_text('{"metadata": {"labsupport": {}}, "cells": [')
    (folder / "mine.ipynb").write_text(json.dumps({"metadata": {}, "cells": []}))
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield kernel


@pytest.fixture
def kernel(shared_kernel):
    """Return a kernel without variables, which JupyterLab has opened for lesson 04."""
    shared_kernel.run("%reset -f\n__session__ = '04_nats.ipynb'")
    return shared_kernel


@pytest.mark.parametrize(
    ("code", "cell_id", "named"),
    [
        ('check("04.1", subscriber)', "check-04-1", FIRST),
        ('check("04.3", consume)', "", THIRD),
        ('hint("04.3")', "an unsaved cell", THIRD),
        ("await nats.connect(server.url)", "wildcards", FIRST),
        ("def edited():\n    return nats\nedited()", "crash-run", THIRD),
        ("KeyWrongLastSequenceError", "an unsaved cell", THIRD),
    ],
)
def test_a_fresh_kernel_names_the_setup_cell_of_the_sitting(kernel, code, cell_id, named):
    output = kernel.run(code, cell_id)
    assert output.error == "NameError"
    assert f"What to do: go to {named}" in output.stderr


def test_an_unsaved_cell_gets_each_sitting_that_defines_the_name(kernel):
    advice = kernel.run("predict", "an unsaved cell").stderr
    assert FIRST in advice and THIRD in advice


@pytest.mark.parametrize(
    "change", ["del __session__", "__session__ = 'renamed.ipynb'", "__vsc_ipynb_file__ = __session__; del __session__"]
)
def test_the_lesson_is_found_in_other_editors_and_after_a_rename(kernel, change):
    kernel.run(change)
    assert FIRST in kernel.run('check("04.1", subscriber)').stderr


@pytest.mark.parametrize("notebook", ["mine.ipynb", "damaged.ipynb"])
def test_another_notebook_gets_the_import_only_for_a_call_with_an_exercise(kernel, notebook):
    kernel.run(f"__session__ = {notebook!r}")
    assert "`from labsupport import replay`" in kernel.run('replay("04.1", subscriber)').stderr
    assert kernel.run("check(5)").stderr == ""


@pytest.mark.parametrize(
    "code",
    ["chekc", "def f():\n    check += 1\nf()", "raise NameError('check')", "eval('check', {})", "1 / 0", "check("],
)
def test_an_ordinary_error_gets_no_advice(kernel, code):
    output = kernel.run(code, "check-04-1")
    assert output.error and output.stderr == ""


@pytest.mark.parametrize("cell_id", ["wildcards", "an unsaved cell"])
@pytest.mark.parametrize("name", ["subscription", "KeyWrongLastSequenceError"])
def test_after_the_setup_a_name_of_another_cell_gets_no_advice(kernel, name, cell_id):
    kernel.run(" = ".join([*statements.bound(sittings.read_lesson(NATS)[0].source), "None"]))
    output = kernel.run(name, cell_id)
    assert (output.error, output.stderr) == ("NameError", "")


@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)
def test_each_name_of_each_setup_cell_leads_back_to_that_cell(path):
    cells = sittings.read_lesson(path)
    starts = [index for index, cell in enumerate(cells) if index == 0 or "sitting" in cell.tags]
    for start, end in zip(starts, [*starts[1:], len(cells)], strict=True):
        last = cells[end - 1]
        assert cells[start].describe().startswith("the first code cell under “")
        for name in statements.bound(cells[start].source):
            assert sittings.cells_to_run(name, last.source, last.id, {"__session__": path}) == [cells[start]]


@pytest.mark.parametrize(
    ("code", "remedy"),
    [
        ("asyncio.run(main())", "replace `asyncio.run(main())` with `await main()`.\n"),
        ("await main()\nx = asyncio.run(\n    main(3),\n)", "with `await main(3)`.\n"),
        ("%time pass\nasyncio.get_event_loop().run_until_complete(main())", "with `await main()`.\n"),
        ("def go():\n    asyncio.run(main())\ngo()", "define `go` with `async def`"),
    ],
)
def test_starting_an_event_loop_points_to_await(kernel, code, remedy):
    kernel.run("import asyncio\nasync def main(count=1): pass")
    output = kernel.run(code)
    assert output.error == "RuntimeError"
    assert remedy in output.stderr


def test_reloading_the_package_does_not_repeat_the_advice(kernel):
    kernel.run("import importlib, labsupport\nimportlib.reload(labsupport)")
    assert kernel.run('hint("04.1")').stderr.count("What to do") == 1


def test_a_proxy_that_a_cell_sets_before_its_imports_is_not_used_for_local_servers(kernel):
    code = """
import os, unittest.mock
with unittest.mock.patch.dict(os.environ, http_proxy="http://proxy.invalid", no_proxy="", NO_PROXY=""):
    from labsupport import course_file
    print(os.environ["no_proxy"])
"""
    assert kernel.run(code).stdout == "127.0.0.1,localhost\n"


def test_a_kernel_that_an_editor_starts_in_the_venv_gives_advice_and_has_no_extra_names(tmp_path):
    venv.create(tmp_path / "venv", symlinks=True)
    [packages] = (tmp_path / "venv").glob("lib/*/site-packages")
    (packages / "course.pth").write_text("\n".join([str(ROOT), *site.getsitepackages()]))
    venv_hooks.install(tmp_path / "venv", packages)
    shutil.copy(NATS, tmp_path)
    environment = {"PATH": os.defpath, "IPYTHONDIR": str(tmp_path / "ipython")}
    with started_kernel(tmp_path, environment, tmp_path / "venv" / "bin" / "python") as kernel:
        assert FIRST in kernel.run('check("04.1", subscriber)').stderr
        assert kernel.run("print([name for name in dir() if 'labsupport' in name])").stdout == "[]\n"


def test_the_users_own_startup_file_still_runs_once(tmp_path):
    (tmp_path / "own.py").write_text("runs = [*globals().get('runs', []), __file__]")
    once = f"{[str(tmp_path / 'own.py')]}\n"
    environment = lab_variables(tmp_path, PYTHONSTARTUP=str(tmp_path / "own.py"))
    kernel_startup.add_to_variables(environment)  # This happens when `lab` is started from JupyterLab's terminal.
    with started_kernel(tmp_path, environment) as kernel:
        assert kernel.run("print(runs)").stdout == once
        assert kernel.run("print(bool(__doc__), '__file__' in dir())").stdout == "False False\n"
    prompt = subprocess.run([sys.executable, "-i"], input="runs", env=environment, capture_output=True, text=True)
    assert prompt.stdout == once


@pytest.mark.parametrize("path", sorted((ROOT / "lessons").glob("tour/*.ipynb")) + LESSONS, ids=lambda path: path.stem)
def test_each_sitting_begins_by_importing_the_calls_that_the_manual_offers(path):
    sittings_here = list(sittings._sittings(sittings.read_lesson(path)))
    assert sittings_here
    for first, *_ in sittings_here:
        assert {"hint", "progress"} <= first.imports(), first.id


def test_progress_in_a_fresh_kernel_gets_advice(kernel):
    assert FIRST in kernel.run("progress()", "an unsaved cell").stderr
    kernel.run("__session__ = 'mine.ipynb'")
    assert "`from labsupport import progress`" in kernel.run("progress()").stderr
    assert kernel.run("progress += 1").stderr == ""
