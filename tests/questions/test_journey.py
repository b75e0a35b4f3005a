"""Questions go from an instructor's notebook through a learner's edition to marks, by the ordinary commands."""

import re
import shutil

import nbformat
import pytest
from testbook import testbook

from tests import test_own_exercise as full
from tests.grading.review.serving import fields, request, served
from tests.questions.authoring import (
    ACQUIRE,
    ACQUIRE_TESTS,
    MAJORITY,
    MAJORITY_TESTS,
    NAME,
    PAGE,
    REDIS,
    answered,
    code,
    grade,
    hidden,
    labsupport,
    save,
    solution,
    text,
)

RIGHT = {"60.1": MAJORITY, "60.2": ACQUIRE}
WRONG = {"60.1": "def majority(n): return (n + 1) // 2", "60.2": ACQUIRE.replace(", ex=30", "")}


def points(results):
    return {learner: [one["points"] for one in own.values()] for learner, own in results.items()}


def submit(folder, course, learners, name=NAME):
    for learner, answers in learners.items():
        save(folder / "class" / learner / name, answered(course / "lessons" / name, answers))


def files_with(text, folder):
    return [path for path in folder.rglob("*") if path.is_file() and text.encode() in path.read_bytes()]


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("our-course")
    save(folder / "solutions" / NAME, [MAJORITY, code(MAJORITY_TESTS, "points-2"), REDIS, ACQUIRE, ACQUIRE_TESTS])
    assert "60.2 acquire (1 point, Redis, hidden tests)" in labsupport("release", "--extra", folder)
    return folder


