"""The scene of each lesson on real servers meets its challenges. Building the site does the same for the tour."""

import nbformat
import pytest

from labsupport.instructor.site import recordings, scene_cells, scenes, twins
from labsupport.lessons import catalogue
from tests.lessons import test_live_servers
from tests.lessons.kernel import scratch  # noqa: F401

NEEDS = test_live_servers.NEEDS | {"14": "setup tell save-then-tell play-shop"}


def test_exactly_the_notebooks_with_a_challenge_have_a_scene():
    notebooks = {one.number: catalogue.solved_notebook(one) for one in (*catalogue.TOUR, *catalogue.lessons())}
    with_challenge = [number for number, path in notebooks.items() if ".challenge(" in path.read_text("utf-8")]
    assert sorted([*scenes.SCENES, *scenes.SETTINGS]) == sorted(with_challenge)
    assert sorted(scene_cells.WRITTEN_FOR) == sorted([*with_challenge, *twins.PANEL_SCENES])


@pytest.mark.parametrize("lesson", [*catalogue.TOUR, *catalogue.lessons()], ids=lambda lesson: lesson.number)
def test_a_scene_plays_its_own_experiment_and_no_other(lesson):
    notebook = nbformat.read(catalogue.solved_notebook(lesson), 4)
    played = scene_cells.played(lesson.number, notebook)
    if lesson.number in scene_cells.WRITTEN_FOR:
        assert played, "The experiment has changed. tests/test_records.py says what to do."
        assert played.id == scene_cells.WRITTEN_FOR[lesson.number][0][-1]
        notebook.cells.remove(played)
    assert scene_cells.played(lesson.number, notebook) is None


@pytest.mark.long
@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("number", NEEDS)
def test_a_scene_begins_without_a_tick_and_ends_with_all(number):
    lesson = catalogue.lesson(number)
    notebook = nbformat.read(catalogue.solved_notebook(lesson), 4)
    notebook.cells = [cell for cell in notebook.cells if cell.id in (*NEEDS[number].split(), "live", "cleanup")]
    outputs = recordings._run(lesson, notebook)
    assert recordings._unmet(outputs) == []
    (recording,) = outputs["live"]
    first, *_, last = recording.data["text/html"].split('<div class="lab-frame"')[1:]
    assert "lab-challenge lab-met" not in first
    assert "lab-challenge lab-met" in last and 'class="lab-challenge"' not in last
