"""Print advice below the traceback of a failed cell. The exception itself is left as it is.

There is advice for three errors:

- A `NameError` in a kernel that has not run the sitting's setup cell.
- A call of `asyncio.run`, which fails because the kernel already runs an event loop.
- A connection error or a timeout while one of the notebook's servers is down, or after `clean_up()` has stopped them.

The course's own errors contain their advice.

Every kernel of the course imports this module when it starts, so the analyses are imported only after an error.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import sys
import traceback
from types import FrameType
from typing import Any

from labsupport.kernel import hooks, tracebacks
from labsupport.processes.notebook_kernel import cells_run, running_cell_id

NESTED_LOOP_MESSAGES = (
    "cannot be called from a running event loop",
    "This event loop is already running",
    "Cannot run the event loop while another loop is running",
)


def install(shell: Any) -> None:
    """Make an IPython kernel print advice after each failed cell for which there is some."""

    def advise(result: Any) -> None:
        error = getattr(result, "error_in_exec", None)
        if error is not None and (text := advice(error, result.info.raw_cell, shell.user_global_ns)):
            print(text, file=sys.stderr, flush=True)

    hooks.add(shell, hooks.AfterCell.ERROR_ADVICE, advise)
    tracebacks.install(shell)  # The frames of a library would push the advice off the screen.


def advice(error: BaseException, source: str, namespace: dict[str, Any]) -> str:
    """Return the advice for an error that the cell `source` raised, or "" for an ordinary error."""
    stack = list(traceback.walk_tb(error.__traceback__))
    in_notebook = [(frame, line) for frame, line in stack if frame.f_globals is namespace]
    if not in_notebook:
        return ""
    if type(error) is NameError and error.name and in_notebook[-1] == stack[-1]:
        return _for_missing_name(error.name, source, namespace)
    if type(error) is RuntimeError and any(message in str(error) for message in NESTED_LOOP_MESSAGES):
        return _for_nested_loop(*in_notebook[-1])
    return _for_outage(error, namespace) or _for_clean_up(error, source, namespace)


def _for_outage(error: BaseException, namespace: dict[str, Any]) -> str:
    services = sys.modules.get("labsupport.services.lifecycle.base")
    if services is None:  # This kernel has started neither a service nor a process.
        return ""
    from labsupport.notebook import outages

    return outages.advice(error, services.running_services(), namespace)


def _for_clean_up(error: BaseException, source: str, namespace: dict[str, Any]) -> str:
    """Return a note between `clean_up()` and the next run of the sitting's first cell, and "" at other times."""
    cleanup = sys.modules.get("labsupport.workbench.cleanup")
    if cleanup is None or not cleanup.done:
        return ""
    from labsupport.notebook import outages, sittings

    if not outages.is_about_server(error, [service for each in cleanup.done for service in each.services]):
        return ""
    note = "Note: `clean_up()` has stopped this notebook's servers and processes.\nIf this cell needs them,"
    choices = sittings.cells_above(source, running_cell_id(), namespace)
    if not choices:  # This notebook is no lesson, so anything that it has started ends the note.
        return "" if cleanup.has_work() else f"{note} run the cells that start them and connect to them again."
    # This includes the cell that called `clean_up()`, because a reader may put the call at the top of the setup.
    since = {text.strip() for text in cells_run()[cleanup.done[-1].cells_run - 1 :]}
    if any(not cells or cells[0].source.strip() in since for cells in choices):
        return ""
    is_below = any("clean_up()" in cell.source for cells in choices for cell in cells)
    starts = list(dict.fromkeys(cells[0].describe() for cells in choices))
    return f"{note} {_run_from(starts, ', except for `clean_up()`' if is_below else '')}"


def _run_from(cells: list[str], exception: str = "") -> str:
    """Tell the reader to run the notebook from a cell, or from the nearest of several, down to the failed one."""
    if len(cells) == 1:
        return f"go to {cells[0]},\nand run the cells from there down to this one{exception}."
    choices = "".join(f"\n  - {cell}" for cell in cells)
    return f"run the cells from the nearest of these above, down to this one{exception}:{choices}"


def _for_missing_name(name: str, source: str, namespace: dict[str, Any]) -> str:
    from labsupport import statements
    from labsupport.notebook import sittings

    cells = [cell.describe() for cell in sittings.cells_to_run(name, source, running_cell_id(), namespace)]
    cause = f"Likely cause: this kernel is new or was restarted, and has not run the cell that defines `{name}`."
    if cells:
        return f"{cause}\nWhat to do: {_run_from(cells)}"
    is_called = any(call.function == name for each in statements.statements(source) for call in each.course_calls)
    if is_called or (name == "progress" and "progress()" in source):
        return (
            f"Likely cause: this kernel has not imported `{name}`.\n"
            f"What to do: run `from labsupport import {name}`. After a kernel restart in a lesson, also run the cells\n"
            "from the first code cell of your sitting down to this one."
        )
    return ""


def _for_nested_loop(frame: FrameType, line: int) -> str:
    """Return advice if the notebook's own line tried to run an event loop, and "" if a library did."""
    try:
        tree = ast.parse("".join(linecache.getlines(frame.f_code.co_filename)))
    except (SyntaxError, ValueError):
        tree = ast.Module([], [])
    for call in ast.walk(tree):
        if not isinstance(call, ast.Call) or not call.args or not call.lineno <= line <= (call.end_lineno or 0):
            continue
        function = ast.unparse(call.func)
        if function.rpartition(".")[2] not in ("run", "run_until_complete"):
            continue
        remedy = f"replace `{ast.unparse(call)}` with `await {ast.unparse(call.args[0])}`."
        if _is_plain_function(frame):
            remedy += f"\nThen define `{frame.f_code.co_name}` with `async def`, and call it with `await` too."
        return (
            f"Likely cause: `{function}` starts an event loop, as a script must, but a notebook already runs one.\n"
            f"What to do: {remedy}"
        )
    return ""


def _is_plain_function(frame: FrameType) -> bool:
    return frame.f_code.co_name.isidentifier() and not frame.f_code.co_flags & inspect.CO_COROUTINE
