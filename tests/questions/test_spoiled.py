"""A failure goes to the queue exactly if other cells, which the question does not use, have caused it."""

import json
import random

import pytest

from labsupport.observe.child import process
from labsupport.questions import trying
from tests.questions.authoring import NAME, answered, code, grade, hidden, labsupport, save, solution
from tests.questions.marking import Quiz

SAMPLES = "samples = [30, 250, 10, 120, 20]"
MEDIAN = "def median(values): return sorted(values)[len(values) // 2]"
SORTING = "def median(values):\n    values.sort()\n    return values[len(values) // 2]"
SLOW = "def first_slow(values): return next(one for one in values if one > 100)"
SLOW_TEST = "assert first_slow(samples) == 250"
LATENCY = [SAMPLES, solution(MEDIAN), "assert median(samples) == 30", solution(SLOW), SLOW_TEST]
ACQUIRE = "def acquire(owner): return locks.setdefault('lock', owner) == owner"
OTHER_KEY = ACQUIRE.replace("'lock'", "'other'")
FREE = "def free(): return locks.pop('lock', None) is not None"
LOCKS = ["locks = {}", solution(ACQUIRE), "assert acquire('ann') and 'lock' in locks", solution(FREE)]
LOCKS += ["assert free() and not locks"]
BLANK = "def acquire(owner):\n    raise NotImplementedError"
MODULE = "%%writefile quorum.py\ndef majority(n): return n // 2 + 1"
QUORUM = [
    "%%writefile quorum.py\n" + solution(MODULE.partition("\n")[2]),
    "import quorum\nassert quorum.majority(4) == 3",
]
QUORUM[1] = code(QUORUM[1], "points-1")
HALF = "def half(n): return n // 2"
LIMITED = SLOW.replace("100", "LIMITS[0]")
WAITING = "def waiting(jobs): return jobs.qsize()"
# The test gives any other thread the time to take its job.
JOBS = [
    "import queue, threading\njobs = queue.Queue()",
    solution(WAITING),
    "jobs.put(1)\nfor other in threading.enumerate()[1:]:\n    other.join()\nassert waiting(jobs) == 1",
]
DRAINS = "def worker(): jobs.get()\nt = threading.Thread(target=worker, daemon=True)\nt.start()"
SCORED = "sum([first_slow(samples) == 250, first_slow([100, 101]) == 101, first_slow([200]) == 200])"


