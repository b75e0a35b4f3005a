"""Provide interactive views of a simulation that show its trace and the nodes' variables.

`HandView` has a button for each possible next event. `Sliders` reruns a simulation whenever a parameter changes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sized
from html import escape
from pathlib import Path
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.spacetime import drawn
from labsupport.sim.autoplay import next_choice
from labsupport.sim.by_hand import ByHand, Choice
from labsupport.view.cards import CSS, Card
from labsupport.view.diagrams.log_rows import log_of, row_of
from labsupport.view.diagrams.logs import Logs, log_table, variables
from labsupport.view.looks import NO_MATH
from labsupport.view.panels import network_picture, node_states, panel_page
from labsupport.view.panels.experiment import Challenge, Experiment
from labsupport.view.panels.live import Live, button
from labsupport.view.panels.performance import keep_knobs_in_view
from labsupport.view.spacetime.picture import SpaceTime

STEPS = 20  # A slider for a float divides its range into this many steps. A slider for an int has steps of 1.
# The Play button stops after this many steps, because a run with heartbeats would never end by itself.
MAX_PLAYED_STEPS = 200
STYLE = f"<style>{Path(__file__).with_suffix('.css').read_text('utf-8')}</style>"


def picture(run: Any) -> str:
    """Return the space-time diagram of a simulation as HTML, including the nodes' replicated logs if they have any."""
    keep_logs = any(log_of(node) is not None for node in run.nodes.values())
    shown = Logs(run) if keep_logs else SpaceTime(run.trace)
    return f'{STYLE}<div class="lab-hand">{shown.html(live=False)}</div>'


def known(run: Any) -> str:
    """Return the table of the nodes' variables as HTML."""
    return f'{CSS}<div class="lab-card {NO_MATH}">{variables(run.nodes).html()}</div>'


