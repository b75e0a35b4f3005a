"""One module owns the kernel's hooks, which run in its order and cannot break each other or the cell."""

import pathlib
import random
import re
import types

import pytest
from IPython.core.events import EventManager, available_events

import labsupport
from labsupport.kernel import hooks
from tests.support.kernels import lab_variables, started_kernel

PACKAGE = pathlib.Path(labsupport.__file__).parent


@pytest.fixture
def shell():
    return types.SimpleNamespace(events=EventManager(None, available_events))


@pytest.mark.parametrize(
    ("pattern", "owner"),
    [
        (rf"[\"']({'|'.join(available_events)})[\"']", "kernel/hooks.py"),
        (r"set_custom_exc|custom_exceptions|CustomTB|showtraceback *=", "kernel/tracebacks.py"),
    ],
    ids=["events", "exceptions"],
)
def test_only_the_owner_hooks_into_ipython(pattern, owner):
    users = [path for path in PACKAGE.rglob("*.py") if re.search(pattern, path.read_text("utf-8"))]
    assert [path.relative_to(PACKAGE).as_posix() for path in users] == [owner]


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("slots", hooks.EVENT_OF)
def test_each_hook_runs_once_in_the_listed_order_whichever_others_fail(shell, slots, seed, capsys):
    generator = random.Random(seed)
    failures = {slot: generator.choice([None, ValueError, KeyboardInterrupt, SystemExit]) for slot in slots}
    calls = []

    def hook_for(slot):
        def hook(argument):
            calls.append((slot, argument))
            if failures[slot]:
                raise failures[slot]

        return hook

    additions = [(slot, hook_for(slot)) for slot in slots] * 2
    generator.shuffle(additions)
    for slot, hook in additions:
        hooks.add(shell, slot, hook)
    shell.events.trigger(hooks.EVENT_OF[slots], "the cell")
    assert calls == [(slot, "the cell") for slot in slots]
    reported = capsys.readouterr().err
    assert [slot for slot in slots if slot.value in reported] == [slot for slot in slots if failures[slot]]


def test_a_hook_can_remove_itself_without_skipping_the_next(shell):
    calls = []

    def once(result):
        calls.append("once")
        hooks.remove(shell, hooks.AfterCell.FAILING_RUN, once)

    hooks.add(shell, hooks.AfterCell.FAILING_RUN, once)
    hooks.add(shell, hooks.AfterCell.FAILING_RUN, calls.append)
    for result in ("first", "second"):
        shell.events.trigger("post_run_cell", result)
    assert calls == ["once", "first", "second"]


def test_a_failing_hook_leaves_a_cell_its_result_and_its_error(tmp_path):
    add_failing_hooks = """
import sys
from labsupport.kernel import hooks
for slots in hooks.EVENT_OF:
    hooks.add(get_ipython(), next(iter(slots)), lambda *_: 1 / 0)
"""
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:
        kernel.run(add_failing_hooks)
        assert kernel.run("{}['mine']").error == "KeyError"
        output = kernel.run("print(repr(sys.last_value))")
    assert (output.stdout, output.error) == ("KeyError('mine')\n", "")
    assert "The course could not prepare the stop button" in output.stderr
