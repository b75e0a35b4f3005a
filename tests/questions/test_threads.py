"""A test fails with the threads that it starts, and with no others, in the grader and in the learner's own check."""

from unittest import mock

import pytest

from labsupport.instructor.grading.execution.causes import reason_for_review
from tests.questions.authoring import NAME, answered, code, grade, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

GIVEN = """import functools, sys, threading
def in_thread(target):
    thread = threading.Thread(target=target)
    thread.start()
    thread.join()"""
RIGHT = "def take(): return 1"
CLIENT = "def client():\n    assert take() == 1\nin_thread(client)"


@pytest.mark.parametrize(
    ("tests", "answer", "mark"),
    [
        (CLIENT, RIGHT, 1),
        (CLIENT, "def take(): return 2", 0),
        (CLIENT, "def take(): raise KeyError", 0),
        (CLIENT, "def take(wrong): return 1", 0),
        (CLIENT, "threading.excepthook = print\ndef take(): return 2", 0),
        ("assert take() == 1", "def take(): return in_thread(lambda: 1 / 0) or 1", 0),
        ("assert take() == 1", "def take(): return in_thread(sys.exit) or 1", 1),
        ("assert take() == 1", f"in_thread(lambda: 1 / 0)\n{RIGHT}", 1),
        # A test can expect an exception, with a hook of its own.
        ("seen = []\nthreading.excepthook = seen.append\nin_thread(lambda: take() / 0)\nassert seen", RIGHT, 1),
    ],
)
def test_an_uncaught_exception_in_a_new_thread_fails_the_test(tmp_path, forks, tests, answer, mark):
    quiz = Quiz(tmp_path, [GIVEN, solution(RIGHT), code(tests, "points-1"), solution("n = 1"), "assert n == 1"], forks)
    cells = quiz.filled(answer, "n = 1")
    assert quiz.results(cells) == quiz.check(cells, has_ids=True) == [mark, 1]


@pytest.mark.parametrize("answer", [f"start()\n{RIGHT}", "def take(): return start() or 1"])
def test_an_earlier_answers_leftover_thread_fails_no_test(tmp_path, forks, answer):
    given = f"{GIVEN}\ngo = threading.Event()\ndef start(): threading.Thread(target=lambda: go.wait() / 0).start()"
    waits = "go.set()\nfor other in threading.enumerate()[1:]:\n    other.join()\nassert n == 1"
    quiz = Quiz(tmp_path, [given, solution(RIGHT), "assert take() == 1", solution("n = 1"), waits], forks)
    cells = quiz.filled(answer, "n = 1")
    assert quiz.results(cells) == quiz.check(cells, has_ids=True) == [1, 1]


@pytest.mark.parametrize(
    ("given", "first", "second", "mark"),
    [
        ("", f"start()\n{RIGHT}", "n = 1", 1),
        ("", "def take(): return start() or 1", "n = 1", 1),
        # A server of the instructor's or of the answer's own may start a thread for each request.
        ("start()", RIGHT, "n = 1", 0),
        ("", RIGHT, "start()\nn = 1", 0),
    ],
)
def test_a_thread_belongs_to_the_cell_that_started_its_first_ancestor(tmp_path, forks, given, first, second, mark):
    timers = """go = threading.Event()
def tick():
    go.wait()
    in_thread(lambda: 1 / 0)
def start(): threading.Timer(0, tick).start()"""
    waits = "others = threading.enumerate()[1:]\ngo.set()\nfor other in others:\n    other.join()\nassert n == 1"
    cells = [f"{GIVEN}\n{timers}\n{given}", solution(RIGHT), "assert take() == 1", solution("n = 1"), waits]
    quiz = Quiz(tmp_path, cells, forks)
    filled = quiz.filled(first, second)
    assert quiz.results(filled) == quiz.check(filled, has_ids=True) == [1, mark]


def test_the_verdict_names_the_threads_exception_unless_the_test_is_hidden(tmp_path, forks):
    visible = "done = []\nin_thread(lambda: done.append(take(1)))\nassert done"
    secret = hidden("in_thread(lambda: take('a-secret'))")
    quiz = Quiz(tmp_path, [GIVEN, solution("def take(key): return 1"), f"{visible}\n{secret}"], forks)
    [[(verdict, _)]] = quiz.judged(quiz.filled("def take(key): return {}[key]"))
    assert "KeyError" in verdict.summary
    [[(verdict, _)]] = quiz.judged(quiz.filled("def take(key): return {1: 1}[key]"))
    assert "a hidden test raised KeyError" in verdict.summary and "a-secret" not in repr(verdict)


@pytest.mark.parametrize("deep", ["assert take(50_000)", hidden("assert take(50_000)")])
def test_a_thread_that_overflows_its_stack_goes_to_the_review(tmp_path, forks, deep):
    answer = """sys.setrecursionlimit(10**6)
def take(n):
    depth = functools.cache(lambda n: n and 1 + depth(n - 1))
    return in_thread(lambda: depth(n)) or 1"""
    quiz = Quiz(tmp_path, [GIVEN, solution("def take(n): return 1"), f"assert take(1)\n{deep}"], forks)
    [[(verdict, _)]] = quiz.judged(quiz.filled(answer))
    assert "overflowed its stack" in reason_for_review(verdict, mock.Mock())


def test_the_sandbox_has_room_for_many_threads_and_for_deep_recursion_in_one(tmp_path):
    answer = """def take():
    barrier = threading.Barrier(151)
    for _ in range(150):
        threading.Thread(target=barrier.wait).start()
    barrier.wait()
    depth = functools.cache(lambda n: n and 1 + depth(n - 1))
    sys.setrecursionlimit(10_000)
    found = []
    in_thread(lambda: found.append(depth(600)))
    plain = lambda n: n and 1 + plain(n - 1)
    in_thread(lambda: found.append(plain(2000)))
    return int(found == [600, 2000])"""
    save(tmp_path / "own/solutions" / NAME, [GIVEN, solution(RIGHT), "assert take() == 1"])
    labsupport("release", "--extra", tmp_path / "own")
    save(tmp_path / "class/ada" / NAME, answered(tmp_path / "own/lessons" / NAME, {"60.1": answer}))
    assert grade(tmp_path, tmp_path / "own")["ada"]["60.1"]["points"] == 1
