"""Ordinary Python behaves the same in a cell, in one file or in several, and in `World`, `check` and `grade`."""

import importlib
import json
import random
import subprocess
import sys
import types

import pytest

from labsupport import World
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.checks.trial import all_cases
from labsupport.copying.packing import CannotCopy
from labsupport.instructor.grading.execution import unsimulated
from labsupport.lessons import catalogue
from labsupport.node.messages import KNOWN
from labsupport.node.unseeded import is_unseeded
from labsupport.node.verdict import Outcome
from labsupport.observe.child.main import load, unload_files
from labsupport.sim import state
from tests.lessons.edited_solution import TESTS
from tests.node.refactoring import IDIOMS, LAYOUTS, placed, refactored

PROBE = """
from labsupport import Node
class Probe(Node):
    def on_start(self, ctx):
        self.seen = {}
"""
ANSWERS = {"11.1": "handlers_and_timer", "17.1": "elections_only", "19.2": "delayed_scan"}


@pytest.fixture
def run_cell(tmp_path, monkeypatch):
    """Return a function that writes modules, runs a cell beside them, and returns the cell's variables."""
    written = {}
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(KNOWN, "maps", [{}, KNOWN.maps[1]])

    def run(source, files):
        written.update(files)
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text)
        importlib.invalidate_caches()
        cell = types.ModuleType("__main__")
        with monkeypatch.context() as patch:
            patch.setitem(sys.modules, "__main__", cell)
            exec(source, vars(cell))
        return vars(cell)

    yield run
    unload_files(written)


def as_sent(kind):
    """Return a class as a child process of `check` or `grade` receives it."""
    return load("pickle", Answer.of(["kind"], [kind]).data, "", ["kind"], 0).kind


def seen_by_each_start(kind):
    """Return what two nodes see when they start, and what the first sees after a crash."""
    world = World(kind, nodes=2, seed=1)
    world.run()
    seen = [node.seen for node in world.nodes.values()]
    world.crash("n1")
    world.restart("n1")
    world.run()
    return [*seen, world["n1"].seen]


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize("idiom", IDIOMS)
def test_each_start_of_a_node_has_its_own_memory(run_cell, idiom, layout):
    files = {}
    source = placed(IDIOMS[idiom], "tally", layout, files) + PROBE.format("[call_tally(), call_tally()]")
    kind = run_cell(source, files)["Probe"]
    assert seen_by_each_start(kind) == seen_by_each_start(as_sent(kind)) == [[1, 2]] * 3


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize(
    ("code", "distinct"),
    [
        ("from random import random as count", 3),
        ("from uuid import uuid4 as count", 3),
        ("from secrets import randbits\ncount = lambda: randbits(64)", 3),
        ("import random\ncount = random.Random().random", 3),
        ("import random\ncount = random.SystemRandom().random", 3),
        ("import random\ncount = random.Random(7).random", 1),
        ("from datetime import datetime\ncount = datetime.now", 1),
    ],
)
def test_time_and_randomness_depend_only_on_the_seed(run_cell, code, distinct, layout):
    files = {}
    kind = run_cell(placed(code, "draw", layout, files) + PROBE.format("call_draw()"), files)["Probe"]
    seen = seen_by_each_start(kind)
    assert seen == seen_by_each_start(as_sent(kind))
    assert len(set(seen)) == distinct


def test_a_generator_with_a_seed_is_told_from_one_without():
    assert not any(is_unseeded(random.Random(seed)) for seed in [0, 1, -5, 2**200, 0.5, "n1", b"x" * 100])
    assert all(is_unseeded(random.Random()) for _ in range(10))


def test_a_library_that_pip_installed_beside_the_code_is_not_copied(run_cell):
    files = {"own_library/__init__.py": "", "own_library-1.dist-info/RECORD": "own_library/__init__.py,,\n"}
    cell = run_cell("import own_library" + PROBE.format("own_library"), files)
    assert seen_by_each_start(cell["Probe"]) == [cell["own_library"]] * 3


def test_a_module_that_importlib_loads_at_the_top_level_is_copied(run_cell):
    source = "import importlib\nown = importlib.import_module('own_tally')" + PROBE.format("own.count()")
    kind = run_cell(source, {"own_tally.py": IDIOMS["global"]})["Probe"]
    assert seen_by_each_start(kind) == seen_by_each_start(as_sent(kind)) == [1] * 3


def test_modules_that_import_each_other_share_their_globals_within_a_node(run_cell):
    files = {
        "own_package/left.py": "from . import right\ntotal = 0\ndef read():\n    return total",
        "own_package/right.py": "def bump():\n    from . import left\n    left.total += 1",
    }
    source = "from own_package import left" + PROBE.format("left.right.bump() or (left.read(), left.total)")
    kind = run_cell(source, files)["Probe"]
    assert seen_by_each_start(kind) == seen_by_each_start(as_sent(kind)) == [(1, 1)] * 3


