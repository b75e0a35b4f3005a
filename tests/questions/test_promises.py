"""Where a question's mark differs from that of a plain run, the difference protects the tests or a right answer."""

import json
import math

import pytest
from testbook import testbook

from labsupport.documents import conversion
from labsupport.errors import LearnerError
from labsupport.instructor.edition import questions
from labsupport.observe.child import process
from labsupport.questions import trying
from labsupport.questions.script import Work
from tests.questions.authoring import MAJORITY, MAJORITY_TESTS, NAME, code, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

WRONG = "def majority(n): return (n + 1) // 2"
ACQUIRE = "def acquire(owner): return locks.setdefault('lock', owner) == owner"
RELEASE = "def count(): return len(locks)"
LOCKS = ["locks = {}", solution(ACQUIRE), "assert acquire('ann')", solution(RELEASE), "assert count() == 1"]
FREE = [*LOCKS[:3], solution("def free(): locks.clear()"), "free()\nassert not locks"]
EXPIRE = "def expire(): rows.clear()"
TABLE = "rows = []\ndef grant(n): rows.append(n)"


def graded(tests, points=4):
    return code(tests, grade_id="tests", grade=True, points=points)


@pytest.mark.parametrize(
    ("lesson", "answers", "marks"),
    [
        (LOCKS, [ACQUIRE, RELEASE], [1, 1]),
        (LOCKS, [([], ACQUIRE, ["print(acquire('bob'))"]), RELEASE], [1, 1]),
        (LOCKS, [f"{ACQUIRE}\nacquire('ann')", RELEASE], [1, 1]),
        (LOCKS, [([], ACQUIRE, ["locks['lock'] = 'bob'"]), (["import os\nos._exit(1)"], RELEASE, [])], [1, 1]),
        (LOCKS, [([], "def acquire(owner): pass", ["acquire(1)"]), "def count(): return 0"], [0, 0]),
        # A retry leaves out nothing that an earlier test needs to take the lock.
        (FREE, [(["KEY = 'lock'"], ACQUIRE.replace("'lock'", "KEY"), []), "def free(): pass"], [1, 0]),
        (FREE, [([], "def acquire(owner): pass", [ACQUIRE]), "def free(): pass"], [1, 0]),
        # An earlier test's variable does not replace the learner's, and a later test still sees it.
        (
            [MAJORITY, "k = 3\nassert majority(k) == 2", solution("def q(): return 5"), "assert q() == 5"],
            [(["k = 5"], MAJORITY, []), "def q(): return k"],
            [1, 1],
        ),
        (
            [MAJORITY, "k = 3\nassert majority(k) == 2", solution("q = 3"), "assert q == k"],
            [(["k = 5"], MAJORITY, []), "q = 5"],
            [1, 0],
        ),
        # No given statement is left out.
        (
            [
                f"{TABLE}\nlog = []",
                "grant(5)",
                solution(EXPIRE),
                "log.append(expire)",
                "expire()\nassert not rows and log",
            ],
            ["def expire(): pass"],
            [0],
        ),
        # An earlier answer has filled the table, so no retry may leave it out.
        (
            [
                TABLE,
                solution("grant(5)"),
                code("assert rows", "points-1"),
                solution(EXPIRE),
                "expire()\nassert not rows",
            ],
            ["grant(7)", (["print(1)"], "def expire(): pass", ["expire()"])],
            [1, 0],
        ),
        (
            ["rows = []", solution("def add(): rows.append(1)"), "add()\nassert rows", "add()\nassert len(rows) == 2"],
            ["def add(): rows.append(2)"],
            [1, 1],
        ),
        (["N = 5", solution("def q(): return 3"), "assert 2 * q() > N"], ["N = 1\ndef q(): return 1"], [0]),
        (["N = 5", solution("def q(): return 3"), "assert q() == N - 2"], ["N = 9\ndef q(): return N - 2"], [1]),
        (
            [MAJORITY, MAJORITY_TESTS, "print(majority(3) + 1)\nN = 5", solution("q = 3"), "assert q == N - 2"],
            ["def majority(n): pass", "q = 3"],
            [0, 1],
        ),
        (
            ["data = [2, 1]", solution("def least(): return min(data)"), "assert least() == 1 and data == [2, 1]"],
            ["data = [2, 1]\ndef least(): return data.pop()"],
            [0],
        ),
        (
            ["N = 3\nrows = []", solution("rows.append(N)"), code("assert rows == [N]", "points-1")],
            ["N = 1\nrows.append(1)"],
            [0],
        ),
        (["N = 5", solution("q = 3"), "assert q == 3"], [(["N = 7"], "q = N - 2", [])], [1]),
        (["N = 5\ndef ok(q): return q > N", solution("q = 6"), "assert ok(q)"], ["N = 0\nq = 1"], [0]),
        (
            ["import time", solution("f = time.time"), "assert f() <= time.time()"],
            ["from time import time\nf = lambda: time()"],
            [1],
        ),
        ([solution("q = [1]"), "assert all(q) and sum(q) == 1"], [(["sum = 0"], "q = [1]", [])], [1]),
        ([solution("q = [1]"), "assert all(q)"], ["all = len\nq = [0]"], [0]),
        ([MAJORITY, MAJORITY_TESTS], [([], MAJORITY, ["for majority in range(3): pass"])], [1]),
        ([MAJORITY, graded("import sys\nif majority(4) != 3: print('wrong', file=sys.stderr)")], [WRONG], [0]),
        (
            [MAJORITY, graded("assert majority(3)")],
            ["import warnings\ndef majority(n): return warnings.warn('x') or 1"],
            [4],
        ),
        ([MAJORITY, graded("assert majority(3)\nmajority(8)")], [WRONG], [4]),
        ([MAJORITY, graded("assert majority(3)\nmajority(4)")], [MAJORITY], [4]),
        ([MAJORITY, graded("assert majority(3)\nmajority(4)")], [WRONG], [2]),
        ([MAJORITY, code("assert majority(3)\nmajority(4)", "points-3")], [WRONG], [3]),
        ([MAJORITY, graded("4 - 5 * (majority(4) != 3)")], [WRONG], [0]),
        ([MAJORITY, graded("assert majority(3)\n-majority(4)")], [MAJORITY], [4]),
    ],
)
def test_the_grader_and_the_learners_check_give_the_promised_marks(tmp_path, forks, lesson, answers, marks):
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(*answers)
    assert [quiz.grade(cells), quiz.check(cells, has_ids=True), quiz.check(cells, has_ids=False)] == [marks] * 3


