"""Run the cells that an exercise needs, and serialize the objects that those cells define.

`define` is a driver for `labsupport.observe.child`, so all of this runs in the sandbox. The cells run in an IPython
shell in the same process instead of in a Jupyter kernel. Starting and stopping a kernel would take longer than the rest
of grading an exercise, mostly because of fixed waits in jupyter_client, whereas forking a loaded shell is fast.

Top-level ``await`` and magics work as in a notebook. Features that need a browser, such as widgets and the debugger, do
not work, and no exercise uses them.
"""

from __future__ import annotations

import base64
import gc
import sys
from collections.abc import Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.shell import Shell
from labsupport.observe.child import learner_frames
from labsupport.observe.child.reports import Failed, Frame


def define(_: Any, tell: Any, asked: Sequence[Sequence[Any]]) -> list[dict[str, str]]:
    """Run the notebook cells of the exercises in `asked`, and serialize the objects that each check needs.

    Args:
        tell: The channel for reporting each exception that a cell raises. Objects that the cell defined before the
            exception still count.
        asked: For each exercise, its cells as pairs of a name and a source, and the names of the objects to serialize.

    Returns:
        One dictionary per exercise. It has the Base64-encoded objects under "data", or the reason why they are
            unavailable under "lacking". If an exception is that reason, its class is under "raised".
    """
    sys.modules["__main__"] = Shell.instance().user_module
    found = []
    for cells, takes in asked:
        for name, source in cells:
            if error := Shell.instance().run(name, source):
                tell.send(_failure(error))
        found.append(_packed(takes))
    return found


def _failure(error: BaseException) -> Failed:
    frames = learner_frames(error)
    if isinstance(error, SyntaxError) and error.text:
        frames.append(Frame(error.filename or "", error.lineno or 0, "the text", error.text.strip()))
    return Failed(type(error).__name__, str(error), frames)


def _packed(takes: Sequence[str]) -> dict[str, str]:
    names = Shell.instance().user_ns
    lacking = [
        f"{name} is {f'of type {type(names[name]).__name__}' if name in names else 'not defined'}"
        for name in takes
        if not callable(names.get(name))
    ]
    if lacking:
        return {"lacking": f"{'; '.join(lacking)}, but the check needs the function or class itself"}
    try:
        return {"data": base64.b64encode(Answer.of(takes, [names[name] for name in takes]).data).decode()}
    except Exception as error:  # Pickling can run the learner's code, which may raise anything.
        return {"lacking": str(error).partition("\n")[0], "raised": type(error).__name__}


def warm() -> None:
    """Run a trivial cell, so that forked processes inherit the state that IPython initializes on first use.

    This must not open a file or an event loop, because a forked process closes the descriptors that it was not given.
    """
    define(None, None, [[[["warm", "def warm(): pass"]], ["warm"]]])
    gc.freeze()  # `reset` collects garbage, and would scan every imported module.
    Shell.instance().reset(new_session=False)