@pytest.mark.parametrize("idiom", ["global", "singledispatch", "shared closure", "logger"])
def test_the_exhaustive_search_sees_the_state_of_a_second_file(run_cell, idiom):
    files = {}
    source = placed(IDIOMS[idiom], "tally", "module", files) + PROBE.format("call_tally")
    world = World(run_cell(source, files)["Probe"])
    world.run()
    world["n1"].seen()
    first, second, third = map(state.of_host, world.hosts.values())
    assert first != second == third


@pytest.mark.parametrize("seed", [0, 1, 2, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 30))])
@pytest.mark.parametrize("number", ANSWERS)
def test_a_refactored_answer_produces_the_same_run(run_cell, number, seed):
    exercise = catalogue.find(number)
    (name,) = exercise.takes
    title = random.Random(seed).choice(list(all_cases(exercise._checker))[:3])

    def events(kind):
        world = exercise.replay({name: kind}, title, seed)
        assert world.violation is None
        return list(map(str, world.trace))

    expected = events(run_cell(right_answer(number), {})[name])
    kind = run_cell(*refactored(right_answer(number), f"{number}/{seed}"))[name]
    assert events(kind) == expected
    assert events(as_sent(kind)) == expected


def right_answer(number):
    return (TESTS / "exercises" / number / "right" / f"{ANSWERS[number]}.py").read_text("utf-8")


@pytest.mark.parametrize(
    ("module", "use", "name"),
    [
        ("IDS = (n for n in [1])", "own_ids.IDS", "own_ids.IDS"),
        ("IDS = {1: (n for n in [1])}\ndef get():\n    return IDS", "own_ids.get()", "own_ids.IDS"),
        ("import hashlib\nclass Ids:\n    digest = hashlib.sha256()", "own_ids.Ids", "Ids.digest"),
    ],
)
def test_an_object_that_cannot_be_copied_is_named(run_cell, module, use, name):
    kind = run_cell("import own_ids" + PROBE.format(use), {"own_ids.py": module})["Probe"]
    for copy in (seen_by_each_start, as_sent):
        with pytest.raises(CannotCopy, match=f"`{name}`"):
            copy(kind)


def test_hash_differs_between_the_processes_of_a_check_in_a_second_file_too(run_cell, monkeypatch):
    run_cell("", {"own_ring.py": "def position():\n    return hash('key')"})
    monkeypatch.setitem(sys.modules, "__main__", sys.modules["__main__"])
    positions = set()
    for child in range(2):
        unload_files(["own_ring.py"])
        positions.add(load("source", b"import own_ring as ring", "answer.py", ["ring"], child).ring.position())
    assert len(positions) == 2


@pytest.mark.parametrize(
    ("module", "member", "name"),
    [
        ("import time", "at: float = field(default_factory=time.time)", "time"),
        ("from uuid import uuid4 as new", "id: str = field(default_factory=lambda: new().hex)", "new"),
        ("import time, own.util\ndef now(): return time.time()", "def age(self): return own.util.now()", "now"),
        ("SEEN = set()", "def is_new(self): return self.id not in SEEN", "SEEN"),
        ("import importlib\ndef clock(): return importlib.import_module('own')", "pass", "import_module"),
        ("import time\nLIMIT = 3", "def is_old(self): return self.time > LIMIT", ""),
        ("import time", "time: list = field(default_factory=list)", ""),
        ("import importlib\nown = importlib.import_module('own')", "pass", ""),
        ("not Python at all", "pass", ""),
    ],
)
def test_code_that_nodes_share_is_named_for_review(module, member, name):
    doubt = unsimulated.doubt([module, f"@message\nclass Ping:\n    {member}"])
    assert f"`{name}`" in doubt if name else not doubt


UNCOPYABLE = "\nRaftNode.ids = (number for number in range(9))\n"


def test_a_file_with_an_object_that_cannot_be_copied_does_not_fail():
    answer = Answer(["RaftNode"], "source", (right_answer("17.1") + UNCOPYABLE).encode())
    verdict = run_check(catalogue.find("17.1"), answer, seed=1)
    assert verdict.outcome is Outcome.UNKNOWN
    assert "`RaftNode.ids`" in verdict.summary


@pytest.mark.second
def test_grade_passes_a_refactored_project_and_lists_an_uncopyable_one_for_review(tmp_path):
    main, modules = refactored(right_answer("17.1"), seed=1)
    submissions = {"ann": modules | {"raft.py": main}, "bob": {"raft.py": right_answer("17.1") + UNCOPYABLE}}
    for learner, files in submissions.items():
        for name, text in files.items():
            path = tmp_path / "class" / learner / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
    command = ["grade", tmp_path / "class", "--out", tmp_path / "out", "--seed", "1", "--only", "17.1", "--json"]
    command.append("--allow-unsandboxed")
    done = subprocess.run([sys.executable, "-m", "labsupport", *command], capture_output=True, text=True)
    ann, bob = (learner["lessons"][0] for learner in json.loads(done.stdout)["learners"])
    assert ann["points"] == ann["of"] > 0
    assert "`RaftNode.ids`" in bob["undecided"][0]
