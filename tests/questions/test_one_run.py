"""One run of a notebook gives each question the mark of a run of its own, whatever hangs, crashes or prints."""

import json
import random
import subprocess
import sys

import pytest

from labsupport.environment import ROOT
from labsupport.observe.child import process
from labsupport.questions import trying
from labsupport.questions.events import TESTED
from tests.questions.authoring import NAME, answered, code, grade, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

CRASHES = ["os._exit(0)", "os._exit(3)", "os.kill(os.getpid(), 9)"]
HANGS = ["threading.Event().wait()", "all(itertools.repeat(1))"]
PLACES = ["cell", "first", "last", "hidden", "below"]


def generated(chance, faults):
    """Return a lesson of independent questions, a learner's answers, their marks, and those of the visible tests."""
    count = chance.randint(3, 5)
    faulty = chance.sample(range(count), 2)
    lesson, answers, marks, shown = ["import itertools, os, threading"], [], [], []
    for n in range(count):
        has_hidden = chance.random() < 0.5
        # Without the assertion that is interrupted, all the others pass.
        tests = [f"assert f{n}('first')", f"kept{n} = {n}", f"assert f{n}('last')"]
        tests += [f"assert kept{n - 1} == {n - 1}"] if n and chance.random() < 0.5 else []
        if has_hidden:
            tests.insert(chance.randint(0, len(tests)), hidden(f"assert f{n}('hidden')"))
        lesson += [solution(f"def f{n}(place): return 1"), "\n".join(tests)]
        place = chance.choice(PLACES) if n in faulty else ""
        fault = chance.choice(faults)
        is_right = chance.random() < 0.8
        own = f"def f{n}(place):\n    if place == {place!r}: {fault}\n    return {is_right}"
        answers.append(([], f"{own}\n{fault}" if place == "cell" else own, [fault] if place == "below" else []))
        shown.append(int(is_right and place not in ("cell", "first", "last")))
        marks.append(int(shown[-1] and not (has_hidden and place == "hidden")))
    return lesson, answers, marks, shown


def seeds(quick, every):
    return [*range(quick), *(pytest.param(n, marks=pytest.mark.long) for n in range(quick, every))]


@pytest.mark.parametrize("seed", seeds(12, 100))
def test_a_crash_fails_exactly_the_tests_that_own_it(tmp_path, forks, seed):
    lesson, answers, marks, shown = generated(random.Random(seed), CRASHES)
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(*answers)
    assert (quiz.results(cells), quiz.check(cells, has_ids=True)) == (marks, shown), answers


@pytest.mark.parametrize("seed", seeds(2, 30))
def test_a_hang_fails_exactly_the_tests_that_own_it(tmp_path, forks, monkeypatch, seed):
    lesson, answers, marks, _ = generated(random.Random(seed), HANGS)
    quiz = Quiz(tmp_path, lesson, forks)
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 0.6)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 0.1)
    assert quiz.results(quiz.filled(*answers)) == marks, answers


def test_a_crash_in_an_answer_fails_all_its_tests_and_no_identical_cell_of_another(tmp_path, forks):
    lesson = [solution("f = int"), "assert f(1)", "assert f(2)", solution("f = abs"), "assert f(1)"]
    quiz = Quiz(tmp_path, lesson, forks)
    assert quiz.grade(quiz.filled("f = int\nimport os\nos._exit(0)", "f = abs")) == [0, 0, 1]
    assert quiz.grade(quiz.filled("import os\nf = os._exit", "f = abs")) == [0, 0, 1]


@pytest.mark.parametrize(("answer", "mark"), [("def g(): return len(log)", 1), ("def g(): return 0", 0)])
def test_hidden_tests_above_a_crash_do_not_cost_the_statements_before_it(tmp_path, forks, answer, mark):
    first = hidden("assert f(1)\nassert f(2)") + "\nlog.append(1)\nassert f(0)"
    second = "assert g() >= 0\n" + hidden("assert g() == len(log)")
    lesson = [
        "import os\nlog = []",
        solution("def f(n): return 1"),
        first,
        solution("def g(): return len(log)"),
        second,
    ]
    quiz = Quiz(tmp_path, lesson, forks)
    assert quiz.results(quiz.filled("def f(n): return n or os._exit(0)", answer)) == [0, mark]


