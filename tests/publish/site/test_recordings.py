"""A recording has the outputs of a real run, is cached by the lesson's code, and reveals nothing private."""

import dataclasses
import json
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import nbformat
import psutil
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from labsupport import locations
from labsupport.errors import LabError
from labsupport.instructor.site import recordings, redaction, scene_cells
from labsupport.lessons import catalogue
from tests.support.waiting import until

SOLUTION_LINE = "return sum(number * number for number in numbers) if 1 < 2 else None"
EXERCISE = f"""
def sum_of_squares(numbers):
    ### BEGIN SOLUTION
    {SOLUTION_LINE}
    ### END SOLUTION
print("output of the exercise cell")
"""
CELLS = {
    "setup": "import inspect, os, sys, labsupport",
    "exercise": EXERCISE,
    "check": 'raise SystemError("00.1")',
    "use": "sum_of_squares([1, 2, 3])",
    "print-source": "print(inspect.getsource(sum_of_squares))",
    "table-of-source": "labsupport.Table('', ['code'], [[inspect.getsource(sum_of_squares)]])",
    "verdict": (
        "from labsupport.node.verdict import Outcome, Verdict\n"
        "from labsupport.view.cards import VerdictCard\n"
        "VerdictCard(Verdict(exercise='00.1', outcome=Outcome.PASS, summary='all is well'), solution='x = 42')"
    ),
    "paths": "print(os.getcwd(), sys.executable, labsupport.__file__, labsupport.private_directory('my-notes'))",
    "predict": "labsupport.predict('demo', 'Is 1 < 2?', ['yes', 'no'])",
    "panel": "world = labsupport.World(labsupport.Node, nodes=2)\nworld.run()\nlabsupport.Panel(world)",
    "by-hand": "hand = labsupport.ByHand(labsupport.Node, nodes=2)\nhand.take('crash n1').take('crash n2').back()",
    "after-by-hand": "hand.place",
}


@dataclasses.dataclass
class Course:
    """A solved notebook that stands in for lesson 07, and a cache for its recordings."""

    notebook: Path
    cache: Path

    def write(self, cells, prose="# A lesson"):
        tagged = [
            new_code_cell(source, id=name, metadata={"tags": [name] if name in ("exercise", "check") else []})
            for name, source in cells.items()
        ]
        nbformat.write(new_notebook(cells=[new_markdown_cell(prose, id="title"), *tagged]), self.notebook)

    def record(self, lesson=None):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(catalogue, "solved_notebook", lambda lesson: self.notebook)
            recorded = recordings.record(lesson or catalogue.lesson("07"), self.cache)
            return {cell.id: cell for cell in recorded.cells}


@pytest.fixture
def course(tmp_path):
    return Course(tmp_path / "solved.ipynb", tmp_path / "cache")


@pytest.fixture(scope="module")
def cells(tmp_path_factory):
    """Return the cells of a recording of CELLS, by their IDs."""
    folder = tmp_path_factory.mktemp("recording")
    course = Course(folder / "solved.ipynb", folder / "cache")
    course.write(CELLS)
    return course.record()


def html_of(cell):
    (output,) = cell.outputs
    return output.data["text/html"]


def test_cells_run_with_the_solution_but_show_the_starter_code(cells):
    assert cells["use"].outputs[0].data["text/plain"] == "14"
    assert "NotImplementedError" in cells["exercise"].source
    assert cells["exercise"].outputs == cells["check"].outputs == []


@pytest.mark.parametrize("name", ["print-source", "table-of-source"])
def test_an_output_with_a_line_of_the_solution_is_withheld(cells, name):
    assert [output.text.strip() for output in cells[name].outputs] == [redaction.WITHHELD]


def test_a_verdict_is_recorded_without_the_reference_solution(cells):
    assert "All is well" in html_of(cells["verdict"])
    assert "x = 42" not in html_of(cells["verdict"])


def test_paths_of_the_machine_are_replaced(cells):
    expected = ["lessons", "python3", "distributed-systems/labsupport/__init__.py", "my-notes"]
    assert cells["paths"].outputs[0].text.split() == expected


def test_widgets_are_replaced_by_static_twins(cells):
    assert "jupyter.widget" not in json.dumps(cells) and "lab-gone" not in json.dumps(cells)
    assert "Is 1 &lt; 2?" in html_of(cells["predict"])
    assert html_of(cells["predict"]).count('type="radio"') == 2
    assert "<svg" in html_of(cells["panel"])
    assert "data-do" not in html_of(cells["panel"])