@pytest.mark.parametrize(
    ("edit", "answer", "mark"),
    [
        ("cases = []\ncases.append(3)", WRONG, 0),
        ("cases = [3]\ncases.append(4)\ncases.clear()", WRONG, 0),
        ("cases = [3]\ncases.append(4)\nimport math", "def majority(n): return math.floor(n / 2) + 1", 1),
        ("cases = [3]\ncases.append(4", MAJORITY, 1),
    ],
)
def test_an_edited_given_cell_adds_helpers_and_changes_no_value(tmp_path, forks, edit, answer, mark):
    lesson = ["cases = [3]\ncases.append(4)", MAJORITY, "for n in cases:\n    assert 2 * majority(n) > n"]
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(answer)
    cells[1] = cells[1] | {"source": edit}
    assert [quiz.grade(cells), quiz.check(cells, has_ids=True), quiz.check(cells, has_ids=False)] == [[mark]] * 3


def test_hidden_tests_give_the_score(tmp_path, forks):
    quiz = Quiz(
        tmp_path, [MAJORITY, graded(f"score = majority(3)\n{hidden('score += majority(4) - 1')}\nscore")], forks
    )
    assert [quiz.grade(quiz.filled(answer)) for answer in (MAJORITY, WRONG)] == [[4], [3]]


@pytest.mark.parametrize("endless", ["while True: pass", "!sleep 1000"])
def test_an_endless_statement_costs_only_its_own_question(tmp_path, forks, monkeypatch, endless):
    quiz = Quiz(tmp_path, [MAJORITY, MAJORITY_TESTS, solution("q = majority(5)"), "assert q == 3"], forks)
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 1.0)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 0.2)
    assert quiz.grade(quiz.filled(f"{MAJORITY}\n{endless}", "q = majority(5)")) == [0, 1]


def test_an_earlier_test_that_hangs_is_awaited_once_and_still_defines_its_names(tmp_path, forks, monkeypatch):
    log = tmp_path / "runs"
    lesson = [MAJORITY, f"{MAJORITY_TESTS}\nassert majority(5) == 3\nN = 3", solution("q = 3"), "assert q == N"]
    quiz = Quiz(tmp_path, lesson, forks)
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 1.0)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 0.2)
    endless = f"def majority(n):\n    open({str(log)!r}, 'a').write('x')\n    while True: pass"
    work = [Work(quiz.cells[1]["id"], endless), Work(quiz.cells[3]["id"], "q = 3")]
    assert quiz._judged(quiz.questions[1], work, False)
    assert log.read_text() == "x"
    assert "waited for the tests of 60.1" in quiz._judged(quiz.questions[1], work, True).summary


