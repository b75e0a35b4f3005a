"""A given cell runs once for each learner, or twice with hidden tests, or never if it is a tagged demonstration."""

import collections
import json
import shutil

import pytest

from labsupport.checks.run import run_check
from labsupport.environment import ROOT
from labsupport.errors import LearnerError
from labsupport.instructor.edition import questions
from labsupport.questions import trying
from labsupport.questions.question import released
from labsupport.questions.script import Work
from tests.notebook_tests.learner import run
from tests.questions.authoring import MAJORITY, MAJORITY_TESTS, NAME, answered, code, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

SKIP = "skip-execution"


def logging(path, word):
    return f"open({str(path)!r}, 'a').write('{word} ')"


def counts(path):
    return collections.Counter(path.read_text().split() if path.exists() else ())


def test_release_runs_each_solution_and_each_starter_once(tmp_path):
    log = tmp_path / "runs"
    lesson = [
        logging(log, "given"),
        MAJORITY,
        MAJORITY_TESTS,
        solution("q = 3"),
        f"assert q\n{hidden('assert q == 3')}",
    ]
    save(tmp_path / "solutions" / NAME, lesson)
    questions.outdated(tmp_path)
    assert counts(log) == {"given": 2 + 2}  # With hidden tests, the solutions have two runs.


@pytest.mark.parametrize(
    ("tests", "answers", "marks", "runs"),
    [
        ("assert qX == 1", ["1", "1", "1", "1"], [1, 1, 1, 1], 1),
        (f"assert qX\n{hidden('assert qX == 1')}", ["1", "1", "1", "1"], [1, 1, 1, 1], 2),
        # A failed answer is tried below the solutions, and a crash costs a further run.
        ("assert qX == 1", ["2 - 1", "2", "1", "1"], [1, 0, 1, 1], 2),
        (f"assert qX\n{hidden('assert qX == 1')}", ["2 - 1", "2", "1", "1"], [1, 0, 1, 1], 3),
        ("assert qX == 1", ["1", "__import__('os')._exit(0)", "1", "1"], [1, 0, 1, 1], 2),
    ],
)
def test_a_notebook_runs_once_for_all_its_questions(tmp_path, forks, tests, answers, marks, runs):
    log = tmp_path / "runs"
    pairs = [(solution(f"q{n} = 1"), tests.replace("X", str(n))) for n in range(4)]
    quiz = Quiz(tmp_path, [logging(log, "given"), *(cell for pair in pairs for cell in pair)], forks)
    log.unlink()
    cells = quiz.filled(*((["# A note"], f"q{n} = {one}", ["# Another"]) for n, one in enumerate(answers)))
    assert (quiz.grade(cells), counts(log)) == (marks, {"given": runs})


@pytest.mark.parametrize(
    ("added", "runs"),
    [("def unused(): pass", 1), ("print(data)", 2), ("print(1)", 2), ("def take(): data.pop()\ntake()", 2)],
)
def test_a_failed_first_question_has_a_trial_only_for_code_that_no_retry_leaves_out(tmp_path, forks, added, runs):
    log = tmp_path / "runs"
    quiz = Quiz(tmp_path, [logging(log, "given"), "data = [1]", solution("q = 1"), "assert [q] == data"], forks)
    log.unlink()
    assert (quiz.results(quiz.filled(([added], "q = 2", []))), counts(log)) == ([0], {"given": runs})


def test_pytest_runs_a_notebook_once(tmp_path):
    log = tmp_path / "runs"
    pairs = [(solution(f"q{n} = 1"), f"assert q{n} == 1") for n in range(3)]
    save(tmp_path / "solutions" / NAME, [logging(log, "given"), *(cell for pair in pairs for cell in pair)])
    labsupport("release", "--extra", tmp_path)
    log.unlink()
    lessons = tmp_path / "lessons"
    save(lessons / NAME, answered(lessons / NAME, {"60.1": "q0 = 1", "60.2": "q1 = 7", "60.3": "q2 = 1"}))
    shutil.copy(ROOT / "lessons" / "test_exercises.py", lessons)
    done = run(ROOT, "-m", "pytest", str(lessons), "--rootdir", str(lessons), "-k", "60")
    assert "1 failed, 2 passed" in done.stdout and "assert 7 == 1" in done.stdout, done.stdout + done.stderr
    assert counts(log) == {"given": 1}


def test_a_slow_test_is_named_and_gets_three_times_the_solutions_time(tmp_path, forks, capsys, monkeypatch):
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 0.2)
    save(tmp_path / "solutions" / NAME, [MAJORITY, f"import time\ntime.sleep(3.4)\n{MAJORITY_TESTS}"])
    with questions.written(questions.outdated(tmp_path)):
        [question] = released(tmp_path / "lessons/lab_checks/l60_quiz").questions
    assert "the test cell of 60.1 takes" in capsys.readouterr().out
    assert question.measured.limits_s["check-60-1"] >= 3 * 3.4
    answer = question.answer([MAJORITY])
    answer.launch = forks.launch
    assert run_check(question, answer, seed=1, interactive=True)


