"""Provide `Live`, the base class for interactive views, and its subclass `Choices`, a multiple-choice question.

The kernel renders a view as HTML, and the browser reports clicks back to it, so one widget class serves all views. The
last rendering stays readable in a saved notebook after the kernel has stopped, and `view/exported.js` shows it in an
export of that notebook.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from html import escape
from pathlib import Path
from typing import Any

from labsupport.errors import LabError
from labsupport.view.cards import Card
from labsupport.view.panels.subshell import follow_layouts, keep_responsive
from labsupport.view.player import sources
from labsupport.view.widget_scripts import exportable

# live.js names the cell in the span, if the front end lets it read the notebook.
ENDED = (
    '<p class="lab-ended"><b>This view is no longer live.</b> Its kernel has stopped, and this is its last state. '
    "To use it again, run the cells from <span>the first code cell of this sitting</span> down to this one.</p>"
)


class Live(Card):
    """A notebook view that responds to clicks. A subclass implements `controls` and `act`, in addition to the methods
    that every `Card` needs.
    """

    _widget: Any = None
    _is_threadsafe = False  # Whether `act` may run while a cell does.

    def controls(self) -> str:
        """Return the interactive view as HTML. Each button or input has a ``data-do`` attribute, which names the action
        that a click passes to `act`.
        """
        raise NotImplementedError

    def act(self, what: str, value: Any) -> None:
        """Handle a click. `what` is the control's ``data-do`` attribute, and `value` is its input value, if any."""
        raise NotImplementedError

    def page(self) -> str:
        # Omit the `role="status"` wrapper of `Card.page`, because it would make screen readers announce the whole view.
        return self.html()

    def show(self) -> None:
        """Refresh the displayed widget with the current state."""
        if self._widget is not None:
            self._widget.page = ENDED + self.controls()

    def _clicked(self, what: str, value: Any) -> None:
        self._widget.send("heard")
        if not what:  # The reader is about to use a knob beside the view, which the running cell may have put there.
            follow_layouts()
            return
        try:
            self.act(what, value)
        except LabError as error:  # An exception in a click handler would be invisible, so show it in the view.
            self._widget.page = f'{ENDED}{self.controls()}<p role="alert">{escape(str(error))}</p>'
        else:
            self.show()

    @property
    def widget(self) -> Any:
        """The view as a widget, which can sit in a layout of ipywidgets such as `VBox`."""
        if self._widget is None:
            self._widget = _kind()()
            self._widget.on_msg(lambda _, told, __: self._clicked(told["do"], told.get("value")))
            if self._is_threadsafe:
                keep_responsive(self._widget)
        self.show()
        return exportable(self._widget)

    def _repr_mimebundle_(self, include: Any = None, exclude: Any = None) -> Any:
        """Return the widget, with static HTML and text for front ends that do not support widgets.

        In Colab, return a pair of that and the metadata without which Colab does not draw the widget.
        """
        widget, metadata = self.widget._repr_mimebundle_()
        data = widget | super()._repr_mimebundle_()
        return (data, metadata) if metadata else data


class Choices(Live):
    """A multiple-choice question that highlights the learner's selection.

    Args:
        question: The text of the question.
        options: The possible answers.
        chosen: A callback that receives the selected option.
        guess: The option that is selected initially, or "".
    """

    def __init__(self, question: str, options: Sequence[str], chosen: Callable[[str], None], guess: str = "") -> None:
        self.question, self.options, self.guess, self._chosen = question, tuple(options), guess, chosen

    def act(self, what: str, value: Any) -> None:
        self.guess = self.options[int(value)]
        self._chosen(self.guess)

    def controls(self) -> str:
        name = f"lab-{id(self)}"
        options = "".join(
            f'<label><input type="radio" name="{name}" value="{number}" data-do="choose"'
            f"{' checked' if option == self.guess else ''}> {escape(option)}</label>"
            for number, option in enumerate(self.options)
        )
        return f"<fieldset><legend>What do you expect? {escape(self.question)}</legend>{options}</fieldset>"

    def html(self) -> str:
        items = "".join(f"<li>{escape(option)}</li>" for option in self.options)
        return f"<p><b>What do you expect?</b> {escape(self.question)}</p><ul>{items}</ul>"

    def text(self) -> str:
        lines = (f"  ({'x' if option == self.guess else ' '}) {option}" for option in self.options)
        return "\n".join([f"What do you expect? {self.question}", *lines])


def button(words: str, what: str, possible: bool = True) -> str:
    """Return an HTML button with the label `words`. A click on it passes the action `what` to `Live.act`. The button is
    disabled if `possible` is False.
    """
    return f'<button data-do="{escape(what)}"{"" if possible else " disabled"}>{escape(words)}</button>'


@functools.cache
def _kind() -> type:
    """Return the widget class. It is created on first use, because only notebooks need the widget libraries."""
    import anywidget
    import traitlets

    class Page(anywidget.AnyWidget):
        _esm = Path(__file__).with_suffix(".js").read_text("utf-8")
        _css = sources("panels/live.css", "player/controls.css")
        page = traitlets.Unicode().tag(sync=True)

    return Page
