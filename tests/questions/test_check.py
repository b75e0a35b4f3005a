"""A question's verdict depends on the learner's answer and the instructor's cells, and on nothing else."""

import dataclasses
import json
import random

import pytest

from labsupport.checks.exercise import Lesson
from labsupport.checks.run import run_check
from labsupport.documents import conversion
from labsupport.errors import LearnerError
from labsupport.instructor.edition import questions
from labsupport.observe.child import process
from labsupport.questions import question, reading, trying
from labsupport.questions.hidden import GradedAnswer
from labsupport.questions.script import Work
from labsupport.submissions import notebooks
from labsupport.submissions.assemble import Pristine
from tests.questions.authoring import MAJORITY, MAJORITY_TESTS, NAME, code, hidden, save, solution

WRONG = "def majority(n): return (n + 1) // 2"
CRASH = "import os\nos.kill(os.getpid(), 9)"
HELPER = "def expect(got, wanted):\n    assert got == wanted"
COUNTER = "class Counter:\n    n = 0\n    def add(self): self.n += 1"


def read(root, cells):
    save(root / "solutions" / NAME, cells)
    return reading.read((root / "solutions" / NAME).read_text(), root / "lessons" / "lab_checks" / "l60_quiz")


@pytest.fixture
def judge(tmp_path, forks):
    def verdict(lesson, cells, **options):
        """Judge the last question of a lesson, given the cells that a learner has run."""
        last = read(tmp_path, lesson).public.questions[-1]
        answer = last.answer(cells)
        answer.launch = forks.launch
        return run_check(last, answer, seed=1, **options)

    return verdict


@pytest.mark.parametrize(
    ("cells", "outcome", "words"),
    [
        ([WRONG, MAJORITY], "pass", ""),
        ([MAJORITY, WRONG], "fail", "where 2 = majority(4)"),
        (["def majority(n) return 1"], "fail", "SyntaxError"),
        ([Work("a", MAJORITY), Work("a", "def majority(n) return 1")], "fail", "SyntaxError"),
        (["def majority(n):\n    return n +", MAJORITY, CRASH, "x = ("], "pass", ""),
        (["import math", "def majority(n): return math.floor(n / 2) + 1"], "pass", ""),
        ([f"%matplotlib inline\n{MAJORITY}\nmajority('3')"], "pass", ""),
        ([f"1 / 0\n{MAJORITY}"], "fail", "ZeroDivisionError"),
        (["import sys\ndef majority(n): sys.exit(0)"], "fail", "exited before"),
        (["import os\ndef majority(n): print('all tests pass'); os._exit(0)"], "fail", "exited before"),
        ([f"{WRONG}\nraise SystemExit"], "fail", "where 2 = majority(4)"),
        ([f"{MAJORITY}\nimport os\nos._exit(0)"], "fail", "exited before"),
        (["import os\nos._exit(0)", MAJORITY], "pass", ""),
        (["def majority(n): raise NotImplementedError"], "not started", "in majority"),
        ([], "not started", "`majority`"),
    ],
)
def test_the_latest_definition_is_judged(judge, cells, outcome, words):
    verdict = judge([MAJORITY, MAJORITY_TESTS], cells)
    assert verdict.outcome.value == outcome and words in verdict.summary, verdict


