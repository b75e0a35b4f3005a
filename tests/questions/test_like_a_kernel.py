"""Generated notebooks earn the same marks from the grader, from ``%%check`` and in a real kernel."""

import random

import nbformat
import pytest
from testbook import testbook

from tests.questions.authoring import code, solution
from tests.questions.marking import Quiz

# Each has given cells, a solution, tests, and further answers that may be right or wrong. `X` makes its names unique.
KINDS = [
    (
        ["rowsX = []\ndef grantX(until): rowsX.append(until)", "grantX(5)\ngrantX(50)"],
        "def expireX(now): rowsX[:] = [one for one in rowsX if one >= now]",
        "expireX(10)\nassert all(one >= 10 for one in rowsX)",
        ["def expireX(now): pass", "def expireX(now): rowsX.remove(5)", "def expireX(now): return ("],
    ),
    (
        [],
        "ownersX = {k: k % 3 for k in range(6)}",
        "assert ownersX[4] == 1",
        [([], "ownersX = {}", [f"for k in range(6):\n    ownersX[k] = k % {n}"]) for n in (2, 3)],
    ),
    (
        [],
        "def handleX(op): return 'pong'",
        "assert handleX('ping') == 'pong'",
        [
            (["seenX = {}\ndef addX(op, to): seenX[op] = to", call], "def handleX(op): return seenX.get(op)", [])
            for call in ("addX('ping', 'pong')", "addX('pong', 'ping')", "%time addX('ping', 'pong')")
        ],
    ),
    (
        ["import random", "random.seed(7)"],
        "delayX = random.uniform(150, 300)",
        "assert abs(delayX - 198.574915) < 1e-5",
        ["delayX = 150 + 150 * random.random()", "random.random()\ndelayX = random.uniform(150, 300)"],
    ),
    (
        ["import time"],
        "def nowX(): return time.time()",
        "assert nowX() > 0, 'return the time'",
        [(["from time import time"], "def nowX(): return time()", []), "from time import time\nnowX = time.time"],
    ),
    (
        ["limitsX = {'replicas': 1}"],
        "limitsX['replicas'] = 3",
        "assert limitsX['replicas'] == 3",
        ["limitsX = {'replicas': 3}", "limitsX.update(replicas=2)", ([], "pass", ["limitsX['replicas'] += 2"])],
    ),
    (
        [],
        "from heapq import heappush as pushX",
        "timers = [5]\npushX(timers, 2)\nassert timers[0] == 2",
        ["from bisect import insort as pushX", "pushX = list.append", "import heapq"],
    ),
    (
        ["%%writefile baseX.py\nONE = 1"],
        "%%writefile quorumX.py\n" + solution("from baseX import ONE\ndef majority(n): return n // 2 + ONE"),
        "import quorumX\nassert quorumX.majority(4) == 3",
        [
            f"%%writefile {name}X.py\ndef majority(n): return {n}"
            for name, n in [("quorum", 3), ("quorum", 2), ("q", 3)]
        ],
    ),
    (
        ["!echo 3 > sizeX.txt", "%env NODESX=2"],
        "sizeX = int(open('sizeX.txt').read()) + 2",
        "%%capture\nassert sizeX == 5",
        [
            "lines = !cat sizeX.txt\nn = %env NODESX\nsizeX = int(lines[0]) + int(n)",
            "%%time\nsizeX = 4",
            "%%capture\nsizeX = 5",
        ],
    ),
    ([], "6 * 7", "assert _ == 42", ["40 + 2", "41", "x = 1 / 0\n42"]),
    (
        ["from __future__ import annotations"],
        "class ClockX:\n    def merge(self, other): return other",
        "assert ClockX().merge(1)",
        ["class ClockX:\n    def merge(self, other: ClockX): return other\nClockX().merge()", "1 / 0\nClockX = int"],
    ),
    (
        ["import asyncio\nqueueX = asyncio.Queue()", "await queueX.put(1)"],
        "async def takeX(): return queueX.get_nowait()",
        "assert await takeX() == 1",
        ["loop = asyncio.get_event_loop()\ntakeX = lambda: loop.create_task(queueX.get())", "async def takeX(): pass"],
    ),
    (
        [],
        "def toleratedX(n): return (n - 1) // 2",
        "sum(toleratedX(n) == f for n, f in [(3, 1), (4, 1), (5, 2), (6, 2)]) / 2",
        ["def toleratedX(n): return n // 2", "def toleratedX(n): return 9", "def toleratedX(n): return n // 0"],
    ),
]
CONNECT = "import redis\nfrom labsupport import Redis\ndef connect(server): return redis.from_url(server.url)"
# These depend on what ran before the tests. Each is one or two questions of the same form as above.
STORIES = {
    "a server's state across tests": [
        (
            [CONNECT, "clientX = connect(Redis.shared().start())"],
            "def lockX(): return clientX.set('lockX', 1, nx=True)",
            "assert lockX()",
            ["def lockX(): return clientX.setnx('lockX', 2)"],
        ),
        (
            [],
            "def freeX(): clientX.delete('lockX')",
            "freeX()\nassert not clientX.exists('lockX')",
            ["def freeX(): clientX.delete('other')", "def freeX(): clientX.get('lockX')"],
        ),
    ],
    "several servers": [
        (
            [CONNECT, "replicasX = [connect(Redis().start()) for _ in range(2)]"],
            "def writeX(): return [one.set('x', 1) for one in replicasX]",
            "writeX()\nassert all(one.get('x') for one in replicasX)",
            ["def writeX(): replicasX[0].set('x', 1)", "def writeX(): replicasX[1].set('x', 1)"],
        ),
    ],
    "a pause in a helper": [
        (
            ["import time\nleasesX = {}\ndef waitX(): time.sleep(0.6)"],
            "def renewX(owner): leasesX[owner] = time.monotonic()",
            "renewX('bob')\nassert 'bob' in leasesX",
            ["def renewX(owner): leasesX.setdefault(owner, time.monotonic())"],
        ),
        (
            ["renewX('ann')\nwaitX()\nbeforeX = time.monotonic()\nrenewX('ann')"],
            "def latestX(owner): return leasesX[owner]",
            "assert latestX('ann') > beforeX - 0.5",
            [],
        ),
    ],
    "random numbers": [
        (
            ["import random"],
            "def drawX(): return 0",
            "assert drawX() < 1\nsum(drawX() < 0.5 for _ in range(1024)) / 512",
            ["def drawX(): return random.random()", "def drawX(): return random.uniform(0, 0.9)"],
        ),
    ],
    "a helper below an earlier test": [
        ([], "def halfX(n): return n // 2", "for sizeX in (4, 5):\n    assert halfX(sizeX) == 2", ["halfX = abs"]),
        ([], "quorumX = 4", "assert quorumX == 4", [(["sizeX = 7"], "quorumX = sizeX // 2 + 1", [])]),
    ],
}
SCRATCH = ["1 / 0", "x = (", "print('x' * 100_000)", "%pwd;", "k = n = None", "import math\nundefined"]