class HandView(Live):
    """The notebook view of a `labsupport.ByHand` simulation.

    Args:
        hand: The simulation that the buttons control.
    """

    def __init__(self, hand: ByHand) -> None:
        self.hand = hand
        self._selected = ""  # This is the selected item in the picture: "node:NAME", "message:NUMBER", or "" for none.
        self._steps_to_play = 0
        self._picture_clicks = 0
        # Redraw this view whenever code such as `hand.take(...)` moves the simulation to another step. If `hand` has
        # several views, only the newest one is redrawn.
        hand.changed = self.show

    @property
    def status(self) -> str:
        """The current step number and a description of the latest event."""
        events = [event for event in self.hand.trace if event.kind != "save"]
        last = f"{events[-1].node} {events[-1].words}" if events else ""
        return f"Step {self.hand.place} of {self.hand.last}: {last}."

    def text(self) -> str:
        rows = [row_of(host) for host in self.hand.world.hosts.values() if not host.client]
        tables = [log_table(rows)] if any(row.length for row in rows) else []
        return "\n\n".join([repr(self.hand), *(table.text() for table in (*tables, variables(self.hand.nodes)))])

    def html(self) -> str:
        choices = "".join(f"<li>{escape(choice.words)}</li>" for choice in self.hand.choices)
        network = network_picture.draw(self.hand.world, clickable=False)
        return f"<p>{escape(self.status)}</p>{self._layout(network)}<p>Possible next steps:</p><ol>{choices}</ol>"

    def controls(self) -> str:
        hand = self.hand
        can_step = hand.place < hand.last or next_choice(hand) is not None
        toolbar = [
            '<span class="lab-buttons">',
            button("First", "rewind", hand.place > 0),
            button("Back", "back", hand.place > 0),
            button("Pause", "pause") if self._steps_to_play else button("Play", "play", can_step),
            button("Next", "step", can_step),
            button("Last", "last", hand.place < hand.last),
            "</span>",
            f'<input type="range" data-do="go" aria-label="Step" min="0" max="{hand.last}" value="{hand.place}">',
            f'<span hidden data-auto="tick:{hand.place}"></span>' if self._steps_to_play else "",
        ]
        network = network_picture.draw(hand.world, self._selected) + self._actions()
        controls = f'<div class="lab-controls">{"".join(toolbar)}</div>'
        return f'{controls}<p role="status">{escape(self.status)}</p>{self._layout(network)}'

    def act(self, what: str, value: Any) -> None:
        action, _, argument = what.partition(":")
        if action == "tick":
            # During playback, the browser sends a "tick" to request each step. Ignore a tick that arrives after the
            # user clicked Pause. Also ignore duplicate ticks, which arrive if the view is displayed twice.
            if self._steps_to_play and int(argument) == self.hand.place:
                self._steps_to_play -= 1
                self._step()
            return
        self._steps_to_play = MAX_PLAYED_STEPS if action == "play" else 0
        self._selected = what if action in ("node", "message") and what != self._selected else ""
        self._picture_clicks += action in ("node", "message", "take", "duplicate")
        if action == "step":
            self._step()
        elif action == "back":
            self.hand.back()
        elif action == "rewind":
            self.hand.go(0)
        elif action == "last":
            self.hand.go(self.hand.last)
        elif action == "go":
            self.hand.go(int(value))
        elif action in ("take", "duplicate"):
            self._take(argument, twice=action == "duplicate")

    def _layout(self, network: str) -> str:
        states = node_states.table(self.hand.world)
        return f'<div class="lab-stepper"><div>{network}</div><div>{states}</div></div>{picture(self.hand)}'

    def _step(self) -> None:
        """Redo the next undone step. If there is none, take the step that would come next on a reliable network."""
        if self.hand.place < self.hand.last:
            self.hand.forward()
        elif choice := next_choice(self.hand):
            self.hand.take(choice)
        else:
            self._steps_to_play = 0

    def _take(self, argument: str, twice: bool) -> None:
        """Execute the event whose button the user clicked. Ignore an outdated button, which was drawn at another step
        of the simulation, because the possible events are numbered anew at each step.

        `argument` is "PLACE:NUMBER": the step at which the button was drawn, and the number of the event.
        """
        place, number = map(int, argument.split(":"))
        if place != self.hand.place:
            return
        message = self.hand.choices[number - 1].step.number
        self.hand.take(number)
        repeats = [choice for choice in self.hand.choices if choice.step.again and choice.step.number == message]
        if twice and repeats:
            self.hand.take(repeats[0])

    def _actions(self) -> str:
        """Return the panel with the buttons for the selected node or message."""
        kind, _, name = self._selected.partition(":")
        messages = {str(message.number): message for message in network_picture.in_flight(self.hand.world)}
        if kind == "message" and name in messages:
            title = f"Message {messages[name].words}"
            buttons = self._message_buttons(int(name))
        elif kind == "node":
            title = f"Node {name}"
            buttons = self._node_buttons(name)
        else:
            title = "Click a message to deliver, drop or duplicate it. Click a node to crash it or to fire a timer."
            buttons = []
        if self.hand.world.violation is not None:
            title = "The run has ended with a failure. Click Back to see how it happened."
        # The browser moves the keyboard focus to this panel whenever the value of `data-focus` changes.
        focus = f'data-focus="{self._picture_clicks}" tabindex="-1"'
        return f'<div class="lab-actions" {focus}><p>{escape(title)}</p>{"".join(buttons)}</div>'

    def _numbered_choices(self) -> list[tuple[str, Choice]]:
        """Return an (ID, choice) pair for each event that can happen next. A button passes the ID to `_take`. It
        consists of the current step number and the number of the choice, such as "7:2".
        """
        return [(f"{self.hand.place}:{number}", choice) for number, choice in enumerate(self.hand.choices, 1)]

    def _message_buttons(self, number: int) -> list[str]:
        *_, in_reply_to = self.hand.world.pending[number]
        buttons = []
        for argument, choice in self._numbered_choices():
            if choice.step.number != number or choice.then:
                continue
            if choice.step.kind == "lose":
                buttons.append(button("Drop", f"take:{argument}"))
                continue
            buttons.append(button("Deliver", f"take:{argument}"))
            # Offer "Deliver twice" only if the message is not a response, because nodes ignore duplicate responses.
            if in_reply_to is None:
                buttons.append(button("Deliver twice", f"duplicate:{argument}"))
        return buttons

    def _node_buttons(self, name: str) -> list[str]:
        """Return a button for each event that can happen next at the node `name`. Leave out the delivery and the loss
        of a single in-flight message, because those buttons appear when the user selects the message.
        """
        buttons = {}
        for argument, choice in self._numbered_choices():
            step = choice.step
            if step.node == name and (step.number is None or step.again or choice.then):
                words = choice.words if choice.words.startswith(f"{name} ") else _capitalized(choice.words)
                buttons[words] = button(words, f"take:{argument}")
        return list(buttons.values())