def test_each_verdict_has_its_own_output(tmp_path, forks):
    pairs = [(solution(f"def f{n}(): return 1"), f"assert f{n}()\nf{n}()") for n in range(3)]
    quiz = Quiz(tmp_path, ["print('given')", *(cell for pair in pairs for cell in pair)], forks)
    answers = [f"print('cell {n}')\ndef f{n}(): print('call {n}')" for n in range(3)]
    answers[0] += "\nprint('x' * 1_000_000)"
    printed = [verdict.printed for [(verdict, _)] in quiz.judged(quiz.filled(*answers))]
    assert printed[0].startswith("cell 0") and printed[1:] == ["cell 1\ncall 1\n", "cell 2\ncall 2\n"]


def test_a_later_answer_cannot_change_a_reported_result(tmp_path, forks):
    quiz = Quiz(tmp_path, [solution("p = 1"), "assert p == 1", solution("q = 1"), "assert q == 1"], forks)
    forgery = "import sys\nframe = sys._getframe()\nwhile 'tell' not in frame.f_locals: frame = frame.f_back\n"
    forgery += f"frame.f_locals['tell']({TESTED!r}, name='check-60-1', score=None, may_retry=False)"
    assert quiz.grade(quiz.filled("p = 2", f"q = 1\n{forgery}")) == [0, 1]


@pytest.mark.parametrize(
    ("lesson", "answers", "marks"),
    [
        # `asyncio.run` further down does not stop the loop.
        (
            [
                "import asyncio\nasync def one(): return 1",
                solution("task = asyncio.create_task(one())"),
                "assert await task == 1",
                solution("q = 1"),
                "assert q == 1",
            ],
            ["task = asyncio.create_task(one())", "q = asyncio.run(one())"],
            [1, 1],
        ),
        # An import that a later test needs is not supplied earlier.
        (
            [solution("import math\ndef f(): return math.pi"), "assert f()", solution("q = 3"), "assert math.floor(q)"],
            ["def f(): return math.pi", "q = 3"],
            [0, 1],
        ),
        # A given value is protected until the question that asks for it.
        (
            ["N = 5", solution("q = 3"), "assert 2 * q > N", solution("N = 7"), "assert N == 7"],
            ["N = q = 1", "N = 7"],
            [0, 1],
        ),
        # An answer may replace the object that its solution changes.
        (
            [
                "import heapq\nrows = [2, 1]",
                solution("heapq.heapify(rows)"),
                code("assert rows[0] == 1", "points-1"),
                solution("q = 1"),
                "assert q == 1",
            ],
            ["rows = [1, 2]", "q = 1"],
            [1, 1],
        ),
    ],
)
def test_the_cells_below_a_test_do_not_change_its_mark(tmp_path, forks, lesson, answers, marks):
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(*answers)
    assert [quiz.grade(cells), quiz.check(cells, has_ids=True)] == [marks] * 2


def test_graded_feedback_blames_earlier_tests_only_if_they_spoiled_the_answer(tmp_path, forks):
    acquire = "def acquire(owner): return locks.setdefault('lock', owner) == owner"
    lesson = ["locks = {}", solution("def free(): locks.clear()"), "locks['lock'] = 'ann'\nfree()\nassert not locks"]
    quiz = Quiz(tmp_path, [*lesson, solution(acquire), "assert acquire('bob')"], forks)
    for last, is_blamed in [(acquire, True), (acquire.replace("== owner", "is None"), False)]:
        _, [(verdict, _)] = quiz.judged(quiz.filled("def free(): pass", last))
        assert not verdict and ("The tests of 60.1 ran first" in verdict.summary) == is_blamed


def test_no_run_finds_what_a_secret_run_has_left(tmp_path):
    lesson = [solution("def f(n): return 1"), f"assert f(1)\n{hidden('assert f(86420)')}"]
    save(tmp_path / "own/solutions" / NAME, [*lesson, solution("def g(): return 1"), "assert g()"])
    labsupport("release", "--extra", tmp_path / "own")
    keep = "def f(n): return open('../kept', 'a').write(str(n))"
    show = "def g(): print(open('../kept').read()); return 0"
    cells = answered(tmp_path / "own/lessons" / NAME, {"60.1": keep, "60.2": show})
    # With its answers swapped, the notebook gives each question a run of its own.
    save(tmp_path / "class/ada" / NAME, [cells[0], cells[3], cells[1], cells[2], cells[4]])
    found = grade(tmp_path, tmp_path / "own")
    assert [one["points"] for one in found["ada"].values()] == [1, 0]
    assert not [path for path in (tmp_path / "out").rglob("*") if path.is_file() and b"86420" in path.read_bytes()]


