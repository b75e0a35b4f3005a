"""Replace the course's widgets with static twins, which are HTML outputs that work without a kernel.

`install` runs in the kernel that records a lesson. A prediction becomes a group of radio buttons. A panel, a simulation
by hand and a set of sliders each become a sequence of real frames, which the reader can step through. The frames
of the course's own experiments follow their scripts in `scenes`.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import json
import re
import time
from collections.abc import Callable, Iterator, Sequence
from html import escape
from pathlib import Path
from typing import Any

from labsupport.instructor.site import process_cards, scenes
from labsupport.instructor.site.reader import Frame, Reader, in_two_layouts
from labsupport.sim.autoplay import next_choice
from labsupport.sim.by_hand import ByHand
from labsupport.view.cards import VerdictCard
from labsupport.view.charts.live_chart import LiveChart
from labsupport.view.charts.readings import described
from labsupport.view.panels import by_hand, network_picture, node_states
from labsupport.view.panels.by_hand import HandView, Sliders
from labsupport.view.panels.cluster_map import LEADS, Row
from labsupport.view.panels.experiment import Experiment
from labsupport.view.panels.live import Choices
from labsupport.view.panels.panel import Panel
from labsupport.view.panels.performance import Performance
from labsupport.view.player import CONTROLS, sources

STYLE = Path(__file__).with_suffix(".css").read_text("utf-8")
PLAYER = Path(__file__).with_suffix(".js").read_text("utf-8")
STYLE_ELEMENT = re.compile(r"<style>.*?</style>", re.DOTALL)

MIN_STEPS = 4  # A shorter simulation by hand is continued, so that its recording has something to show.
MAX_FRAMES = 12  # Each frame has a whole picture, so more frames would make the page slow to load.
SCENE_TIMEOUT_S = 120
POLL_INTERVAL_S = 0.25
ACT_S = 4.0  # A live experiment without a scene runs for this long before each of its frames.
UNMET = "lab-unmet"  # Under this key, the metadata of an output lists what its recording has failed to show.

Bundle = dict[str, Any]
Metadata = dict[str, list[str]]


def install(lesson_number: str, played_source: str) -> None:
    """Make the running IPython kernel display static twins in place of widgets.

    Only the cell that has the code `played_source` follows the lesson's scene.
    """
    from IPython.core.getipython import get_ipython

    shell: Any = get_ipython()

    def scene_name() -> str:
        is_played = shell.history_manager.input_hist_raw[-1].strip() == played_source.strip()
        return lesson_number if is_played else ""

    cards = process_cards.ProcessCards(shell)

    def asked(question: Choices) -> Bundle:
        cards.complete()
        return question_twin(question)

    formatter = shell.display_formatter.mimebundle_formatter
    formatter.for_type(Choices, asked)
    formatter.for_type(Panel, lambda panel: panel_twin(panel, scene_name()))
    formatter.for_type(Performance, lambda performance: performance_twin(performance, scene_name()))
    formatter.for_type(ByHand, by_hand_twin)
    formatter.for_type(Sliders, lambda sliders: sliders_twin(sliders, scene_name()))
    formatter.for_type(VerdictCard, verdict_twin)
    # A chart sends its own updates, which no formatter sees.
    LiveChart.still = functools.partialmethod(_chart_twin, LiveChart.still)  # type: ignore[method-assign,assignment]


def _chart_twin(chart: LiveChart, still: Callable[[LiveChart], str]) -> str:
    """Return a chart of readings with a second layout for a phone."""
    if not chart._readings:
        return still(chart)
    return f"<style>{STYLE}</style>{in_two_layouts(still(chart), chart._strips(is_narrow=True))}"


def question_twin(question: Choices) -> Bundle:
    """Return a multiple-choice question as a group of radio buttons."""
    name = escape(getattr(question, "name", question.question))
    options = "".join(
        f'<label><input type="radio" name="{name}" value="{escape(option)}"> <span>{escape(option)}</span></label>'
        for option in question.options
    )
    legend = f"<legend><b>What do you expect?</b> <span>{escape(question.question)}</span></legend>"
    formerly = escape(json.dumps(dict(getattr(question, "formerly", {}))))
    attributes = f'class="lab-question" data-name="{name}" data-formerly="{formerly}"'
    markup = f"<style>{STYLE}</style><fieldset {attributes}>{legend}{options}</fieldset>"
    return {"text/html": markup, "text/plain": question.text()}


def verdict_twin(card: VerdictCard) -> Bundle:
    """Return the result of a check without the reference solution."""
    return dataclasses.replace(card, solution="")._repr_mimebundle_()


def by_hand_twin(hand: ByHand) -> Bundle:
    """Return the steps of a simulation as frames. The recording opens at the current step."""
    text = HandView(hand).text()
    place = hand.place
    while hand.last < MIN_STEPS and (choice := next_choice(hand.go(hand.last))):
        hand.take(choice)
    # A long run is shown from as late as possible, because its outcome is at the end.
    first = max(0, min(place, hand.last + 1 - MAX_FRAMES))
    frames = [_step_frame(hand.go(step)) for step in range(first, min(first + MAX_FRAMES, hand.last + 1))]
    hand.go(place)  # Later cells may continue from this step.
    return _recording("simulation", frames, text, start=place - first)


def _step_frame(hand: ByHand) -> Frame:
    network = network_picture.draw(hand.world, clickable=False)
    states = node_states.table(hand.world)
    markup = f'{by_hand.STYLE}<div class="lab-stepper"><div>{network}</div><div>{states}</div></div>'
    return Frame(HandView(hand).status, markup)


def sliders_twin(sliders: Sliders, scene_name: str) -> tuple[Bundle, Metadata]:
    """Return one frame for the initial values, and one after each move of a slider.

    The moves lead to the settings that meet the challenges. Without those, each slider goes to its middle and to its
    maximum in turn.
    """
    text = sliders.text()
    frames = [_sliders_frame(sliders)]
    failures = []
    try:
        for name, value in _moves(sliders, scene_name):
            sliders.act(name, value)
            frames.append(_sliders_frame(sliders))
    except Exception as error:  # IPython would show the traceback as the cell's output.
        failures.append(f"a slider's move has raised {described(error)}")
    return _recording("sliders", frames, text), {UNMET: [*_unmet(sliders._experiment), *failures]}


def _moves(sliders: Sliders, scene_name: str) -> Iterator[tuple[str, float]]:
    if scene_name in scenes.SETTINGS:
        for setting in scenes.SETTINGS[scene_name]:
            yield from ((name, value) for name, value in setting.items() if name in sliders.ranges)
        return
    for name, (least, most, *_) in sliders.ranges.items():
        initial = sliders.values[name]
        yield name, (least + most) / 2
        yield name, most
        sliders.act(name, initial)


def _unmet(experiment: Experiment) -> list[str]:
    return [f"the challenge {each.text!r} is not met" for each in experiment.challenges if not each.is_met]


def _sliders_frame(sliders: Sliders) -> Frame:
    return Frame(sliders.summary, sliders._page())


def panel_twin(panel: Panel, scene_name: str) -> tuple[Bundle, Metadata]:
    """Return the frames that a scene captures from a panel, or else its current state."""
    scene = PANEL_SCENES.get(scene_name, _current_state)
    text = panel.text()
    try:
        return _recording("panel", scene(panel), text), {}
    except TimeoutError as error:
        return _recording("panel", _current_state(panel), text), {UNMET: [str(error)]}
    finally:
        panel.close()


def performance_twin(performance: Performance, scene_name: str) -> tuple[Bundle, Metadata]:
    """Return the frames of a live experiment. Without a scene, they show a crash and a restart."""
    panel = performance.panel
    experiment = panel._experiment
    scene = scenes.SCENES.get(scene_name, _kill_and_restart)
    reader = Reader(panel, performance.knobs)
    failures = []
    try:
        scene(reader)
    except Exception as error:  # IPython would show the traceback as the cell's output, and the build would go on.
        failures.append(f"the scene has stopped with {described(error)}")
        reader.show("The recording ends here.")
    bundle = _recording("world" if experiment.is_simulated else "panel", reader.frames, panel.text())
    return bundle, {UNMET: [*_unmet(experiment), *failures]}


def _kill_and_restart(reader: Reader) -> None:
    """Play an experiment that has no scene, such as one that an instructor has added or adapted.

    The victim is the first process to the right of a server, because it works for that server, or else the last part.
    In a simulated world, it is the leader.
    """
    panel = reader.panel
    boxes = [box for box in panel._system.boxes({}) if box.actions] if panel._system else []
    from_server = itertools.dropwhile(lambda box: box.kind != "server", boxes)
    victim = next((box for box in from_server if box.kind == "process"), (boxes or panel.rows())[-1]).name
    is_simulated = panel._experiment.is_simulated
    if is_simulated:
        victim = min(_leaders(panel.rows()), default=victim)
    acts = {
        "": "All parts are running.",
        "kill": f"We kill {victim}.",
        "restart": f"We restart {victim}.",
    }
    for action, caption in acts.items():
        if action:
            reader.click(action, victim)
        if is_simulated:
            panel.order(f"run {ACT_S} s")
        else:
            time.sleep(ACT_S)
        reader.show(caption)


def _current_state(panel: Panel) -> list[Frame]:
    return [Frame("The state of the nodes when the cell ran.", panel.still(panel.rows()))]


def _isolate_leader(panel: Panel) -> list[Frame]:
    """Partition the leader from the other nodes, wait for the failover, and heal the network."""

    def is_settled(rows: list[Row]) -> bool:
        return len(_leaders(rows)) == 1 and len({row.era for row in rows}) == 1

    rows = _wait_for(panel, is_settled, "agree on a leader")
    (old_leader,) = _leaders(rows)
    frames = [Frame(f"{old_leader} is the leader, and all nodes can reach each other.", panel.still(rows))]

    panel.order("cut off", old_leader)
    rows = _wait_for(panel, lambda _: bool(panel.cuts), "be partitioned")
    frames.append(Frame(f"A network partition isolates {old_leader}.", panel.still(rows)))

    rows = _wait_for(panel, lambda rows: bool(_leaders(rows) - {old_leader}), "elect a new leader")
    new_leader = min(_leaders(rows) - {old_leader})
    frames.append(Frame(f"The other nodes have elected {new_leader}. Compare the terms.", panel.still(rows)))

    panel.order("heal")
    rows = _wait_for(panel, lambda rows: not panel.cuts and is_settled(rows), "agree on a leader again")
    frames.append(Frame(f"The network has healed, and {old_leader} has rejoined the cluster.", panel.still(rows)))
    return frames


# The text of these lessons asks the learner to act on a panel, so the recording performs those actions.
PANEL_SCENES = {"00": _isolate_leader}


def _leaders(rows: list[Row]) -> set[str]:
    return {row.name for row in rows if row.role in LEADS}


def _wait_for(panel: Panel, condition: Callable[[list[Row]], bool], goal: str) -> list[Row]:
    """Return the state of the panel's nodes as soon as it satisfies `condition`."""
    deadline = time.monotonic() + SCENE_TIMEOUT_S
    while not condition(rows := panel.rows()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"the nodes of {panel.title} did not {goal} within {SCENE_TIMEOUT_S} seconds")
        time.sleep(POLL_INTERVAL_S)
    return rows


def _recording(kind: str, frames: Sequence[Frame], text: str, start: int = 0) -> Bundle:
    """Return a figure that shows the frame at index `start`, and has a script for stepping through the others."""
    styles = dict.fromkeys(style for frame in frames for style in STYLE_ELEMENT.findall(frame.html))
    parts = [f"<style>{STYLE}{sources('player/controls.css')}</style>", *styles]
    for index, frame in enumerate(frames):
        content = f'<p class="lab-frame-caption">{escape(frame.caption)}</p>{STYLE_ELEMENT.sub("", frame.html)}'
        parts.append(f'<div class="lab-frame"{"" if index == start else " hidden"}>{content}</div>')
    if len(frames) > 1:
        parts.append(f"<script>(() => {{\n{sources(*CONTROLS)}\n{PLAYER}}})();</script>")
    return {"text/html": f'<div class="lab-recording" data-kind="{kind}">{"".join(parts)}</div>', "text/plain": text}