UNSOLVED = "def free(): raise NotImplementedError"
HELD = ["locks = {}", FREE[3], f"locks['lock'] = 'ann'\n{FREE[4]}", solution(ACQUIRE), "assert acquire('bob')"]


@pytest.mark.parametrize(("last", "is_named"), [(ACQUIRE, True), ("def acquire(owner): pass", False)])
def test_a_failure_names_an_earlier_test_that_failed_on_the_same_data(tmp_path, forks, last, is_named):
    quiz = Quiz(tmp_path, HELD, forks)
    work = [Work(quiz.cells[index]["id"], one) for index, one in zip(quiz.answers, [UNSOLVED, last], strict=True)]
    verdict = quiz._judged(quiz.questions[1], work, True)
    assert not verdict and ("The tests of 60.1 ran first" in verdict.summary) == is_named


def test_the_hidden_tests_of_an_earlier_question_run_only_before_hidden_tests(tmp_path, forks):
    first = ["seen = []", solution("def add(n): seen.append(n)"), f"add(1)\n{hidden('add(86420)')}\nassert seen"]
    last = f"assert total()\n{hidden('assert total() == 86421')}"
    quiz = Quiz(tmp_path, [*first, solution("def total(): return sum(seen)"), "assert total() < 9", last], forks)
    assert "86420" not in quiz.solved.public.text()
    answers = ["def add(n): seen.append(n)", "def total(): return sum(seen)"]
    cells = quiz.filled(*answers)
    assert quiz.grade(cells) == quiz.check(cells, has_ids=True) == [1, 1, 1]
    for question, body in zip(quiz.questions[1:], ["1 / 0", "1"], strict=True):
        sources = [answers[0], f"def total(): return print(seen) or {body}"]
        work = [Work(quiz.cells[index]["id"], source) for index, source in zip(quiz.answers, sources, strict=True)]
        verdict = quiz._judged(question, work, False)
        assert not verdict and "86420" not in json.dumps(verdict.as_json())


@pytest.mark.parametrize(("answer", "mark"), [("leader = max(votes)", 1), ("leader = min(votes)", 0)])
def test_an_answer_below_an_untouched_starter_gets_its_given_data(tmp_path, forks, answer, mark):
    quiz = Quiz(tmp_path, [f"votes = [3, 5]\n{solution('leader = max(votes)')}", "assert leader == 5"], forks)
    cells = quiz.filled(([], quiz.cells[1]["source"], [answer]))
    assert [quiz.grade(cells), quiz.check(cells, has_ids=True), quiz.check(cells, has_ids=False)] == [[mark]] * 3


def test_a_learners_own_server_does_not_make_two_given_ones_share(tmp_path, forks):
    given = "clients = [redis.from_url(Redis().start().url) for _ in range(2)]"
    lesson = ["import redis\nfrom labsupport import Redis", given, solution("def put(): clients[0].set('x', 1)")]
    quiz = Quiz(tmp_path, [*lesson, "put()\nassert [one.exists('x') for one in clients] == [1, 0]"], forks)
    cells = quiz.filled("def put(): clients[0].set('x', 2)")
    cells.insert(2, code("mine = Redis().start()"))
    assert quiz.grade(cells) == [1]


@pytest.mark.parametrize("tests", ["assert late == []", f"assert late is not None\n{hidden('assert late == []')}"])
def test_a_verdict_says_if_the_tests_pass_only_without_some_of_the_learners_code(tmp_path, forks, tests):
    quiz = Quiz(tmp_path, [solution("late = []"), tests], forks)
    for added, is_told in [("print(late)", False), ("late.append(1)", True)]:
        work = [Work(quiz.cells[1]["id"], "late = []"), Work("", added)]
        verdict = quiz._judged(quiz.questions[0], work, False)
        assert verdict and ("only without your experiments" in verdict.summary) == is_told


ADD = ["rows = []", solution("def add(): rows.append(1)"), "add()\nassert rows"]


@pytest.mark.parametrize(
    ("lesson", "note"),
    [
        ([*ADD, solution(EXPIRE), "expire()\nassert not rows"], ""),
        (
            [*ADD[:2], code(ADD[2], "points-1"), MAJORITY, graded("majority(6) - len(rows)")],
            "60.2 gives the solution only 3",
        ),
        (["import random", solution("q = random.random()"), "assert q < 0.5"], "a solution fails with some random"),
    ],
)
def test_release_notes_what_may_surprise_the_author(tmp_path, capsys, monkeypatch, lesson, note):
    monkeypatch.setattr(questions, "SLOW_CELL_S", math.inf)  # On a busy machine, any cell can be slow.
    save(tmp_path / "solutions" / NAME, lesson)
    questions.outdated(tmp_path)
    notes = [line.strip() for line in capsys.readouterr().out.splitlines()[1:] if not line.endswith(")")]
    assert [line[: len(note) or None] for line in notes] == ([note] if note else [])