def test_recording_a_simulation_leaves_it_at_its_step(cells):
    assert '<div class="lab-frame"><p class="lab-frame-caption">Step 1 ' in html_of(cells["by-hand"])
    assert cells["after-by-hand"].outputs[0].data["text/plain"] == "1"


def test_an_output_above_a_prediction_shows_all_that_came_before_it_and_nothing_later(course, tmp_path):
    start = (
        "import pathlib, time\n"
        "from labsupport import clean_up, predict, saw, spawn\n"
        f"folder = pathlib.Path({str(tmp_path)!r})\n"
        "def echo():\n"
        "    for word in ('Ada', 'Ken'):\n"
        "        while not (folder / word).exists():\n"
        "            time.sleep(0.01)\n"
        "        print(word, flush=True)\n"
        "    time.sleep(600)\n"
        "process = spawn(echo)\n"
        "chart, constant = display('empty', display_id=True), display('constant', display_id=True)"
    )
    course.write(
        {
            "start": start,
            "before": "(folder / 'Ada').touch()\nwhile 'Ada' not in process.output: time.sleep(0.01)\nchart.update(1)",
            "predict": "predict('first', 'Who is next?', ['Ken', 'Grace'])",
            "experiment": "(folder / 'Ken').touch()\nprocess.expect('Ken')\nchart.update(2)",
            "more": "chart.update(3)\nconstant.update('constant')",
            "saw": "saw('first', 'Ken')",
            "second": "predict('second', 'And then?', ['Ken', 'Grace'])",
            "second-saw": "chart.update(4)\nsaw('second', 'Ken')",
            "end": "clean_up()",
        }
    )
    recorded = course.record()
    del recorded["title"]
    shown = {name: [output.data["text/plain"] for output in cell.outputs] for name, cell in recorded.items()}
    assert shown["start"] == ["Process echo: running\n  Ada", "1", "'constant'"]
    assert shown["experiment"] == ["Process echo: running\n  Ada\n  Ken", "3"]
    assert shown["before"] == shown["more"] == shown["end"] == []
    assert len(shown["predict"]) == len(shown["second"]) == len(shown["second-saw"]) == 1


def test_only_a_change_of_code_or_a_damaged_cache_reruns_the_lesson(course):
    code = "import uuid; print(uuid.uuid4())"
    course.write({"random": code})
    first = course.record()

    course.write({"random": code}, prose="# A new title")
    second = course.record()
    assert second["title"].source == "# A new title"
    assert second["random"].outputs == first["random"].outputs

    (cache_file,) = course.cache.rglob("*.json")
    cache_file.write_text('{"random": [')
    third = course.record()
    assert third["random"].outputs[0].text != first["random"].outputs[0].text

    course.write({"random": "print('changed')"})
    assert course.record()["random"].outputs[0].text == "changed\n"


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        ("1 / 0", "ZeroDivisionError"),
        ("import labsupport; labsupport.Panel(7)", "Problem in your code"),
        ("import os; os._exit(1)", "the kernel crashed"),
    ],
)
def test_a_failing_cell_is_named_and_nothing_is_cached(course, code, cause):
    course.write({"works": "1", "fails": code, "later": "2"})
    with pytest.raises(LabError, match=rf"its cell 'fails' failed\.\nLikely cause: {cause}"):
        course.record()
    assert list(course.cache.rglob("*")) == []


def test_ctrl_c_stops_a_recording_and_its_kernel(course, tmp_path):
    pid_file = tmp_path / "kernel.pid"
    announce = f"pathlib.Path({str(pid_file)!r}).write_text(str(os.getpid()))"
    course.write({"waits": f"import os, pathlib, time; {announce}; time.sleep(900)"})
    program = f"""
import pathlib, signal
from labsupport.lessons import catalogue
from labsupport.instructor.site import recordings
signal.signal(signal.SIGINT, signal.default_int_handler)
catalogue.solved_notebook = lambda lesson: pathlib.Path({str(course.notebook)!r})
try:
    recordings.record(catalogue.lesson("07"), pathlib.Path({str(course.cache)!r}))
except KeyboardInterrupt:
    print("interrupted")
"""
    with subprocess.Popen([sys.executable, "-c", program], cwd=locations.COURSE, stdout=subprocess.PIPE) as builder:
        try:
            kernel_pid = int(until(lambda: pid_file.exists() and pid_file.read_text(), "the cell to start"))
            builder.send_signal(signal.SIGINT)
            assert builder.communicate(timeout=120)[0] == b"interrupted\n"
        finally:
            builder.kill()
    assert not psutil.pid_exists(kernel_pid)