@pytest.mark.parametrize(
    ("lesson", "answers", "results"),
    [
        # A right, a wrong and a blank answer leave other data than the solution does.
        (LATENCY, [SORTING, SLOW], [1, "queue"]),
        (LOCKS, [OTHER_KEY, FREE], [0, "queue"]),
        (LOCKS, [BLANK, FREE], [0, "queue"]),
        (LOCKS, ["def acquire(owner: return", FREE], [0, "queue"]),
        (LOCKS, [([], BLANK, [OTHER_KEY]), FREE], [0, "queue"]),
        ([*LATENCY[:4], f"assert first_slow([101])\n{hidden(SLOW_TEST)}"], [SORTING, SLOW], [1, "queue"]),
        (
            [f"{SAMPLES}\n{solution(MEDIAN)}", *LATENCY[2:]],
            [f"{SAMPLES}\n{SORTING}", SLOW],
            [1, "queue"],
        ),
        (
            [
                "rows = []",
                solution("rows.append(1)"),
                code("assert rows", "points-1"),
                solution("n = len(rows)"),
                "assert n == 1",
            ],
            ["rows += [1, 1]", "n = len(rows)"],
            [1, "queue"],
        ),
        (LATENCY, [([], MEDIAN, [SORTING]), SLOW], [1, "queue"]),
        (
            [f"{SAMPLES}\n{solution('middle = sorted(samples)[2]')}", "assert middle == 30", *LATENCY[3:]],
            [f"{SAMPLES}\nsamples.sort()\nsamples = list(samples)\nmiddle = samples[2]", SLOW],
            [1, "queue"],
        ),
        (LATENCY, [f"next = 0\n{MEDIAN}", SLOW], [1, "queue"]),
        (LATENCY, [f"x = (1,\n 2); LIMIT = 100\n{SORTING}", SLOW.replace("100", "LIMIT")], [1, "queue"]),
        (
            LATENCY,
            [f"from operator import gt as max\n{SORTING}", SLOW.replace("one > 100", "max(one, 100) is True")],
            [1, "queue"],
        ),
        # A name that the answer defines again is not the earlier answer's.
        (
            [SAMPLES, solution("answer = 30"), "assert answer == 30", solution("answer = 250"), "assert answer == 250"],
            [f"{SORTING}\nanswer = median(samples)", f"{SLOW}\nanswer = first_slow(samples)"],
            [1, "queue"],
        ),
        (
            [
                *LATENCY[:2],
                "result = median(samples)\nassert result == 30",
                solution("slow = 250"),
                "assert slow == 250",
            ],
            [SORTING, "result = [one for one in samples if one > 100]\nslow = result[0]"],
            [1, "queue"],
        ),
        # The answer keeps the imports and the helpers that the learner put into the other cell.
        (
            LATENCY,
            [
                f"import operator\nLIMIT = {{}}\nLIMIT['ms'] = 100\n{SORTING}",
                SLOW.replace("one > 100", "operator.gt(one, LIMIT['ms'])"),
            ],
            [1, "queue"],
        ),
        (LATENCY, [f"LIMIT = 10\n{SORTING}", SLOW.replace("100", "LIMIT")], [1, 0]),
        # It gets no import and no helper that only the other solution has.
        (
            [SAMPLES, solution(f"import math\n{MEDIAN}"), *LATENCY[2:]],
            [MEDIAN, SLOW.replace("100", "math.floor(100)")],
            [1, 0],
        ),
        ([SAMPLES, solution(f"LIMIT = 100\n{MEDIAN}"), *LATENCY[2:]], [MEDIAN, SLOW.replace("100", "LIMIT")], [1, 0]),
        # The answer or its test uses the learner's own earlier answer.
        (LOCKS, [OTHER_KEY, f"{FREE} and not acquire is None"], [0, 0]),
        ([*LOCKS[:4], "acquire('ann')\nassert free()"], [OTHER_KEY, FREE], [0, 0]),
        ([*LOCKS[:4], "def hold(): acquire('ann')", "hold()\nassert free()"], [BLANK, FREE], [0, 0]),
        (
            [solution(HALF), "assert half(5) == 2", solution("q = half(5) + 1"), "assert q == 3"],
            ["half = abs", "q = half(5) + 1"],
            [0, 0],
        ),
        ([solution("n = 5"), "assert n == 5", solution("q = n // 2"), "assert q == 2"], ["pass", "q = n // 2"], [0, 0]),
        (
            [*QUORUM, solution("import quorum\nq = quorum.majority(5)"), "assert q == 3"],
            [MODULE.replace("+ 1", ""), "import quorum\nq = quorum.majority(5)"],
            [0, 0],
        ),
        (
            [
                "class Node: pass",
                solution(HALF),
                "Node.half = half",
                "assert half(5) == 2",
                solution("q = 2"),
                "assert q == 2",
            ],
            ["def half(n): return n", "q = Node.half(5)"],
            [0, 0],
        ),
        (
            [solution("rows = []\nrows.append(1)"), "assert rows == [1]", solution("n = len(rows)"), "assert n == 1"],
            ["rows = []\nrows.extend([1, 1])", "n = len(rows)"],
            [0, 0],
        ),
        # An added cell has spoiled the data, even that of a first question.
        (JOBS, [([DRAINS], WAITING, [])], ["queue"]),
        (JOBS, [([DRAINS.replace("t = ", "").replace("\nt.start()", ".start()")], WAITING, [])], ["queue"]),
        (JOBS, [([f"ZERO = [0]\n{DRAINS}"], f"{WAITING} + ZERO[0]", [])], ["queue"]),
        ([JOBS[0], solution(HALF), "assert half(5) == 2", *JOBS[1:]], [([], HALF, [DRAINS]), WAITING], [1, "queue"]),
        (JOBS, [([DRAINS], f"{WAITING} - 9", [])], [0]),
        (JOBS, [([], WAITING, [DRAINS])], [1]),
        (LATENCY[:1] + LATENCY[3:], [(["least = samples.pop(1)"], SLOW, [])], [1]),
        # The answer keeps the added cells that prepare it, also indirectly.
        (LATENCY, [SORTING, (["LIMITS = [100]"], LIMITED, [])], [1, "queue"]),
        (LATENCY, [SORTING, (["LIMITS = []\ndef add(n): LIMITS.append(n)", "add(100)"], LIMITED, [])], [1, "queue"]),
        (
            LATENCY,
            [SORTING, (["%%writefile own.py\nLIMITS = [100]"], f"from own import LIMITS\n{LIMITED}", [])],
            [1, "queue"],
        ),
        (JOBS, [([DRAINS], f"{WAITING} * t.is_alive()", [])], [0]),
        # The answer itself is wrong.
        (LOCKS, [ACQUIRE.replace("owner", "who"), "def free(): return True"], [1, 0]),
        (LOCKS, [OTHER_KEY, "def free(): return True"], [0, 0]),
        (LATENCY, [SORTING, "def first_slow(values): return values[0]"], [1, 0]),
        # Partial credit waits only if it would be higher.
        (
            [*LATENCY[:2], code(LATENCY[2], "points-1"), LATENCY[3], code(SCORED, grade_id="t", grade=True, points=3)],
            [SORTING, SLOW.replace(">", ">=")],
            [1, "queue"],
        ),
        (
            [*LATENCY[:2], code(LATENCY[2], "points-1"), LATENCY[3], code(SCORED, grade_id="t", grade=True, points=3)],
            [MEDIAN.replace("values", "v"), SLOW.replace(">", ">=")],
            [1, 2],
        ),
    ],
)
def test_only_a_failure_that_other_answers_caused_waits(tmp_path, forks, lesson, answers, results):
    quiz = Quiz(tmp_path, lesson, forks)
    assert quiz.results(quiz.filled(*answers)) == results