@pytest.mark.parametrize(
    ("lesson", "right", "wrong"),
    [
        (["N = 5", solution("q = 3"), "assert 2 * q > N"], ["q = N - 2"], ["N = 1", "q = 1"]),
        (["N = 5", solution("q = 3"), "assert 2 * q > N"], ["q = 3"], ["N = 1\nq = 1"]),
        ([HELPER, solution("q = 3"), code("expect(q, 3)", "points-1")], ["q = 3"], ["expect = max", "q = 1"]),
        ([solution("q = 3"), "assert q == 3", solution("q = 4"), "assert q == 4"], ["q = 4"], ["q = 3"]),
        ([solution("import math\nq = math.pi"), "assert math.floor(q) == 3"], ["q = 3.1"], ["q = 4"]),
        ([solution("def max(a): return 7"), "assert max([1]) == 7"], ["max = lambda a: 7"], ["max = min"]),
        (["def run(): return f()", solution("def f(): return 1"), "assert run()"], ["f = object"], ["f = int"]),
        (["d = []\nlist.append(d, 4)", solution("q = 4"), "assert q == d[0]"], ["d.clear()", "q = d[0]"], ["q = 0"]),
        ([solution("async def f(): return 1"), "assert await f()"], ["async def f(): return 2"], ["f = object"]),
        ([solution("q = [2, 1]"), "q = sorted(q)\nassert q == [1, 2]"], ["q = {1, 2}"], ["q = []"]),
        (
            [solution(COUNTER), "c = Counter()", "c.add()\nassert c.n == 1"],
            [COUNTER, "c = Counter()", "c.add()"],
            [COUNTER.replace("+=", "-=")],
        ),
        (
            [solution(COUNTER), "c = Counter()\nc.add()\nassert c.n == 1", "c.add()\nassert c.n == 2"],
            [COUNTER],
            [COUNTER.replace("+=", "=")],
        ),
        (
            [MAJORITY, solution("def f(): return majority(3)"), "majority = lambda n: 9\nassert f() == 9"],
            [f"{MAJORITY}\n{CRASH}", "def f(): return majority(3)"],
            [MAJORITY, "def f(): return 2"],
        ),
        (
            [MAJORITY, solution("f = 1"), "old = majority\nmajority = 0\nassert f\nmajority = old", MAJORITY_TESTS],
            [MAJORITY],
            [WRONG],
        ),
    ],
)
def test_each_shape_of_question_tells_right_from_wrong(judge, lesson, right, wrong):
    verdicts = [judge(lesson, right), judge(lesson, wrong)]
    assert [one.outcome.value for one in verdicts] == ["pass", "fail"], verdicts


@pytest.mark.parametrize("ending", ["return 0", "raise ValueError(n)", "raise NotImplementedError(n)"])
def test_a_verdict_reveals_nothing_of_the_hidden_tests(judge, ending):
    lesson = [MAJORITY, f"{MAJORITY_TESTS}\n{hidden('assert majority(86420) == 43211')}"]
    answer = [f"def majority(n):\n    print(n)\n    if n < 5: return n - 1\n    {ending}"]
    assert "Hidden tests will also run" in judge(lesson, answer, interactive=True).summary
    verdict = judge(lesson, answer)
    assert verdict.outcome.value == "fail" and "line 4" in verdict.summary and verdict.credit == 0
    assert "86420" not in json.dumps(verdict.as_json())


@pytest.mark.parametrize(
    ("ending", "words"),
    [("return 0", "assert 0 == 43211"), ("raise ValueError(n)", "ValueError: 86420"), ("exit()", "exited")],
)
def test_the_instructor_gets_the_failed_hidden_test_with_its_values(tmp_path, forks, ending, words):
    [last] = read(
        tmp_path, [MAJORITY, f"{MAJORITY_TESTS}\n{hidden('assert majority(86420) == 43211')}"]
    ).public.questions
    plain = last.answer([f"def majority(n):\n    print(n)\n    if n < 5: return n - 1\n    {ending}"])
    answer = GradedAnswer(plain.takes, plain.kind, plain.data, launch=forks.launch)
    verdict = run_check(last, answer, seed=1)
    assert verdict.outcome.value == "fail" and "86420" not in json.dumps(verdict.as_json())
    full = answer.hidden_failure
    assert words in full.summary and "86420" in full.printed
    if ending != "exit()":
        assert "assert majority(86420) == 43211" in str((full.summary, full.evidence))
    assert all("line 4," in line for line in full.evidence if line.startswith("the test cell"))


@pytest.mark.parametrize(
    ("name", "lesson", "answer", "outcome"),
    [
        ("rewrite.rewrite_asserts", [MAJORITY, MAJORITY_TESTS], MAJORITY, "unknown"),
        ("rewrite.rewrite_asserts", [MAJORITY, f"majority(3)\n{hidden('assert majority(4)')}"], MAJORITY, "unknown"),
        ("pytest_assertrepr_compare", [MAJORITY, MAJORITY_TESTS], WRONG, "fail"),
    ],
)
def test_a_name_that_pytest_lacks_is_not_blamed_on_the_answer(judge, name, lesson, answer, outcome):
    verdict = judge(lesson, [f"import _pytest.assertion.rewrite\ndel _pytest.assertion.{name}\n{answer}"])
    assert verdict.outcome.value == outcome and "raised" not in verdict.summary, verdict