def test_only_whole_paths_and_addresses_are_replaced(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "leader")
    monkeypatch.setenv("HOME", "/ann")
    monkeypatch.setattr(locations, "COURSE", Path("/a"))
    kept = "the leader <a>wrote</a> /app/ann and /annex"
    output = new_output("stream", name="stdout", text=f"{kept}; rabbit@leader read /ann/.cache and {sys.prefix}/lib")
    redacted = redaction.without_machine_names(output, Path("/scratch/lessons"))
    assert redacted.text == f"{kept}; rabbit@localhost read ~/.cache and .venv/lib"


def test_the_site_has_neither_a_solutions_output_nor_a_mark_scheme_nor_hidden_tests(course, monkeypatch):
    printed = new_output("stream", name="stdout", text="Secret")
    monkeypatch.setattr(recordings, "_run", lambda lesson, solved: {"ours": [printed]})
    mark_scheme = "=== BEGIN MARK SCHEME ===\nSecret\n=== END MARK SCHEME ==="
    course.write({"ours": "### BEGIN SOLUTION\nprint('Secret')\n### END SOLUTION"}, prose=mark_scheme)
    assert "Secret" not in json.dumps(course.record())
    course.write({"ours": "### BEGIN HIDDEN TESTS\nassert True\n### END HIDDEN TESTS"})
    with pytest.raises(LabError, match="HIDDEN TEST"):
        course.record()


def test_a_live_experiment_is_recorded_with_a_kill_and_a_restart(course):
    live = (
        "import time, labsupport\n"
        "labsupport.instructor.site.twins.ACT_S = 0\n"
        "labsupport.Panel([labsupport.spawn(time.sleep, 600)]).play()"
    )
    course.write({"live": live, "next": "pass"})
    page = "".join(output.data["text/html"] for output in course.record()["live"].outputs)
    for layout in ("wide", "narrow"):
        states = re.findall(rf'class="lab-{layout}".*?data-state="(\w+)"', page, re.DOTALL)
        assert states == ["running", "stopped", "running"]
    assert "data-do=" not in page


LIVE = (
    "panel = labsupport.Panel(labsupport.World(labsupport.Node))\n"
    "button = ipywidgets.Button(description='Crash')\n"
    "button.on_click(lambda _: panel.order('kill', 'n1'))\n"
    "panel.challenge('Stop n1', lambda _: panel.rows()[0].state == 'stopped')\n"
    "panel.play(button)\n"
)


@pytest.fixture(autouse=True)
def scenes_for_live(monkeypatch):
    for number in ("07", "tour/1"):
        monkeypatch.setitem(scene_cells.WRITTEN_FOR, number, (["live"], scene_cells.digest([new_code_cell(LIVE)])))


def experiment_with(scene):
    """Return the cells of a lesson whose challenge needs a button, and whose recording runs the expression `scene`."""
    setup = (
        "import ipywidgets, labsupport\n"
        "from labsupport.instructor.site import reader, scenes\n"
        "reader.TIMEOUT_S = 0\n"
        f"scenes.SCENES['07'] = scenes.SCENES['tour/1'] = lambda reader: ({scene}, reader.show('The end.'))"
    )
    return {"setup": setup, "live": LIVE}


def test_a_recording_that_meets_its_challenge_is_cached(course, capsys, monkeypatch):
    course.write(experiment_with("reader.press('Crash')"))
    assert "lab-challenge lab-met" in html_of(course.record(catalogue.TOUR[0])["live"])
    assert capsys.readouterr().err == ""
    monkeypatch.setattr(catalogue, "solved_notebook", lambda lesson: course.notebook)
    assert recordings.is_recorded(catalogue.TOUR[0], course.cache)


@pytest.mark.parametrize(
    ("name", "reruns"),
    [
        ("labsupport/instructor/site/scenes.py", True),
        ("labsupport/view/panels/system.css", True),
        ("lessons/idl/cards.proto", True),
        ("labsupport/view/__pycache__/looks.pyc", False),
        ("labsupport/instructor/site/book/static/book.css", False),
        ("lessons/CONCEPTS.md", False),
    ],
)
def test_only_a_file_that_shapes_the_outputs_reruns_a_lesson(course, monkeypatch, tmp_path, name, reruns):
    lesson = catalogue.lesson("07")
    monkeypatch.setattr(recordings, "_run", lambda lesson, solved: {})
    monkeypatch.setattr(catalogue, "solved_notebook", lambda lesson: course.notebook)
    monkeypatch.setattr(recordings, "locations", SimpleNamespace(COURSE=tmp_path, PACKAGE=tmp_path / "labsupport"))
    file = tmp_path / name
    file.parent.mkdir(parents=True)
    file.write_text("before")
    course.write({"only": "1"})
    course.record()
    file.write_text("after")
    assert recordings.is_recorded(lesson, course.cache) != reruns