# Each question works on its own list. An answer is right or wrong, and may also empty the list of another question.
def generated(chance):
    """Return a lesson, a learner's answers, and the results that follow from how they were made."""
    count = chance.randint(2, 4)
    lesson = [f"data = [[n, n] for n in range({count})]"]
    answers, results, is_right, emptied, calls = [], [], [], {}, []
    for n in range(count):
        lesson += [
            solution(f"def total{n}(): return sum(data[{n}]) + len(data[{n}])"),
            f"assert total{n}() == {2 * n + 2}",
        ]
        kind = chance.choice(["right", "right", "wrong", "blank"])
        victim = chance.randrange(n + 1, count) if n + 1 < count and chance.random() < 0.5 else None
        callee = chance.randrange(n) if n and chance.random() < 0.3 else None
        lines = [f"data[{victim}].clear()"] * (victim is not None) + [f"total{callee}"] * (callee is not None)
        lines.append(f"return 2 * len(data[{n}]) * {n + 1} // 2 + {int(kind == 'wrong') * 99}")
        is_blank = kind == "blank"
        answers.append(f"def total{n}():\n    " + ("raise NotImplementedError" if is_blank else "\n    ".join(lines)))
        is_right.append(kind == "right")
        calls.append(set() if is_blank or callee is None else {callee, *calls[callee]})
        if victim is not None and not is_blank:
            emptied.setdefault(victim, set()).add(n)
        culprits = emptied.get(n, set())
        results.append(0 if not is_right[n] or culprits & calls[n] else "queue" if culprits else 1)
    return lesson, answers, results