def test_a_learner_fails_edits_and_passes_without_the_instructors_folder(course, tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    lessons = shutil.copytree(course / "lessons", tmp_path / "lessons")
    assert not [path for secret in ("// 2", "nx=True", ".ttl(") for path in files_with(secret, lessons)]
    with testbook(str(lessons / NAME), timeout=600, resources={"metadata": {"path": str(lessons)}}) as book:

        def card(index, answer=""):
            book.inject(answer)
            return book.execute_cell(index)["outputs"][-1]["data"]["text/plain"]

        book.execute_cell([0, 1, 3])
        assert MAJORITY_TESTS in book.cells[2].source
        assert card(2).startswith("NOT STARTED 60.1")
        assert "line 3" in card(2, "def majority(n):\n    if n == 3: return 2\n    raise NotImplementedError")
        assert "\n".join(card(2, WRONG["60.1"]).splitlines()[:4]) in PAGE
        assert "`majority` has not changed" in card(2)
        assert card(2, MAJORITY).startswith("PASS 60.1")
        book.inject("client.set('lock', 'an experiment')")
        assert card(5, ACQUIRE).startswith("PASS 60.2")
        assert "Hidden tests" in card(5)
        assert "✓ 60.1" in book.inject("print(progress())").output_text


def test_a_broken_answer_costs_only_its_own_question(course, tmp_path):
    learners = {
        "right": RIGHT,
        "wrong": WRONG | {"check-60-1": "assert True", "check-60-2": ""},
        "syntax": RIGHT | {"60.1": "def majority(n):\n    return n //"},
        "exit": RIGHT | {"60.1": f"{MAJORITY}\nimport os\nos._exit(0)"},
        "loop": RIGHT | {"60.1": f"{MAJORITY}\nwhile True: print('PASS 60.1')"},
    }
    submit(tmp_path, course, learners)
    results = grade(tmp_path, course)
    assert points(results) == {"right": [2, 1], "wrong": [0, 0], "syntax": [0, 1], "exit": [0, 1], "loop": [0, 1]}
    reasons = {"wrong": "assert 2 == 3", "syntax": "SyntaxError", "exit": "exited before", "loop": "still running"}
    for learner, reason in reasons.items():
        assert reason in str(results[learner]["60.1"])
    assert not files_with("seed=", tmp_path / "out" / "learners")
    assert files_with("a hidden test failed", tmp_path / "out" / "learners")
    assert [path.name for path in files_with(".ttl(", tmp_path / "out")] == ["journal.jsonl"]
    with served(tmp_path / "out") as (url, _):
        for page in ("mark?learner=wrong", "exercise?exercise=60.2", "answer?learner=wrong&exercise=60.2+v1"):
            shown = request(f"{url}{page}&assignment=60")[1]
            assert "client.ttl(" in shown and "assert 0 &lt; -1" in shown, page
        feedback = request(f"{url}feedback?learner=wrong&assignment=60")[1]
        assert "a hidden test failed" in feedback and ".ttl(" not in feedback


def test_a_forgotten_extra_is_the_first_advice(course, tmp_path):
    submit(tmp_path, course, {"ada": RIGHT})
    printed = " ".join(labsupport("grade", tmp_path / "class", "--out", tmp_path / "out", status=1).split())
    assert printed.index("grade again with --extra") < printed.index("ask the learner")


def test_pack_names_the_question_and_the_line_of_a_syntax_error_once(course, tmp_path):
    lessons = shutil.copytree(course / "lessons", tmp_path / "lessons")
    save(lessons / NAME, answered(lessons / NAME, RIGHT | {"60.1": "def majority(n):\n    return n //"}))
    printed = labsupport("pack", "60", cwd=lessons, status=1)
    assert re.findall("Warning: (.*)", printed) == ["a cell for 60.1 is not valid Python at line 2: return n //"]


@pytest.mark.long
def test_pack_finds_a_renamed_notebook_of_questions(course, tmp_path):
    labsupport("release", "--extra", course, "--for-learners", tmp_path / "edition", "--lessons", "60")
    lessons = tmp_path / "edition" / "lessons"
    save(lessons / "mine.ipynb", answered(lessons / NAME, RIGHT))
    assert "In mine.ipynb, the grader finds" in labsupport("pack", "60", cwd=lessons.parent)


def test_an_open_review_follows_a_corrected_question(tmp_path):
    course = tmp_path / "own"
    solved = course / "solutions" / NAME
    outdated = "The course or your tests have changed"
    save(solved, [MAJORITY, code(f"{MAJORITY_TESTS}\n{hidden('assert majority(7) == 4')}", "points-2")])
    labsupport("release", "--extra", course)
    submit(tmp_path, course, {"ada": {"60.1": MAJORITY}})
    grade(tmp_path, course)
    with served(tmp_path / "out") as (url, _):

        def exported():
            assert request(f"{url}export", {})[0] == 200
            return request(f"{url}export?written=yes")[1]

        solved.write_text(solved.read_text().replace("points-2", "points-3"))
        labsupport("release", "--extra", course)
        labsupport("grade", "--out", tmp_path / "out", "--regrade", "--jobs", 1)
        assert outdated not in exported()
        assert "3 of 3 points" in (tmp_path / "out" / "learners" / "ada.html").read_text("utf-8")

        solved.write_text(solved.read_text().replace("(7) == 4", "(9) == 5"))
        assert outdated in labsupport("grade", "--out", tmp_path / "out", "--jobs", 1)
        assert outdated in exported()

        [module] = course.glob("lessons/lab_checks/*/lesson.py")
        module.write_text(f"{module.read_text()}# An edit\n")
        status, message = request(f"{url}export", {})
        assert status == 400 and "start it again" in message


def test_nbgraders_notebooks_need_only_new_names(tmp_path):
    spare = "def spare(n): return n - majority(n)"
    uses_it = "old = majority\ndel majority\nwith pytest.raises(NameError):\n    spare(3)\nmajority = old"
    cells = [
        code("import pytest\nSIZE = 4", grade_id="size", locked=True),
        code(MAJORITY, grade_id="majority", solution=True),
        code("assert majority(SIZE) == 3", grade_id="even", grade=True, points=1.0),
        code(spare, grade_id="spare", solution=True),
        code(hidden("assert spare(5) == 2"), grade_id="five", grade=True, points=0.5),
        code(uses_it, grade_id="uses it", grade=True, points=0.25),
        code("ours = 1", grade_id="manual", grade=True, solution=True, points=2),
    ]
    essay = nbformat.v4.new_markdown_cell("ours", metadata=cells[-1].metadata)
    for cell in (*cells, essay):
        del cell["id"]
    course = tmp_path / "own"
    save(course / "solutions" / NAME, cells)
    save(course / "solutions" / "61_essay.ipynb", [essay])
    listing = labsupport("release", "--extra", course)
    assert "61.1 Written answer (2 points, you mark it in the review)" in listing
    assert not files_with("ours", course / "lessons")
    ada = {"majority": MAJORITY, "spare": spare, "manual": "my_example = spare(7)"}
    ben = {"size": "SIZE = 5", "majority": WRONG["60.1"], "spare": "def spare(n): return (n - 1) // 2"}
    submit(tmp_path, course, {"ada": ada, "ben": ben})
    submit(tmp_path, course, {"ada": {"manual": "Quorums overlap."}, "ben": {"manual": "No idea."}}, "61_essay.ipynb")
    assert points(grade(tmp_path, course, status=1)) == {"ada": [1, 0.5, 0.25, 0, 0], "ben": [0, 0.5, 0, 0, 0]}
    with served(tmp_path / "out") as (url, _):

        def decide(learner, lesson, typed):
            """Save a form, and return the page afterward."""
            page = f"{url}mark?learner={learner}&assignment={lesson}"
            assert request(f"{url}mark", fields(request(page)[1]) | typed)[0] == 200
            return request(page)[1]

        assert "<small>undecided" in decide("ada", 60, {"points": "0.25"})
        page = decide("ada", 60, {"mark-60.4 v1": "1.5"})
        assert "3.5 of 3.75 points" in page and page.count("my_example") == 1
        assert "<ins>SIZE = 5</ins>" in decide("ben", 60, {"mark-60.4 v1": "0"})  # His only other edit.
        assert "Quorums overlap." in decide("ada", 61, {"mark-61.1 v1": "2"})
        page = request(f"{url}exercise?assignment=61&exercise=61.1")[1]
        assert "No idea." in page and request(f"{url}exercise", fields(page) | {"mark": "0"})[0] == 200
    assert points(grade(tmp_path, course)) == {"ada": [1, 0.5, 0.25, 1.5, 2], "ben": [0, 0.5, 0, 0, 0]}
    summary = " ".join(re.sub("<[^>]+>", " ", (tmp_path / "out" / "index.html").read_text("utf-8")).split())
    assert "61.1 Written answer 1 2 1 1 0 0" in summary  # One answer has passed, one has failed, and none is unknown.


def test_the_files_beside_a_notebook_reach_the_tests_and_only_named_inputs_reach_learners(tmp_path):
    total = "def total(name):\n    Path('sum.log').open('a').write(str(sum(load(name))))\n    return sum(load(name))"
    tests = "assert total('data/a.bin') == 256\nassert Path('sum.log').read_text() == '256'\n"
    tests += hidden("import secret\nassert total('data/secret.bin') == secret.SUM")
    course = tmp_path / "own"
    given = "from pathlib import Path\nfrom helper import load"
    save(course / "solutions" / NAME, [text("![](ring.png) Write mine.py."), given, solution(total), tests])
    public = {"helper.py": b"def load(name): return open(name, 'rb').read()", "data/a.bin": b"\xff\1", "ring.png": b""}
    private = {"secret.py": b"SUM = 7", "data/secret.bin": b"\3\4", "sum.log": b"256", "mine.py": b""}
    (course / "solutions" / "data").mkdir()
    for name, content in (public | private).items():
        (course / "solutions" / name).write_bytes(content)
    assert "only the hidden tests get: data/secret.bin, secret.py" in labsupport("release", "--extra", course)
    assert [name for name in public | private if (course / "lessons" / name).exists()] == list(public)
    assert not files_with("secret", course / "lessons")
    submit(tmp_path, course, {"ada": {"60.1": total}, "ben": {"60.1": total.replace("sum(load(name))", "256")}})
    (tmp_path / "class" / "ada" / "helper.py").write_text("load = None")
    assert points(grade(tmp_path, course)) == {"ada": [1], "ben": [0]}


def test_an_earlier_lesson_with_nbgraders_metadata_keeps_its_marks(tmp_path):
    course = full.write_course(tmp_path / "own")
    path = course / "solutions" / full.NOTEBOOK
    cells = nbformat.read(path, 4).cells
    cells[1].metadata.nbgrader = {"grade_id": "tokens", "solution": True}
    cells[2].metadata.nbgrader = {"grade_id": "tokens-test", "grade": True, "points": 7}
    cells += [
        code(MAJORITY, grade_id="majority", solution=True),
        code(f"{MAJORITY_TESTS}\n{hidden('assert majority(86420)')}", grade_id="test", grade=True, points=2),
        nbformat.v4.new_markdown_cell("Ours", metadata={"nbgrader": {"solution": True, "grade": True, "points": 1}}),
    ]
    save(path, cells)
    assert "give it the tag points-2" in labsupport("release", "--extra", course)
    assert not files_with("86420", course / "lessons")
    learners = {"ada": {cells[1].id: full.SOLUTION}, "ben": {cells[1].id: full.FORGETFUL, cells[3].id: MAJORITY}}
    submit(tmp_path, course, learners, full.NOTEBOOK)
    assert points(grade(tmp_path, course)) == {"ada": [3], "ben": [0]}

    cells[4].metadata.tags = ["points-2"]
    save(path, cells)
    assert "50.2 majority (2 points, hidden tests)" in labsupport("release", "--extra", course)
    labsupport("release", "--extra", course, "--check")


@pytest.mark.long
def test_a_question_is_added_next_week_and_its_solution_is_handed_out(course, tmp_path):
    own = shutil.copytree(course, tmp_path / "own")
    edition = tmp_path / "edition"
    release = ("release", "--extra", own, "--for-learners", edition, "--lessons", "60")
    save(own / "solutions" / "61_exam.ipynb", [solution("q = 86420"), "assert q == 86420"])
    labsupport(*release)
    assert not files_with("q == 86420", edition)
    assert "60.2" in labsupport("progress", "--json", cwd=edition)
    assert [path.name for path in files_with("0 < client.ttl(", edition)] == ["writing-an-exercise.md"]
    learner = shutil.copytree(edition, tmp_path / "learner")
    save(learner / "lessons" / NAME, answered(edition / "lessons" / NAME, WRONG))
    tested = labsupport("pytest", "lessons", "-k", "60", cwd=learner, status=1)
    assert "1 failed, 1 passed" in tested and "assert 2 == 3" in tested
    save(learner / "lessons" / NAME, answered(edition / "lessons" / NAME, RIGHT))
    (tmp_path / "class").mkdir()
    labsupport("pack", "60", "--out", tmp_path / "class" / "ada.zip", cwd=learner)

    solved = own / "solutions" / NAME
    save(solved, [solution("nodes = 2 * 2 + 1"), "assert nodes == 5", *nbformat.read(solved, 4).cells])
    assert "60.3 was added" in labsupport("grade", learner, "--out", tmp_path / "early", "--extra", own, status=2)
    assert "60.3 nodes (1 point, new" in labsupport(*release, "--solutions", "60.1")
    assert files_with("n // 2 + 1", edition / "lessons") and not files_with("nodes = 2 * 2", edition)
    assert "tests of 60.3 are new" in labsupport("update", "--from", learner, cwd=edition)
    assert "2 passed, 1 skipped" in labsupport("pytest", "lessons", "-k", "60", cwd=edition)
    [results] = grade(tmp_path, own).values()
    assert (results["60.1"]["points"], results["60.2"]["points"], results["60.3"]["waived"]) == (2, 1, True)


@pytest.mark.long
def test_each_answer_gets_an_empty_nats_and_rabbitmq(tmp_path):
    announce = "async def announce(): await client.publish('news', b'hi')"
    send = "def send(channel): channel.basic_publish('', 'jobs', b'job')"
    cells = [
        "import nats, pika\nfrom labsupport import Nats, RabbitMQ",
        "server = Nats.shared().start(external=False)\nclient = await nats.connect(server.url)",
        solution(announce),
        "news = await client.subscribe('news')\nawait announce()\nassert (await news.next_msg(20)).data == b'hi'",
        solution(send),
        "with RabbitMQ() as broker:\n"
        "    channel = pika.BlockingConnection(pika.URLParameters(broker.url)).channel()\n"
        "    channel.confirm_delivery()\n"
        "    channel.queue_declare('jobs', durable=True)\n"
        "    send(channel)\n"
        "    assert channel.queue_declare('jobs', passive=True).method.message_count == 1",
    ]
    course = tmp_path / "own"
    save(course / "solutions" / NAME, cells)
    labsupport("release", "--extra", course)
    learners = {
        "ada": {"60.1": announce, "60.2": send},
        "ben": {"60.1": announce.replace("hi", "ho"), "60.2": send},
        "cy": {"60.1": announce, "60.2": send.replace("jobs", "other")},
    }
    submit(tmp_path, course, learners)
    assert points(grade(tmp_path, course)) == {"ada": [1, 1], "ben": [0, 1], "cy": [1, 0]}


def test_a_test_cell_with_a_magic_counts_as_edited_only_after_an_edit(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    save(tmp_path / "solutions" / NAME, [MAJORITY, "%time n = majority(4)\nassert n == 3"])
    labsupport("release", "--extra", tmp_path)
    lessons = tmp_path / "lessons"
    with testbook(str(lessons / NAME), timeout=600, resources={"metadata": {"path": str(lessons)}}) as book:
        book.execute_cell(0)
        assert "edited ones" not in str(book.execute_cell(2)["outputs"])
        book.cells[2].source += "\nassert n"
        assert "edited ones" in str(book.execute_cell(2)["outputs"])