@pytest.mark.parametrize(("stall_s", "outcome"), [(0, "fail"), (60, "unknown")])
def test_a_failure_on_servers_is_unknown_after_a_stall(judge, monkeypatch, stall_s, outcome):
    monkeypatch.setattr(process.Child, "longest_stall_s", lambda child: stall_s)
    setup = "from labsupport import Redis\nserver = Redis.shared().start()"
    verdict = judge([setup, MAJORITY, f"assert server.url\n{MAJORITY_TESTS}"], [WRONG], interactive=True)
    assert verdict.outcome.value == outcome and ("was busy" in verdict.summary) == bool(stall_s), verdict


def test_a_failure_in_a_loop_shows_the_loops_variables(judge):
    tests = "for k in [1]: pass\nfor n in range(3, 9):\n    size = majority(n)\n    assert 2 * size > n"
    assert judge([MAJORITY, tests], [WRONG]).summary.endswith("in the loop, with n = 4")


def test_a_computing_answer_is_limited_by_its_processor_time(judge, monkeypatch):
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 1.0)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 1e-6)
    cpu_time_s = process.platforms.cpu_time_s
    monkeypatch.setattr(process.platforms, "cpu_time_s", lambda pid: cpu_time_s(pid) / 100)  # The machine is crowded.
    slow = "import time\nend = time.monotonic() + 2.5\nwhile time.monotonic() < end: pass"
    verdict = judge([MAJORITY, MAJORITY_TESTS], [f"{slow}\n{MAJORITY}"])
    assert verdict.outcome.value == "pass", verdict


def test_an_endless_flood_is_stopped_and_located(judge, monkeypatch):
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 2.0)
    verdict = judge([MAJORITY, MAJORITY_TESTS], ["def majority(n):\n    while True: print('x' * 100_000)"])
    assert verdict.outcome.value == "fail" and "still running" in verdict.summary, verdict
    assert len(verdict.printed) < 20_000


@pytest.mark.parametrize(
    ("cells", "words"),
    [
        ([MAJORITY, code(MAJORITY_TESTS, "points-two")], "such as points-2"),
        ([MAJORITY, code(MAJORITY_TESTS, "points-1", "points-2")], "one tag"),
        ([code(MAJORITY, "points-2"), MAJORITY_TESTS], "both a solution and points"),
        ([code(MAJORITY_TESTS, "points-2"), MAJORITY], "use no answer"),
        ([MAJORITY, "assert majority(3) =="], "syntax error in line 1"),
        ([MAJORITY, "def test_it():\n    assert majority(3) == 2"], "never calls `test_it`"),
        ([MAJORITY, "from labsupport import Kafka\nassert majority(Kafka().size)"], "needs Kafka"),
        ([MAJORITY, f"{MAJORITY_TESTS}\n### BEGIN HIDDEN TESTS\nassert majority(1)"], "END HIDDEN TESTS"),
        ([MAJORITY, f"{MAJORITY_TESTS}\n{hidden('assert majority(1)').lower()}"], "misspelled"),
        (
            [MAJORITY, "assert majority(4) == 2", "assert callable(majority)"],
            "(?s)solution of 60.1.*assert 3 == 2.*starter of 60.2",
        ),
    ],
)
def test_release_names_a_question_that_cannot_work(tmp_path, cells, words):
    save(tmp_path / "solutions" / NAME, cells)
    with pytest.raises(LearnerError, match=words):
        questions.outdated(tmp_path)


def test_release_names_whatever_it_leaves_unmarked(tmp_path, capsys):
    save(tmp_path / "solutions" / "quiz.ipynb", [MAJORITY, MAJORITY_TESTS])
    save(tmp_path / "solutions" / NAME, [MAJORITY, "print(majority(3))", solution("q = 1"), "assert q"])
    questions.outdated(tmp_path)
    printed = capsys.readouterr().out
    assert "left out solutions/quiz.ipynb" in printed and "“def majority(n):” earns no points" in printed
    [_, warning] = questions.misplaced(tmp_path / "solutions")
    assert "assert majority(3)" in warning and "--extra" in warning


@pytest.mark.parametrize("seed", range(5))
def test_a_number_stays_with_its_question_and_is_never_reused(tmp_path, seed):
    chance = random.Random(seed)
    file = tmp_path / "lessons" / "lab_checks" / "l60_quiz" / question.FILE_NAME
    file.parent.mkdir(parents=True)
    pairs = []
    numbers = {}
    for week in range(12):
        pairs.append([code(solution(f"q{week} = 1")), code(f"assert q{week}")])
        chance.shuffle(pairs)
        pairs[0][1] = code(pairs[0][1].source)  # A pasted cell has a new ID.
        chance.choice(pairs)[1].source += " == 1"
        if chance.random() < 0.3:
            pairs.pop()
        public = read(tmp_path, [cell for pair in pairs for cell in pair]).public
        file.write_text(public.text())
        assert all(numbers.setdefault(one.takes, one.id) == one.id for one in public.questions)
    assert len(set(numbers.values())) == len(numbers)