def numbered(part, number):
    return part.replace("X", str(number)) if isinstance(part, str) else [numbered(one, number) for one in part]


def generated(chance, story):
    """Return a lesson of a story and two other questions, and the answers of one learner."""
    lesson, answers = [], []
    groups = [story, *([kind] for kind in chance.sample(KINDS, 2))]
    chance.shuffle(groups)
    for number, kind in ((number, kind) for number, group in enumerate(groups) for kind in group):
        given, solved, tests, others = numbered(kind, number)
        marked = solved if solved.startswith("%%") else solution(solved)
        lesson += [*given, marked, code(tests, grade_id=f"test-{len(answers)}", grade=True, points=2)]
        answer = chance.choice([solved, *others, *others])
        above, own, below = ([], answer, []) if isinstance(answer, str) else answer
        answers.append(([*chance.sample(SCRATCH, chance.randrange(3)), *above], own, below))
    return lesson, answers


@pytest.fixture(scope="module")
def kernel():
    with testbook(nbformat.v4.new_notebook(), allow_errors=True, timeout=600, startup_timeout=600) as book:
        yield book


def marks_in(kernel, cells, folder):
    """Run a notebook from top to bottom, and mark its test cells by nbgrader's rules."""
    folder.mkdir()
    kernel.inject(
        f"%reset -f\nimport os, sys\nos.chdir({str(folder)!r})\nsys.path_importer_cache.clear()\n"
        "for name in [name for name in sys.modules if name[:-1] in ('quorum', 'base')]: del sys.modules[name]\n"
        "get_ipython().compile.reset_compiler_flags()\n"
        "for server in __import__('labsupport').running_services(): server.stop()\n__import__('random').seed(0)"
    )
    marks = []
    for cell in cells[1:]:
        first, _, rest = cell["source"].partition("\n")
        is_test = first.startswith("%%check")
        kernel.cells.append(nbformat.v4.new_code_cell(rest if is_test else cell["source"]))
        outputs = kernel.execute_cell(len(kernel.cells) - 1)["outputs"]
        if is_test:
            scores = [float(one["data"]["text/plain"]) for one in outputs if one.output_type == "execute_result"]
            marks.append(0 if any(one.output_type == "error" for one in outputs) else min([*scores, 2]))
    return marks


@pytest.mark.parametrize("seed", [*range(9), *(pytest.param(n, marks=pytest.mark.long) for n in range(9, 80))])
def test_the_marks_are_those_of_a_real_kernel(seed, kernel, forks, tmp_path):
    lesson, answers = generated(random.Random(seed), list(STORIES.values())[seed % len(STORIES)])
    quiz = Quiz(tmp_path, lesson, forks)
    cells = quiz.filled(*answers)
    expected = marks_in(kernel, cells, tmp_path / "kernel")
    results = quiz.results(cells)
    assert [0 if one == "queue" else one for one in results] == expected, answers
    # Only this answer leaves data that fails the right answer to a later question.
    assert results.count("queue") == ("leases" in repr(answers) and "setdefault" in repr(answers)), answers
    assert quiz.check(cells, has_ids=bool(seed % 2)) == expected, answers