@pytest.mark.parametrize("seed", [*range(12), *(pytest.param(n, marks=pytest.mark.long) for n in range(12, 100))])
def test_generated_answers_wait_exactly_if_an_unused_answer_has_spoiled_them(seed, forks, tmp_path):
    lesson, answers, results = generated(random.Random(seed))
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(*answers)
    assert quiz.results(cells) == results, answers
    assert quiz.check(cells, has_ids=True) == [0 if one == "queue" else one for one in results], answers


def test_the_earlier_answer_may_be_deleted_or_duplicated_or_have_lost_its_id(tmp_path, forks):
    quiz = Quiz(tmp_path, LOCKS, forks)
    cells = quiz.filled(OTHER_KEY, FREE)
    first = quiz.answers[0]
    deleted = [*cells[:first], *cells[first + 1 :]]
    duplicated = [*cells[: first + 1], *cells[first:]]
    without_ids = [{"cell_type": "code", "metadata": {}, "source": cell["source"]} for cell in cells]
    assert list(map(quiz.results, (deleted, duplicated, without_ids))) == [[0, "queue"]] * 3


def test_an_earlier_test_that_hung_runs_again_with_the_solution(tmp_path, forks, monkeypatch):
    quiz = Quiz(tmp_path, LOCKS, forks)
    monkeypatch.setattr(trying, "TIME_LIMIT_S", 1.0)
    monkeypatch.setattr(process, "BUSY_LOOP_CPU_S", 0.2)
    assert quiz.results(quiz.filled("def acquire(owner):\n    while True: pass", FREE)) == [0, "queue"]


def test_a_trial_that_reaches_the_time_limit_leaves_the_verdict(tmp_path, forks, monkeypatch):
    quiz = Quiz(
        tmp_path,
        [*LATENCY[:2], code(LATENCY[2], "points-1"), LATENCY[3], code(SCORED, grade_id="t", grade=True, points=3)],
        forks,
    )
    test = trying.Tester.test

    def test_until_the_limit(tester, script, work, files):
        if "solutions" in work:
            tester.answer.interrupted.set()
        return test(tester, script, work, files)

    monkeypatch.setattr(trying.Tester, "test", test_until_the_limit)
    assert quiz.results(quiz.filled(SORTING, SLOW)) == [1, 2]


def test_grade_queues_a_spoiled_server_and_shows_no_solution(tmp_path):
    secret = "a-word-of-the-solution"
    given = "import redis\nfrom labsupport import Redis\nclient = redis.from_url(Redis.shared().start().url)"
    free = "def free():\n    print(client.get('lock'))\n    return client.delete('lock')"
    lesson = [given, solution(f"def acquire(): return client.set('lock', {secret!r})"), "assert acquire()"]
    save(tmp_path / "own/solutions" / NAME, [*lesson, solution(free), "assert free() == 1"])
    labsupport("release", "--extra", tmp_path / "own")
    work = {
        "ada": {"60.1": "def acquire(): return client.set('other', 1)", "60.2": free},
        "ben": {"60.2": free},
        "cy": {"60.2": "def free(): raise ValueError(client.get('lock'))"},
    }
    for name, answers in work.items():
        save(tmp_path / "class" / name / NAME, answered(tmp_path / "own/lessons" / NAME, answers))
    found = grade(tmp_path, tmp_path / "own", status=1)
    assert {
        name: (one["60.2"]["points"], "other answers" in one["60.2"].get("review", "")) for name, one in found.items()
    } == {
        "ada": (0, True),
        "ben": (0, True),
        "cy": (0, False),
    }
    assert not [
        path for path in (tmp_path / "out").rglob("*") if path.is_file() and secret.encode() in path.read_bytes()
    ]

    (tmp_path / "out/changes.csv").write_text("learner,lesson,mark\nada,60.2,1\nben,60.2,0\n")
    found = grade(tmp_path, tmp_path / "own")
    assert [found[name]["60.2"]["points"] for name in work] == [1, 0, 0], json.dumps(found)