def _capitalized(words: str) -> str:
    return words[0].upper() + words[1:]


class Sliders(Live):
    """An interactive view that reruns a simulation whenever a slider moves. To display it, make it the last expression
    of a notebook cell.

    Args:
        run: A function that takes the sliders' values as keyword arguments, runs a `World` and returns it. It may
            instead return a pair: a chart or another view, and a dict of readings to list below it.
        ranges: The (minimum, maximum) or (minimum, maximum, step) of each argument. Each slider starts at its minimum.

    Raises:
        LearnerError: A range is invalid, or `run` returns something else.

    >>> from labsupport import Faults, Node, Sliders, World
    >>> def simulate(loss, seed):
    ...     world = World(Node, seed=seed, faults=Faults(loss=loss))
    ...     world.run(until_s=1.0)
    ...     return world
    >>> Sliders(simulate, loss=(0.0, 0.9), seed=(1, 50)).summary
    'loss 0, seed 1'
    """

    def __init__(self, run: Callable[..., Any], **ranges: tuple[float, ...]) -> None:
        for name, bounds in ranges.items():
            if not isinstance(bounds, Sized) or len(bounds) not in (2, 3) or (len(bounds) == 3 and bounds[2] <= 0):
                raise LearnerError(
                    f"{name}={bounds!r} is not a slider's range.",
                    do="pass (minimum, maximum), or (minimum, maximum, step) with a positive step",
                )
        self.run, self.ranges = run, ranges
        self._experiment = Experiment([lambda: self.values | self._readings], is_simulated=True)
        self._rerun({name: least for name, (least, *_) in ranges.items()})

    def _rerun(self, values: dict[str, float]) -> None:
        result = self.run(**values)
        shown, readings = result if isinstance(result, tuple) and len(result) == 2 else (result, {})
        if not (isinstance(shown, Card) or hasattr(shown, "trace")) or not isinstance(readings, dict):
            raise LearnerError(
                f"The sliders cannot show the {type(result).__name__} that their function returned.",
                do="return a World, or a chart and a dict of readings",
            )
        self.values: dict[str, float] = values
        self.world: Any = shown
        self._readings: dict[str, Any] = readings
        self._experiment.poll()

    def challenge(self, text: str, test: Callable[[Mapping[str, Any]], object]) -> None:
        """Show a goal, and tick it once ``test(seen)`` is true. `seen` has the sliders' values and the readings."""
        if not self._experiment.challenges:
            keep_knobs_in_view()
        self._experiment.challenges.append(Challenge(text, test))
        self._experiment.poll()

    def act(self, what: str, value: Any) -> None:
        """Set the slider `what` to `value`, and rerun the simulation."""
        kind: Any = type(sum(self.ranges[what]))  # The value is an int if the whole range consists of ints.
        self._rerun(self.values | {what: kind(value)})

    def controls(self) -> str:
        return self._page(f'<div class="lab-sliders">{"".join(map(self._slider, self.ranges))}</div>')

    def _page(self, heading: str = "") -> str:
        result = self.world.html() if isinstance(self.world, Card) else picture(self.world) + known(self.world)
        experiment = self._experiment
        return panel_page.framed(CSS + heading + result, experiment, errors=experiment.errors, boxes=list(self.values))

    def _step(self, name: str) -> float:
        least, most, *step = self.ranges[name]
        return step[0] if step else 1 if isinstance(least + most, int) else (most - least) / STEPS

    def _slider(self, name: str) -> str:
        (least, most, *_), value = self.ranges[name], self.values[name]
        ends = f'min="{least}" max="{most}" step="{self._step(name)}"'
        slider = f'<input type="range" data-do="{name}" {ends} value="{value}">'
        return f"<label>{name} {slider} <output>{value:g}</output></label> "

    @property
    def summary(self) -> str:
        """The current value of each slider, as one line of text."""
        return ", ".join(f"{name} {value:g}" for name, value in self.values.items())

    def html(self) -> str:
        return self._page(f"<p>{escape(self.summary)}</p>")

    def text(self) -> str:
        shown = self.world
        result = shown.text() if isinstance(shown, Card) else f"{drawn(shown.trace)}\n{variables(shown.nodes).text()}"
        readings = (f"{name}: {value}" for name, value in self._readings.items())
        return "\n".join([self.summary, result, *readings, *map(str, self._experiment.challenges)])