def test_a_pause_after_a_call_of_the_answer_is_kept(tmp_path, forks):
    lease = "def lease(): return time.time() + {}"
    lesson = [
        "import time",
        solution(lease.format(3600)),
        "until = lease()",
        "time.sleep(0.6)",
        "assert until > time.time()",
    ]
    quiz = Quiz(tmp_path, lesson, forks)
    assert quiz.grade(quiz.filled(lease.format(0.5))) == [0]


def test_an_answer_that_is_an_import_stays_out_of_the_released_file(tmp_path, forks):
    first = [solution("from heapq import heappush as push"), code("push([], 1)", "points-1")]
    quiz = Quiz(tmp_path, [*first, MAJORITY, "push([], 1)\nassert majority(3)"], forks)
    assert "heapq" not in quiz.solved.public.text()


def test_a_server_that_no_test_uses_does_not_start(tmp_path, forks):
    given = "from labsupport import Kafka\nbroker = Kafka().start()\nurl = broker.url\nN = 4"
    quiz = Quiz(tmp_path, [given, MAJORITY, "assert majority(N) == 3"], forks)
    assert quiz.grade(quiz.filled(MAJORITY)) == [1]


def test_an_answer_is_judged_as_it_was_last_run(tmp_path, forks):
    quiz = Quiz(tmp_path, ["rows = []", solution("rows.append(1)"), code("assert rows == [1]", "points-1")], forks)
    _, given, own, _ = (cell["id"] for cell in quiz.cells)
    history = [Work(own, "rows.append(2)"), Work(given, "rows = []"), *[Work(own, "rows.append(1)")] * 2]
    assert quiz._judged(quiz.questions[0], history, True)


@pytest.mark.parametrize("marker", ["###BEGIN SOLUTION", "# BEGIN SOLUTION", "## BEGIN SOLUTION ##"])
def test_nbgraders_spellings_of_a_marker_keep_the_given_code(tmp_path, forks, marker):
    source = MAJORITY.replace("### BEGIN SOLUTION", marker).replace("### END SOLUTION", marker.replace("BEGIN", "END"))
    quiz = Quiz(tmp_path, [code(source, grade_id="own", solution=True), graded(MAJORITY_TESTS)], forks)
    assert quiz.cells[1]["source"] == conversion.without_solution(MAJORITY, "")


@pytest.mark.parametrize(
    ("lesson", "words"),
    [
        ([*LOCKS[:4], "assert count() == 0"], "solution of 60.2.*assert 1 == 0.*passes without the earlier tests"),
        ([*LOCKS[:2], "acquire('bob')", LOCKS[2]], r"solution of 60.1.*The given `acquire\('bob'\)` runs first"),
        (
            [*LOCKS[:2], hidden(LOCKS[2]), *LOCKS[3:]],
            "solution of 60.2.*needs an earlier hidden test",
        ),
        ([*ADD, solution("rows.append(2)"), code("assert rows", "points-1")], "starter of 60.2.*an earlier test"),
        (["import os\nos._exit(0)", *LOCKS], r"the given `os._exit\(0\)` ends the process.*skip-execution"),
    ],
)
def test_release_refuses_what_fails_from_top_to_bottom_and_names_the_cause(tmp_path, lesson, words):
    save(tmp_path / "solutions" / NAME, lesson)
    with pytest.raises(LearnerError, match=f"(?s){words}"):
        questions.outdated(tmp_path)


def test_the_check_replays_no_statement_that_failed_or_was_interrupted(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    save(tmp_path / "solutions" / NAME, [MAJORITY, MAJORITY_TESTS])
    labsupport("release", "--extra", tmp_path)
    lessons = tmp_path / "lessons"
    log = tmp_path / "runs"
    options = {"timeout": 600, "allow_errors": True, "resources": {"metadata": {"path": str(lessons)}}}
    with testbook(str(lessons / NAME), **options) as book:

        def card(*sources):
            for source in sources:
                book.cells.append(code(source))
                book.execute_cell(len(book.cells) - 1)
            return json.dumps(book.execute_cell(2)["outputs"][-1]["data"]["text/plain"])

        book.execute_cell(0)
        book.inject(f"def fail(kind):\n    open({str(log)!r}, 'a').write('x')\n    raise kind")
        assert "interrupted" in card(f"{MAJORITY}\nfail(KeyboardInterrupt)")
        assert "PASS" in card("\nONE = 1\nfail(ValueError)\nONE = 2", "def majority(n): return n // 2 + ONE\n1 / 0")
        assert log.read_text() == "xx"