def test_the_cache_keeps_only_each_notebooks_latest_recordings(course, monkeypatch):
    monkeypatch.setattr(recordings, "_run", lambda lesson, solved: {})
    monkeypatch.setattr(catalogue, "solved_notebook", lambda lesson: course.notebook)
    for number in range(recordings.KEPT_RECORDINGS + 2):
        course.write({"only": str(number)})
        course.record(catalogue.lesson("07" if number else "01"))
        assert recordings.is_recorded(catalogue.lesson("07" if number else "01"), course.cache)
    kept = sorted(path.name[:2] for path in course.cache.rglob("*.json"))
    assert kept == ["01"] + ["07"] * recordings.KEPT_RECORDINGS


@pytest.mark.parametrize(
    ("scene", "reason"),
    [
        ("None", "in cell 'live', the challenge 'Stop n1' is not met"),
        ("reader.press('Stop')", "the experiment has no knob 'Stop'"),
        ("reader.press('Crash'), reader.until(bool, 'a miracle')", "waited 0 seconds for a miracle"),
    ],
)
def test_an_unfinished_recording_of_the_tour_stops_the_build_and_is_not_cached(course, scene, reason):
    course.write(experiment_with(scene))
    with pytest.raises(LabError, match=f"tour/1_why.* does not show what the text describes: .*{reason}"):
        course.record(catalogue.TOUR[0])
    assert list(course.cache.rglob("*")) == []


def test_a_lessons_unmet_challenge_is_listed_and_shown_without_a_tick(course, capsys):
    course.write(experiment_with("None"))
    assert '<span class="lab-challenge">' in html_of(course.record()["live"])
    assert re.match(r"Lesson 07: .* the challenge 'Stop n1' is not met\.$", capsys.readouterr().err)
    assert list(course.cache.rglob("*")) == []


@pytest.mark.parametrize("cell_id", ["live", "added"])
def test_an_instructors_experiment_gets_no_scene_and_does_not_stop_the_build(course, capsys, cell_id):
    own = LIVE.replace("Crash", "Stop").replace("'stopped'", "'paused'")
    course.write(experiment_with("reader.press('Crash')") | {cell_id: own})
    cells = course.record(catalogue.TOUR[0])
    assert "We restart n3." in html_of(cells[cell_id])
    assert ("The end." in html_of(cells["live"])) == (cell_id == "added")
    assert capsys.readouterr().err.endswith(f"describes: in cell '{cell_id}', the challenge 'Stop n1' is not met.\n")
    assert list(course.cache.rglob("*")) == []


def test_sliders_whose_function_raises_show_the_frames_before_the_error(course, capsys):
    sliders = "labsupport.Sliders(lambda n: (labsupport.World(labsupport.Node), {'share': 1 / (4 - n)}), n=(0, 4))"
    course.write({"setup": "import labsupport", "own": sliders})
    assert re.findall(r'lab-frame-caption">([^<]*)', html_of(course.record()["own"])) == ["n 0", "n 2"]
    assert "in cell 'own', a slider's move has raised ZeroDivisionError" in capsys.readouterr().err


def test_a_panels_scene_that_times_out_is_listed_and_not_cached(course, capsys, monkeypatch):
    setup = "import labsupport\nlabsupport.instructor.site.twins.SCENE_TIMEOUT_S = 0"
    panel = "labsupport.Panel(labsupport.World(labsupport.Node))"
    monkeypatch.setitem(scene_cells.WRITTEN_FOR, "00", (["panel"], scene_cells.digest([new_code_cell(panel)])))
    course.write({"setup": setup, "panel": panel, "added": f"{panel}  # This one has no scene."})
    cells = course.record(catalogue.lesson("00"))
    assert "The state of the nodes when the cell ran." in html_of(cells["panel"])
    (listed,) = re.findall("in cell .*?[;.]$", capsys.readouterr().err)
    assert re.fullmatch(r"in cell 'panel', the nodes of [^;]* did not agree on a leader within 0 seconds\.", listed)
    assert list(course.cache.rglob("*")) == []