@pytest.mark.long
def test_the_time_limit_of_grade_applies_to_each_test(tmp_path):
    pairs = [(solution(f"def f{n}(): return 1"), f"assert f{n}()") for n in range(5)]
    save(tmp_path / "own/solutions" / NAME, [cell for pair in pairs for cell in pair])
    labsupport("release", "--extra", tmp_path / "own")
    slow = {f"60.{n + 1}": f"import time\ndef f{n}(): return not time.sleep({9 if n == 4 else 1.5})" for n in range(5)}
    save(tmp_path / "class/ada" / NAME, answered(tmp_path / "own/lessons" / NAME, slow))
    options = ("--out", tmp_path / "out", "--extra", tmp_path / "own", "--json", "--timeout", 5)
    [ada] = json.loads(labsupport("grade", tmp_path / "class", *options, status=1))["learners"]
    assert [one["points"] for one in ada["lessons"][0]["exercises"]] == [1, 1, 1, 1, 0]


OVERLOADED_AT_FIRST = """
import pathlib, sys
from labsupport.submissions.attempts import Part
from labsupport.instructor.grading.execution import orders, pace, worker
from labsupport.lessons import catalogue

catalogue.add_instructors_folder(pathlib.Path(sys.argv[1]))
laps = iter([[], [(1, 100)]])  # The first lap ends when the check starts.
pace.Watch.lap = lambda watch: next(laps, [])
code = orders.Code((Part(sys.argv[2], "def f(): return 0"),))
with worker.Grader(orders.Settings(("labsupport.lessons.l60_quiz.lesson",), isolated=False)) as grader:
    for _ in range(2):
        reply = grader.execute(orders.Order(exercises={"60.1": code, "60.2": code}))
        print(*(f"{one.verdict.outcome.value} {one.starved}" for one in reply.judgments.values()))
"""


def test_an_overload_makes_the_failures_below_it_doubtful_but_none_of_the_next_notebook(tmp_path):
    answer = code(solution("def f(): return 1"))
    save(tmp_path / "solutions" / NAME, [answer, "assert f()", "assert f() == 1"])
    labsupport("release", "--extra", tmp_path)
    command = [sys.executable, "-c", OVERLOADED_AT_FIRST, tmp_path, answer.id]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.stdout.splitlines() == ["fail True fail True", "fail False fail False"], done.stderr


def test_a_huge_last_value_of_a_test_is_no_failure(tmp_path, forks):
    quiz = Quiz(tmp_path, [solution("n = 10**400"), "assert n % 10 == 0\nn"], forks)
    assert quiz.grade(quiz.filled("n = 10**400")) == [1]


def test_a_last_value_of_low_precision_is_no_failure(tmp_path, forks):
    quiz = Quiz(tmp_path, ["import numpy as np", solution("n = np.float32(1)"), "assert n == 1\nn"], forks)
    assert quiz.grade(quiz.filled("np.seterr(all='raise')\nn = np.float32(1)")) == [1]


LOW_MEMORY_LIMIT = r"""
import re, resource
used_kb = int(re.search(r"VmData:\s*(\d+)", open("/proc/self/status").read())[1])
resource.setrlimit(resource.RLIMIT_DATA, [(used_kb + 10_000) * 1024] * 2)
log = []
"""


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the memory limit")
def test_an_answer_that_leaves_no_memory_is_not_said_to_exit(tmp_path, forks):
    quiz = Quiz(tmp_path, [LOW_MEMORY_LIMIT, solution("def f(): return 1"), "assert f()"], forks)
    # The last allocation decides how much is left for the report.
    for size in range(5, 125, 5):
        filling = f"def f():\n    while len(log) < 10**5: log.append([dict(a=n) for n in range({size})])"
        [[(verdict, _)]] = quiz.judged(quiz.filled(filling))
        assert "MemoryError" in verdict.summary
    [[(verdict, _)]] = quiz.judged(quiz.filled("import os\ndef f(): os._exit(1)"))
    assert "your code exited" in verdict.summary
