"""Where a question's mark differs from that of a plain run, the difference protects the tests or a right answer."""

import json

import pytest
from testbook import testbook

from labsupport.observe.child import process
from labsupport.publish import conversion, questions
from labsupport.questions import trying
from labsupport.questions.script import Work
from tests.questions.authoring import MAJORITY, MAJORITY_TESTS, NAME, code, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

WRONG = "def majority(n): return (n + 1) // 2"
ACQUIRE = "def acquire(owner): return locks.setdefault('lock', owner) == owner"
RELEASE = "def count(): return len(locks)"
LOCKS = ["locks = {}", solution(ACQUIRE), "assert acquire('ann')", solution(RELEASE), "assert count() == 0"]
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
        (LOCKS, [([], "def acquire(owner): pass", ["acquire(1)"]), "def count(): return 1"], [0, 0]),
        ([*LOCKS[:2], "acquire('bob')", *LOCKS[2:]], [ACQUIRE, RELEASE], [1, 1]),
        # The given trial call is left out, but not the call that fills the table.
        (
            [
                f"{TABLE}\nlog = []",
                "grant(5)",
                solution(EXPIRE),
                "log.append(expire)",
                "expire()\nassert not rows and not log",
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
    for question in quiz.questions:
        quiz.plan(question)
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 1.0)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 0.2)
    assert quiz.grade(quiz.filled(f"{MAJORITY}\n{endless}", "q = majority(5)")) == [0, 1]


def test_a_slow_given_statement_runs_only_for_tests_that_can_notice_it(tmp_path, forks):
    log = tmp_path / "runs"
    slow = (
        f"import time\n{TABLE}\ndef load():\n    time.sleep(0.6)\n    open({str(log)!r}, 'a').write('x')\n    grant(5)"
    )
    lesson = [slow, "load()", MAJORITY, MAJORITY_TESTS, solution(EXPIRE), "expire()\nassert not rows"]
    quiz = Quiz(tmp_path, lesson, forks)
    assert quiz.grade(quiz.filled(MAJORITY, EXPIRE)) == [1, 1]
    log.write_text("")
    assert quiz.grade(quiz.filled(MAJORITY, "def expire(): pass")) == [1, 0]
    assert log.read_text() == "x"


@pytest.mark.parametrize(
    ("effect", "clean", "test"),
    [
        ("os.environ['LEASE'] = 'ann'", "os.environ.pop('LEASE', None)", "'LEASE' not in os.environ"),
        ("Lease.owner = 'ann'", "Lease.owner = None", "not getattr(Lease, 'owner', None)"),
        ("seed(7)", "random.seed(8)", "random.random() != random.Random(7).random()"),
        ("os.mkdir('lease')", "shutil.rmtree('lease', ignore_errors=True)", "not Path('lease').exists()"),
    ],
)
def test_a_slow_given_statement_keeps_its_effect_on_a_library_a_class_or_a_folder(tmp_path, forks, effect, clean, test):
    imports = "import os, random, shutil, time\nfrom pathlib import Path\nfrom random import seed"
    given = f"{imports}\nclass Lease: pass\ndef load():\n    time.sleep(0.6)\n    {effect}"
    quiz = Quiz(tmp_path, [given, "load()", solution(f"def clean(): {clean}"), f"clean()\nassert {test}"], forks)
    assert quiz.grade(quiz.filled("def clean(): pass")) == [0]


def test_a_slow_given_statement_runs_for_every_test_on_a_server(tmp_path, forks):
    given = "import os\nfrom labsupport import Redis\nurl = Redis.shared().start().url\nos.environ['URL'] = url"
    fill = "import os, redis; one = redis.from_url(os.environ['URL']); one.blpop('jobs', 0.6); one.set('lock', 1)"
    lesson = [
        f"{given}\nimport redis, sys\nclient = redis.from_url(url)",
        f'!{{sys.executable}} -c "{fill}"',
        solution("def release(): client.delete('lock')"),
        "release()\nassert not client.exists('lock')",
    ]
    quiz = Quiz(tmp_path, lesson, forks)
    assert [quiz.grade(quiz.filled(f"def release(): {body}")) for body in ("client.flushall()", "pass")] == [[1], [0]]


def test_a_statement_is_not_slow_because_another_lesson_has_a_slow_one_like_it(tmp_path, forks):
    for pause in (0.6, 0):
        lesson = [f"import time\ndef load(): time.sleep({pause})", "load()", MAJORITY, MAJORITY_TESTS]
        quiz = Quiz(tmp_path / str(pause), lesson, forks)
        assert ((quiz.cells[2]["id"], 0) in quiz.plan(quiz.questions[0]).script.slow) == bool(pause)


@pytest.mark.parametrize("tests", ["assert late == []", f"assert late is not None\n{hidden('assert late == []')}"])
def test_a_verdict_says_if_the_tests_pass_only_without_some_of_the_learners_code(tmp_path, forks, tests):
    quiz = Quiz(tmp_path, [solution("late = []"), tests], forks)
    for added, is_told in [("print(late)", False), ("late.append(1)", True)]:
        work = [Work(quiz.cells[1]["id"], "late = []"), Work("", added)]
        verdict = quiz._judged(quiz.questions[0], work, False)
        assert verdict and ("only without your experiments" in verdict.summary) == is_told


def test_release_names_what_an_earlier_test_does_through_an_answer(tmp_path, forks):
    first = ["rows = []", solution("def add(): rows.append(1)"), "add()\nassert rows"]
    quiz = Quiz(tmp_path, [*first, solution(EXPIRE), "expire()\nassert not rows"], forks)
    assert "an earlier test cell does to `rows`" in quiz.plan(quiz.questions[1]).notes[0]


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


def test_release_names_each_difference_from_a_plain_run(tmp_path, capsys):
    lesson = [*LOCKS[:2], "acquire('bob')", code("locks.clear\nassert acquire('ann')", "points-1")]
    save(tmp_path / "solutions" / NAME, [*lesson, MAJORITY, graded("assert not locks\nmajority(4)")])
    questions.outdated(tmp_path)
    printed = capsys.readouterr().out
    for note in ("60.1 runs without `acquire('bob')`", "60.2 does not see what", "60.2 gives the solution only 3"):
        assert note in printed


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
