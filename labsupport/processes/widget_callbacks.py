"""Show what a widget's callback prints, displays or raises below the cell that made the widget.

JupyterLab would put it into its log console, which a beginner never opens. So a cell that makes input widgets gets an
`Output` widget, which captures the kernel's replies to each of their messages. It is displayed only while it has
content, because a saved notebook may show an error in place of a widget.
"""

from __future__ import annotations

import sys
import threading
import weakref
from collections.abc import Callable
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell, running_cell_id

WIDGET_MIME = "application/vnd.jupyter.widget-view+json"
EXPORTED_CLASS = "lab-exported"  # In an HTML export, view/exported.js draws the widgets that have this CSS class.
MAX_KEPT = 3

# These functions are called after each callback, while its output is still being captured.
end_observers: list[Callable[[], None]] = []
_current = threading.local()  # During a callback, its attribute `output` is the capturing widget, or None.


def is_running() -> bool:
    """Return whether the caller runs on behalf of a widget's callback, instead of a cell."""
    return hasattr(_current, "output")


def install(shell: Any) -> None:
    """Capture the callbacks' output in an IPython kernel."""
    capture = _Capture()
    hooks.add(shell, hooks.AfterCell.CALLBACK_OUTPUT, capture.add_output)
    hooks.add(shell, hooks.BeforeRequest.CALLBACK_OUTPUT, capture.begin)
    hooks.add(shell, hooks.AfterRequest.CALLBACK_OUTPUT, capture.end)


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
        content = _request()["content"]
        widget = _widgets().get(content["comm_id"])
        output = _current.output = None if widget is None else self._outputs.get(widget)
        if output is not None:
            # A click starts afresh. A turn keeps the cards of processes, which may be reading the knob.
            is_click = content["data"].get("method") == "custom"
            output.outputs = () if is_click else tuple(each for each in output.outputs if _is_widget(each))[-MAX_KEPT:]
            output.msg_id = _request()["header"]["msg_id"]

    def end(self) -> None:
        if is_running():
            for observe in end_observers:
                observe()
        if (output := vars(_current).pop("output", None)) is not None:
            sys.stdout.flush()
            sys.stderr.flush()
            output.msg_id = ""
