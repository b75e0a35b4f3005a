"""A function has the same effects in a script, with `spawn`, and in a process of a sweep."""

import functools
import gc
import logging
import os
import pathlib
import random
import subprocess
import sys
import threading
import types

import pytest

from labsupport import load_thrift, spawn
from labsupport.workbench.call import Call
from labsupport.workbench.launching import AlternatingForkServers
from tests.support.waiting import LIMIT_S, until
from tests.workbench import ordinary_programs

SCRIPT = pathlib.Path(ordinary_programs.__file__)


@pytest.fixture(scope="module")
def run_forked():
    def run(function):
        call = Call(function, (), {})
        call.answer.launch = launch
        with call.start({}).child as child:
            assert child.wait(LIMIT_S)
            return child.exit_status, child.printed

    servers = AlternatingForkServers()
    with servers.launcher() as launch:
        yield run
    servers.clear()


def run_spawned(function):
    process = spawn(function)
    return process.wait(LIMIT_S), process.output


def run_script(name):
    variables = {key: value for key, value in os.environ.items() if key != "PYTHONHASHSEED"}
    command = [sys.executable, "-u", SCRIPT, name]
    done = subprocess.run(
        command, env=variables, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=LIMIT_S
    )
    return done.returncode, done.stdout


def run_from_notebook(run, name):
    notebook = types.ModuleType("__main__")
    notebook.__file__ = str(SCRIPT)
    audit = logging.getLogger("shop.audit")
    level = logging.root.level
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "__main__", notebook)
        for owner, attribute in [(sys, "argv"), (logging.root, "handlers"), (audit, "handlers"), (audit, "filters")]:
            patch.setattr(owner, attribute, [])
        exec(compile(SCRIPT.read_text(), SCRIPT, "exec"), vars(notebook))
        notebook.set_up()
        try:
            return run(notebook.PROGRAMS[name])
        finally:
            logging.root.setLevel(level)
            audit.handlers[0].close()
            audit.handlers[1].setStream(None).close()


@pytest.mark.parametrize("name", ordinary_programs.PROGRAMS)
def test_the_status_the_output_and_the_files_are_those_of_a_script(name, run_forked, tmp_path_factory, monkeypatch):
    def effects(run, *arguments):
        monkeypatch.chdir(tmp_path_factory.mktemp(name))
        return *run(*arguments), {path.name: path.read_bytes() for path in pathlib.Path().iterdir()}

    expected = effects(run_script, name)
    assert "Traceback" not in expected[1]
    assert effects(run_from_notebook, run_spawned, name) == expected
    assert effects(run_from_notebook, run_forked, name) == expected


def test_a_restart_has_another_hash_seed_and_other_random_numbers(run_forked, monkeypatch):
    def draw():
        print("order-1".__hash__(), random.random())

    monkeypatch.setenv("PYTHONHASHSEED", "0")  # A kernel of `lab` has this setting.
    outputs = [run(draw)[1] for run in (run_spawned, run_spawned, run_forked, run_forked)]
    assert len(set("".join(outputs).split())) == 8


def test_an_exception_counts_although_a_thread_keeps_the_process_running():
    def worker():
        threading.Thread(target=threading.Event().wait).start()
        raise KeyError("total")

    process = spawn(worker)
    until(lambda: "KeyError" in process._life.error)
    assert process.running


def test_unused_definitions_that_cannot_be_copied_or_are_large_do_not_matter(monkeypatch):
    monkeypatch.delattr(gc, "get_referents")  # A search of the notebook's data for the cause can take seconds.
    notebook = {"__name__": "__main__", "numbers": (number for number in ()), "blob": bytes(50_000_000)}
    exec("def first(): return numbers\ndef second(): return blob\ndef worker(): return 5", notebook)
    process = spawn(notebook["worker"])
    assert (process.wait(), process.output) == (0, "5\n")
    assert len(process._call.answer.data) < len(notebook["blob"])


def test_a_file_that_only_an_unused_function_mentions_is_not_read():
    with SCRIPT.open() as file:
        notebook = {"__name__": "__main__", "file": file}
        exec("def unused(): return file\ndef worker(): pass", notebook)
        assert SCRIPT.read_bytes() not in Call(notebook["worker"], (), {}).answer.data


def test_the_logging_that_a_process_sets_up_replaces_the_notebooks(monkeypatch):
    def worker():
        logging.basicConfig(level=logging.INFO, format="own %(message)s")
        logging.getLogger("depot").addHandler(logging.StreamHandler())  # A module does this again when it is imported.
        logging.getLogger("depot").info("ready")

    for logger in (logging.root, logging.getLogger("depot")):
        monkeypatch.setattr(logger, "handlers", [logging.StreamHandler()])
    assert run_spawned(worker) == (0, "ready\nown ready\n")


def test_a_handler_that_cannot_be_loaded_prints_its_records(monkeypatch):
    class Refused(Exception):
        def __init__(self, order, reason):
            super().__init__(f"{order}: {reason}")

    handler = logging.Handler()
    handler.last_error = Refused(1, "sold out")
    monkeypatch.setattr(logging.getLogger("depot"), "handlers", [handler])
    monkeypatch.setattr(logging.getLogger("depot"), "level", logging.INFO)
    assert run_spawned(lambda: logging.getLogger("depot").info("ready")) == (0, "ready\n")


@pytest.mark.parametrize(
    ("function", "arguments", "expected"),
    [
        (lambda name: name, [], "ann"),
        (lambda *, name="nobody": name, [], "ann"),
        (lambda name: name, ["bob"], "bob"),
        (functools.partial(lambda name: name, name="bob"), [], "bob"),
        (lambda **options: options, [], {}),
    ],
)
def test_the_name_reaches_a_parameter_that_has_no_other_argument(function, arguments, expected):
    process = spawn(function, *arguments, name="ann")
    assert (process.wait(), process.name, process.output) == (0, "ann", f"{expected!r}\n")


def test_generated_thrift_code_runs_beside_a_version_that_the_process_loads(tmp_path):
    def shop(item):
        api.Shop.Processor(None)
        print(item == api.Item("book"), load_thrift(path).Item("pen"))

    path = tmp_path / "shop.thrift"
    path.write_text("struct Item { 1: string sku } service Shop { Item find(1: string sku) }")
    api = load_thrift(path)
    path.write_text("struct Item { 1: string title }")
    process = spawn(shop, api.Item("book"))
    assert (process.wait(), process.output) == (0, "True Item(title='pen')\n")