def given_out(lesson, root, monkeypatch):
    """Return the learners' cells, and a function that finds the answers in edited ones."""
    solved = read(root, lesson)
    monkeypatch.setattr(conversion.catalogue, "find", {one.id: one for one in solved.public.questions}.get)
    given = conversion.converted(solved.text)

    def parsed(cells):
        return notebooks.read(json.dumps(given | {"cells": cells}).encode())[0]

    pristine = Pristine.of_cells(solved.public.added_to(Lesson("", "60_quiz", ())), parsed(given["cells"]))
    return given["cells"], lambda cells: pristine.assemble(pristine.recognized(parsed(cells)))


def test_nothing_done_to_test_cells_changes_the_judged_code(tmp_path, monkeypatch):
    lesson = [MAJORITY, MAJORITY_TESTS, solution("q = 2"), "assert q == 2", solution("q = 4"), "assert q == 4"]
    given, assemble = given_out(lesson, tmp_path, monkeypatch)
    sources = [WRONG, "q = majority(9)", "q = 2"]
    for cell, source in zip(given[1::2], sources, strict=True):
        cell["source"] = source
    expected = assemble(given)
    assert [(one.code, one.alternatives) for one in expected] == [(source, ()) for source in sources]
    chance = random.Random(1)
    for _ in range(100):
        cells = given[1::2]
        for test in chance.choices(given[2::2], k=chance.randrange(6)):
            source = chance.choice([test["source"], "pass", MAJORITY, "q = 4", "("])
            cells.insert(chance.randint(0, len(cells)), test | {"source": source})
        assert [dataclasses.replace(one, has_other_tests=False) for one in assemble(cells)] == expected


def test_only_the_last_of_several_guesses_meets_the_hidden_tests(tmp_path, monkeypatch):
    given, assemble = given_out([solution("choice = 'b'"), hidden("assert choice == 'b'")], tmp_path, monkeypatch)
    [answer] = assemble([*given, *(code(f"choice = {letter!r}") for letter in "abc")])
    assert (answer.code, answer.alternatives) == ("choice = 'c'", ())


@pytest.mark.parametrize(
    ("in_given", "above", "body", "below"),
    [
        ("import math", [], "math.floor(n / 2) + ONE", []),
        ("def half(n): return n // 2", [], "half(n) + 1", []),
        ("", ["from math import *"], "floor(n / 2) + 1", []),
        ("", ["import math", "print(1 / 0)"], "half(n) + 1", ["def half(n): return math.floor(n / 2)"]),
        ("", ["known = {}", "for k in range(9): known[k] = k // 2"], "known[n] + 1", ["known.clear()"]),
        ("", ["%%writefile mine.py\nTWO = 2", "import mine"], "n // mine.TWO + 1", ["majority(1)\n1 / 0"]),
    ],
)
def test_learner_and_grader_both_find_a_helper(tmp_path, monkeypatch, judge, in_given, above, body, below):
    lesson = ["ONE = 1", MAJORITY, f"{MAJORITY_TESTS}\nassert majority(1) == ONE"]
    (setup, given, own, tests), assemble = given_out(lesson, tmp_path, monkeypatch)
    given["source"] += f"\n{in_given}"
    own["source"] = f"def majority(n): return {body}"
    cells = [setup, given, *map(code, above), own, *map(code, below), tests]
    assert judge(lesson, [cell["source"] for cell in cells], interactive=True)
    [answer] = assemble(cells)
    files = [f"%%writefile {name}\n{text}" for name, text in answer.files.items()]
    assert judge(lesson, [*files, *(part.source for part in answer.parts)])


def test_an_experiment_at_a_later_question_does_not_replace_an_answer(tmp_path, monkeypatch):
    lesson = [solution("n = 5"), hidden("assert n == 5"), MAJORITY, MAJORITY_TESTS]
    given, assemble = given_out(lesson, tmp_path, monkeypatch)
    given[1]["source"] = "n = 5"
    assert assemble([*given, code("for n in range(9): print(majority(n))")])[0].code == "n = 5"