@pytest.mark.parametrize("magic", ["", "%%time\n", "%%bash\n"])
def test_a_tagged_demonstration_runs_in_no_check(tmp_path, forks, magic):
    log = tmp_path / "runs"
    body = f"echo demo >> {log}" if "bash" in magic else logging(log, "demo")
    quiz = Quiz(
        tmp_path, [code(magic + body, SKIP), MAJORITY, MAJORITY_TESTS, solution("q = 3"), "assert q == 3"], forks
    )
    cells = quiz.filled((["ONE = 1"], "def majority(n): return n // 2 + ONE", []), "q = 2")
    assert [quiz.results(cells), quiz.check(cells, has_ids=True), quiz.check(cells, has_ids=False)] == [[1, 0]] * 3
    assert not counts(log)


@pytest.mark.parametrize(
    ("added", "answer", "mark"),
    [
        ("", "def majority(n): return math.floor(n / 2) + 1", 1),
        ("", "floor = math.floor\ndef majority(n): return floor(n / 2) + 1", 1),
        ("\nimport operator\nONE = 1", "def majority(n): return operator.add(n // 2, ONE)", 1),
        ("", "def majority(n): return floordiv(n, 2) + 1", 1),
        ("", "def majority(n): return n // 2 + STEP", 0),
    ],
)
def test_an_answer_keeps_the_imports_and_its_own_helpers_in_a_demonstration(tmp_path, forks, added, answer, mark):
    log = tmp_path / "runs"
    demonstration = f"from missing import *\nimport math\nfrom operator import *\nSTEP = 1\n{logging(log, 'demo')}"
    quiz = Quiz(tmp_path, [code(demonstration, SKIP), MAJORITY, MAJORITY_TESTS], forks)
    cells = quiz.filled(answer)
    cells[1] = cells[1] | {"source": demonstration + added}
    assert [quiz.grade(cells), quiz.check(cells, has_ids=True), quiz.check(cells, has_ids=False)] == [[mark]] * 3
    assert not counts(log)
    verdict = quiz._judged(quiz.questions[0], [Work(cell["id"], cell["source"]) for cell in cells[:3]], True)
    assert ("`STEP` comes from a demonstration" in verdict.summary) == (not mark)


def test_the_tag_exempts_neither_an_answer_nor_a_test(tmp_path, forks):
    lesson = ["rows = []", code(solution("def add(): rows.append(1)"), SKIP), code("add()\nassert rows", SKIP)]
    quiz = Quiz(tmp_path, [*lesson, solution("def size(): return len(rows)"), "assert size() == 1"], forks)
    assert quiz.grade(quiz.filled("def add(): rows.append(2)", "def size(): return len(rows)")) == [1, 1]


def test_release_explains_a_test_that_needs_a_demonstration(tmp_path):
    save(tmp_path / "solutions" / NAME, [code("N = 4", SKIP), MAJORITY, "assert majority(N) == 3"])
    with pytest.raises(LearnerError, match=f"`N` comes from a demonstration \\(tagged {SKIP}\\)"):
        questions.outdated(tmp_path)


def test_a_demonstration_stays_skipped_in_a_file_of_release_1_9_0(tmp_path):
    save(tmp_path / "solutions" / NAME, [code("print('demo')", SKIP), MAJORITY, MAJORITY_TESTS])
    labsupport("release", "--extra", tmp_path)
    path = tmp_path / "lessons/lab_checks/l60_quiz/questions.json"
    [question] = released(path.parent).questions
    [name] = [cell.name for cell in question.script.cells if cell.role == "skipped"]
    path.write_text(json.dumps(json.loads(path.read_text().replace('"skipped"', '"given"')) | {"skipped": [name]}))
    assert released(path.parent).questions == [question]


def test_release_names_a_slow_cell_until_it_is_tagged(tmp_path, capsys):
    log = tmp_path / "runs"
    demonstration = f"import time\ntime.sleep({questions.SLOW_CELL_S})\n{logging(log, 'demo')}"
    lesson = [MAJORITY, MAJORITY_TESTS, "assert majority(5) == 3"]
    save(tmp_path / "solutions" / NAME, [demonstration, *lesson])
    questions.outdated(tmp_path)
    [line] = [line for line in capsys.readouterr().out.splitlines() if "import time" in line]
    assert "for each learner" in line and "each failed answer" in line and line.endswith(SKIP)

    log.unlink()
    save(tmp_path / "solutions" / NAME, [code(demonstration, SKIP), *lesson])
    assert SKIP not in labsupport("release", "--extra", tmp_path)
    lessons = tmp_path / "lessons"
    save(lessons / NAME, answered(lessons / NAME, {"60.1": MAJORITY}))
    shutil.copy(ROOT / "lessons" / "test_exercises.py", lessons)
    done = run(ROOT, "-m", "pytest", str(lessons), "--rootdir", str(lessons), "-k", "60.1 or 60.2")
    assert "2 passed" in done.stdout, done.stdout + done.stderr
    assert not counts(log)
