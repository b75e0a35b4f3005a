"""Fold the frames of libraries out of a traceback, so that the reader's own lines and the exception fit on a screen.

Only the display changes. The exception keeps its type, its message and its whole traceback for ``%tb`` and ``%debug``.
No other module takes over a kernel's exceptions.
"""

from __future__ import annotations

import contextlib
import functools
import linecache
import os
import site
import sys
import sysconfig
import traceback
from collections.abc import Callable, Iterator
from types import FrameType, TracebackType
from typing import Any

NOTICE = "[Frames inside libraries are hidden. Run %tb to see them.]"
RENDERER = "_render_traceback_"  # If an error has this method, IPython shows its result in place of the traceback.


def install(shell: Any) -> None:
    """Make an IPython shell fold every traceback that passes through both the reader's code and a library."""
    plain_show = shell.showtraceback
    plain_tb = shell.find_line_magic("tb")

    @functools.wraps(plain_show)
    def show(exc_tuple: Any = None, *arguments: Any, **options: Any) -> None:
        error: Any = (exc_tuple or sys.exc_info())[1]  # Under %tb, there is none.
        with contextlib.ExitStack() as undo:
            # The error must be shown even if it cannot be folded, or if the stop button is pressed again meanwhile.
            with contextlib.suppress(Exception, KeyboardInterrupt):
                has_run = error is not None and _own_frames(error.__traceback__)
                if has_run and (hasattr(error, RENDERER) or _passes_through_library(error)):
                    lines = _folded(shell.InteractiveTB, error)
                    undo.enter_context(_rendered_by(error, lambda: lines))
            plain_show(exc_tuple, *arguments, **options)

    @functools.wraps(plain_tb)
    def tb(line: str) -> None:
        error = getattr(sys, "last_value", None)
        if error is None or not hasattr(error, RENDERER):
            plain_tb(line)
            return
        # An error that renders itself, as the course's do, would show only its message.
        render = shell.InteractiveTB.structured_traceback
        with _rendered_by(error, lambda: render(type(error), error, sys.last_traceback)):
            plain_tb(line)

    shell.showtraceback = show  # Widgets' callbacks and %run call this too, and bypass a custom exception handler.
    shell.register_magic_function(tb)
    _point_at_failing_lines()


def _point_at_failing_lines() -> None:
    """Keep IPython from taking a cell, which has no file, for a source file that is too long to analyze.

    For such a file, IPython 9.13 to 9.19 mark the last line that ran, as in a ``finally`` block, and fold no recursion.
    """
    ultratb: Any = sys.modules.get("IPython.core.ultratb")
    count_lines = getattr(ultratb, "get_line_number_of_frame", None)
    if count_lines is None or count_lines.__module__ == __name__:
        return

    def count_lines_or_one(frame: FrameType) -> int:
        try:
            return count_lines(frame)
        except OSError:
            # After 0, IPython searches for the source itself, which fails for some valid cells.
            return 1 if linecache.getlines(frame.f_code.co_filename) else 0

    ultratb.get_line_number_of_frame = count_lines_or_one


def chain(error: BaseException) -> Iterator[BaseException]:
    """Yield an error, and then the earlier errors and the members of groups that its traceback shows."""
    seen: set[int] = set()
    waiting: list[BaseException | None] = [error]
    while waiting:
        current = waiting.pop(0)
        if not isinstance(current, BaseException) or id(current) in seen:
            continue
        seen.add(id(current))
        yield current
        waiting.append(_earlier(current))
        if isinstance(members := getattr(current, "exceptions", None), (tuple, list)):
            waiting += members


def _earlier(error: BaseException) -> BaseException | None:
    """Return the error that a traceback shows directly above this one."""
    return error.__cause__ if error.__suppress_context__ else error.__context__


def _passes_through_library(error: BaseException) -> bool:
    """Return whether a library has a frame in the traceback, apart from the first, which called the reader's code."""
    frames = [frame for each in chain(error) for frame, _ in traceback.walk_tb(each.__traceback__)]
    return any(map(_is_in_library, frames[1:]))


@contextlib.contextmanager
def _rendered_by(error: BaseException, render: Callable[[], list[str]]) -> Iterator[None]:
    """Make IPython show the result of `render` for an error, unless that error object has a renderer of its own."""
    is_ours = vars(error).setdefault(RENDERER, render) is render
    try:
        yield
    finally:
        if is_ours:
            del vars(error)[RENDERER]


def _folded(formatter: Any, error: BaseException) -> list[str]:
    """Return the traceback as IPython's `formatter` renders it, but with only the reader's frames."""
    errors = list(chain(error))
    # The formatter follows the errors' own attributes, so they are changed while it runs.
    with contextlib.ExitStack() as undo:
        # The debugger opens the traceback that the formatter has last seen.
        undo.callback(setattr, formatter, "tb", error.__traceback__)
        for each in list(filter(_replaces_internal_error, errors)):
            undo.callback(setattr, each, "__suppress_context__", each.__suppress_context__)
            undo.callback(setattr, each, "__cause__", each.__cause__)
            each.__cause__ = None  # This has the effect of `raise ... from None`.
        for each in errors:
            undo.callback(each.with_traceback, each.__traceback__)
            each.with_traceback(_own_frames(each.__traceback__))
        lines = formatter.structured_traceback(type(error), error, error.__traceback__, tb_offset=0)
    if own_rendering := getattr(error, RENDERER, None):
        return [*lines[:-1], *own_rendering()]  # The last item is the message.
    return [NOTICE, *lines]


def _replaces_internal_error(error: BaseException) -> bool:
    """Return whether a library has raised `error` in place of errors that never reached the reader's code."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    earlier = _earlier(error)
    # A process pool attaches the worker's traceback as the text of an error that was never raised.
    if earlier is None or earlier.__traceback__ is None or not frames or not _is_in_library(frames[-1]):
        return False
    return not any(_own_frames(each.__traceback__) for each in chain(earlier))


def _own_frames(trace: TracebackType | None) -> TracebackType | None:
    """Return a copy of a traceback without the frames of libraries."""
    entries = []
    while trace is not None:
        entries.append(trace)
        trace = trace.tb_next
    copy = None
    for entry in reversed(entries):
        if not _is_in_library(entry.tb_frame):
            copy = TracebackType(copy, entry.tb_frame, entry.tb_lasti, entry.tb_lineno)
    return copy


def _is_in_library(frame: FrameType) -> bool:
    """Return whether a frame belongs to Python, an installed package or the course, and not to the reader's code."""
    module = str(frame.f_globals.get("__name__"))
    if module == "__main__":
        return False
    if module.partition(".")[0] == "labsupport":
        return True
    folders = (sysconfig.get_path("stdlib"), *site.getsitepackages(), site.getusersitepackages())
    file = getattr(sys.modules.get(module), "__file__", None) or frame.f_code.co_filename
    return file.startswith(tuple(folder + os.sep for folder in folders))
