"""Make the result of `check` or `hint` appear exactly once, wherever the call is.

A notebook displays only the value of a cell's last line. Displaying every result at once would show that one twice, and
also any that the learner prints. So a result records whether it has been rendered. If it has not, it displays itself
when the caller discards it, or at the latest when the cell or the script ends.
"""

from __future__ import annotations

import atexit
import contextlib
import functools
import sys
import weakref
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import ipython_shell, running_cell_id
from labsupport.view.cards import Card
from labsupport.view.player import sources

_pending: list[weakref.ref[ShownOnce]] = []


class ShownOnce(Card):
    """A mixin for a card that the learner must see. List it before the card's class."""

    _is_pending = False

    def _ensure_shown(self) -> None:
        """Arrange for this card to be displayed, unless the caller renders it first."""
        self._is_pending = True
        _pending.append(weakref.ref(self))
        _register(ipython_shell())

    def text(self) -> str:
        self._is_pending = False  # `print`, `repr` and a notebook's display all call this method.
        return super().text()

    def _repr_mimebundle_(self, include: Any = None, exclude: Any = None) -> dict[str, Any]:
        bundle = super()._repr_mimebundle_()
        if running_cell_id():
            bundle["text/html"] += f"<script>{sources('keep_in_view.js')}</script>"
        return bundle

    def _show_if_pending(self) -> None:
        if not self._is_pending:
            return
        if ipython_shell():
            from IPython.display import display

            display(self)
        else:
            # Standard output belongs to the script, which may also have closed standard error.
            with contextlib.suppress(OSError, ValueError):
                print(self.text(), file=sys.stderr)

    def __del__(self) -> None:
        self._show_if_pending()

    def __getstate__(self) -> dict[str, Any]:
        return vars(self) | {"_is_pending": False}  # A copy is not another result.


@functools.cache
def _register(shell: Any) -> None:
    if shell:
        hooks.add(shell, hooks.AfterCell.UNSHOWN_RESULTS, _show_pending)
    else:
        atexit.register(_show_pending)


def _show_pending(result: object = None) -> None:
    while _pending:
        if (card := _pending.pop(0)()) is not None:
            card._show_if_pending()
