"""Show what a widget's callback prints, displays or raises below the cell that made the widget.

JupyterLab would put it into its log console, which a beginner never opens. So a cell that makes input widgets gets an
`Output` widget, which captures the kernel's replies to each of their messages. It is displayed only while it has
content, because a saved notebook may show an error in place of a widget.

ipykernel attributes the output of a background thread to the latest request, which may be a widget's message. This
module keeps that output with the latest cell.
"""

from __future__ import annotations

import contextlib
import contextvars
import sys
import threading
import traceback
import weakref
from collections.abc import Callable, Iterator
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell, running_cell_id

WIDGET_MIME = "application/vnd.jupyter.widget-view+json"
EXPORTED_CLASS = "lab-exported"  # In an HTML export, view/exported.js draws the widgets that have this CSS class.
MAX_KEPT = 3
THREAD_NOTE = (
    "Note: this callback ran in another thread, while a cell was running. That may be the cause,\n"
    "if it shares a connection or a lock with your cells.\n"
    "What to do: try again when no cell is running, or let the callback open its own connection."
)

# These functions are called after each callback, while its output is still being captured.
end_observers: list[Callable[[], None]] = []
# During a callback, its attribute `output` is the capturing widget, or None. It also has `earlier_traceback` if the
# callback runs in another thread during a cell.
_current = threading.local()


def is_running() -> bool:
    """Return whether the caller runs on behalf of a widget's callback, instead of a cell."""
    return hasattr(_current, "output")


@contextlib.contextmanager
def imitated() -> Iterator[None]:
    """Let the code in the block count as a widget's callback, although a program has turned the knob."""
    _current.output = None
    try:
        yield
    finally:
        del _current.output


def install(shell: Any) -> None:
    """Capture the callbacks' output in an IPython kernel."""
    capture = _Capture()
    hooks.add(shell, hooks.AfterCell.CALLBACK_OUTPUT, capture.add_output)
    hooks.add(shell, hooks.BeforeRequest.CALLBACK_OUTPUT, capture.begin)
    hooks.add(shell, hooks.AfterRequest.CALLBACK_OUTPUT, capture.end)
    if ipykernel := sys.modules.get("ipykernel"):
        latest = _LatestCell(shell, has_parent_per_thread=ipykernel.version_info >= (7,))
        hooks.add(shell, hooks.BeforeRequest.CALLBACK_OUTPUT, latest.keep)
        hooks.add(shell, hooks.AfterRequest.CALLBACK_OUTPUT, latest.keep)  # `with output:` sets the parent again.


def _request() -> dict[str, Any]:
    kernel: Any = getattr(ipython_shell(), "kernel", None)
    return (kernel.get_parent() or {}) if hasattr(kernel, "get_parent") else {}


def _widgets() -> dict[str, Any]:
    module = sys.modules.get("ipywidgets.widgets.widget")
    if module is None:
        return {}
    # A hosted notebook may have ipywidgets 7, which keeps the open widgets in their class.
    return module._instances if hasattr(module, "_instances") else module.Widget.widgets


def _is_widget(output: dict[str, Any]) -> bool:
    return WIDGET_MIME in output.get("data", {})


def _has_failed_since(earlier: object) -> bool:
    """Return whether the latest traceback that IPython has shown is new, and was raised in this thread."""
    latest = getattr(sys, "last_traceback", None)
    if latest is None or latest is earlier:
        return False
    own_frames = {frame for frame, _ in traceback.walk_stack(sys._getframe())}
    return any(frame in own_frames for frame, _ in traceback.walk_stack(latest.tb_frame))


class _LatestCell:
    """The request of the latest cell, which is the parent of whatever a background thread prints."""

    def __init__(self, shell: Any, has_parent_per_thread: bool) -> None:
        self._shell = shell
        self._has_parent_per_thread = has_parent_per_thread
        self._request = _request()

    def keep(self) -> None:
        """Remember the current request if it is a cell, and otherwise give the threads back to the latest cell."""
        request = _request()
        is_main = threading.current_thread() is threading.main_thread()
        if is_main and request.get("header", {}).get("msg_type") == "execute_request":
            if not request["content"].get("silent"):
                self._request = request
        elif self._has_parent_per_thread:
            self._restore()
        elif request:  # The callback prints through the same parent, so this must wait until it has returned.
            self._shell.kernel.io_loop.add_callback(self._restore)

    def _restore(self) -> None:
        # The empty context leaves the callback's own parent as it is.
        contextvars.Context().run(self._shell.set_parent, self._request)


class _Capture:
    def __init__(self) -> None:
        self._outputs: weakref.WeakKeyDictionary[Any, Any] = weakref.WeakKeyDictionary()

    def add_output(self, cell_result: object = None) -> None:
        inputs = [each for each in _widgets().copy().values() if each.has_trait("disabled")]
        new = [each for each in inputs if each not in self._outputs]
        if new and running_cell_id():
            from IPython.display import display
            from ipywidgets import Output

            output = Output().add_class(EXPORTED_CLASS)
            self._outputs.update(dict.fromkeys(new, output))
            handle = display(HIDDEN, raw=True, display_id=True)

            def show_unless_empty(change: Any) -> None:
                if bool(change.new) != bool(change.old):
                    handle.update({WIDGET_MIME: output.get_view_spec()} if change.new else HIDDEN, raw=True)

            output.observe(show_unless_empty, "outputs")

    def begin(self) -> None:
        vars(_current).clear()  # A callback that was interrupted has not reached `end`.
        if _request().get("header", {}).get("msg_type") != "comm_msg":
            return
        if threading.current_thread() is not threading.main_thread() and hooks.is_in_cell(ipython_shell()):
            _current.earlier_traceback = getattr(sys, "last_traceback", None)
        content = _request()["content"]
        widget = _widgets().get(content["comm_id"])
        output = _current.output = None if widget is None else self._outputs.get(widget)
        if output is not None:
            # A click starts afresh. A turn keeps the cards of processes, which may be reading the knob.
            is_click = content["data"].get("method") == "custom"
            output.outputs = () if is_click else tuple(each for each in output.outputs if _is_widget(each))[-MAX_KEPT:]
            output.msg_id = _request()["header"]["msg_id"]

    def end(self) -> None:
        if hasattr(_current, "earlier_traceback") and _has_failed_since(vars(_current).pop("earlier_traceback")):
            print(THREAD_NOTE, file=sys.stderr, flush=True)
        if is_running():
            for observe in end_observers:
                observe()
        if (output := vars(_current).pop("output", None)) is not None:
            sys.stdout.flush()
            sys.stderr.flush()
            output.msg_id = ""
