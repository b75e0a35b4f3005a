"""The manual's example of an instructor's own exercise is released, checked and graded, outside the package."""

import dataclasses
import json
import re
import shutil
import subprocess
import sys
import zipfile

import nbformat
import pytest
from testbook import testbook

from labsupport import LearnerError
from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Requirement
from labsupport.checks.run import run_check
from labsupport.environment import ROOT
from labsupport.instructor.edition.edition import write as write_edition
from labsupport.lessons import catalogue
from labsupport.view.cards import VERDICT_MIME
from tests.grading.review.serving import request, served
from tests.support.consent import consenting
from tests.workspace.clones import commit, git
from tests.workspace.editions import sources

PAGE = (ROOT / "docs" / "writing-an-exercise.md").read_text("utf-8").partition("\n## Full checks\n")[2]
LESSON, CHECK, SETUP, SOLUTION, CALL = re.findall(r"```python\n(.*?)\n```", PAGE, re.S)
EXAMPLES = ROOT / "docs" / "example-checks"
SCRIPTED_CHECK = (EXAMPLES / "scripted_tokens.py").read_text("utf-8")
FUNCTION_CHECK = (EXAMPLES / "dedupe.py").read_text("utf-8")
STAGED_LESSON = (EXAMPLES / "l51_shipping" / "lesson.py").read_text("utf-8")
BROKER_CHECK = (EXAMPLES / "l51_shipping" / "shipping.py").read_text("utf-8")
SHIPPER = (EXAMPLES / "ship_orders.py").read_text("utf-8")
FORGETFUL = SOLUTION.replace("ctx.save(token=self.token)", "pass")
NOTEBOOK = "50_tokens.ipynb"


def labsupport(*words, cwd=ROOT):
    return subprocess.run(
        [sys.executable, "-m", "labsupport", *consenting(words)], cwd=cwd, capture_output=True, text=True
    )


def write_course(folder, lesson=LESSON, solution=SOLUTION, call=CALL, name="l50_tokens", check=CHECK):
    checks = folder / "lessons" / "lab_checks" / name
    checks.mkdir(parents=True)
    (checks / "lesson.py").write_text(lesson)
    (checks / "tokens.py").write_text(check)
    cells = [
        nbformat.v4.new_code_cell(SETUP),
        nbformat.v4.new_code_cell(solution, metadata={"tags": ["exercise"]}),
        nbformat.v4.new_code_cell(call, metadata={"tags": ["check"]}),
    ]
    (folder / "solutions").mkdir()
    nbformat.write(nbformat.v4.new_notebook(cells=cells), folder / "solutions" / NOTEBOOK)
    return folder


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = write_course(tmp_path_factory.mktemp("our-course"))
    released = labsupport("release", "--extra", folder)
    assert released.stdout == f"wrote {folder}/lessons/{NOTEBOOK}\n", released.stderr
    return folder


def test_learners_receive_no_solution(course):
    text = (course / "lessons" / NOTEBOOK).read_text()
    assert "NotImplementedError" in text
    assert "ctx.save" not in text


def test_a_learner_checks_the_exercise_in_a_copy_of_the_lessons(course, tmp_path):
    lessons = shutil.copytree(course / "lessons", tmp_path / "lessons")
    with testbook(str(lessons / NOTEBOOK), timeout=600, resources={"metadata": {"path": str(lessons)}}) as notebook:

        def verdict(answer):
            notebook.inject(answer)
            outputs = notebook.execute_cell(2)["outputs"]
            found = outputs[-1]["data"][VERDICT_MIME]
            return found["outcome"], found["misconception"]

        notebook.execute_cell([0, 1])
        assert verdict("") == ("not started", "")
        assert verdict(FORGETFUL) == ("fail", "forgets_on_restart")
        with_a_note = SOLUTION.replace("self.token += 1", 'self.token += 1; ctx.note("token", value=self.token)')
        assert verdict(with_a_note) == ("pass", "")
        assert "about earlier tokens" in notebook.inject('print(hint("50.1"))').output_text


def add_exercise(folder):
    """Give the lesson a new introduction and a second exercise."""
    notebook = nbformat.read(folder / "solutions" / NOTEBOOK, 4)
    notebook.cells[0].source += "\n# This lesson now has two exercises."
    for cell in notebook.cells[1:3]:
        source = cell.source.replace("TokenServer", "SecondServer").replace("50.1", "50.2")
        notebook.cells.append(nbformat.v4.new_code_cell(source, metadata=cell.metadata))
    nbformat.write(notebook, folder / "solutions" / NOTEBOOK)
    second = "dataclasses.replace(LESSON.exercises[0], id='50.2', takes=('SecondServer',))"
    more = f"\nimport dataclasses\nLESSON = dataclasses.replace(LESSON, exercises=(*LESSON.exercises, {second}))\n"
    (folder / "lessons" / "lab_checks" / "l50_tokens" / "lesson.py").write_text(LESSON + more)


def test_the_edition_has_an_own_lesson_and_the_record_of_its_earlier_version(course, tmp_path):
    own = shutil.copytree(course, tmp_path / "own")
    shutil.copy(own / "solutions" / NOTEBOOK, own / "lessons" / "50_tokens-Copy1.ipynb")
    add_exercise(own)
    done = labsupport("release", "--for-learners", tmp_path / "course", "--extra", own, "--lessons", "50")
    assert "has lessons 00, 50" in done.stdout, done.stderr
    lessons = tmp_path / "course" / "lessons"
    assert sources(lessons / NOTEBOOK) == sources(own / "lessons" / NOTEBOOK)
    assert not any("self.token += 1" in path.read_text() for path in lessons.parent.rglob("50_tokens*"))
    [recorded] = json.loads((lessons / "lab_checks" / "l50_tokens" / "editions.json").read_text()).values()
    assert [len(cells) for cells in recorded.values()] == [3, 5]


@pytest.mark.long
def test_an_edition_brings_an_own_lesson_and_a_later_exercise_to_learners(tmp_path):
    own = write_course(tmp_path / "own")
    edition = tmp_path / "course"
    learner = tmp_path / "learner"
    name = f"lessons/{NOTEBOOK}"

    def succeed(*words, cwd=ROOT):
        done = labsupport(*words, cwd=cwd)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    git(tmp_path, "init", "course")
    succeed("release", "--for-learners", edition, "--extra", own, "--lessons", "50")
    commit(edition, {})
    git(tmp_path, "clone", "course", "learner")
    notebook = nbformat.read(learner / name, 4)
    notebook.cells[1].source = SOLUTION
    nbformat.write(notebook, learner / name)
    succeed("pack", "50", "--out", tmp_path / "ada.zip", cwd=learner)

    add_exercise(own)
    assert "editions.json" in succeed("release", "--for-learners", edition, "--extra", own, "--lessons", "01")
    commit(edition, {})
    with zipfile.ZipFile(tmp_path / "course.zip") as archive:
        archive.extractall(tmp_path / "unpacked")
    [unpacked] = tmp_path.glob("unpacked/course-*")
    assert "lab_checks" not in succeed("update", "--from", learner, cwd=unpacked)
    succeed("update", cwd=learner)
    for copy in (learner, unpacked):
        assert sources(copy / name) == sources(own / name) | {notebook.cells[1].id: SOLUTION}
        assert "50.2" in (copy / "lessons" / "lab_checks" / "l50_tokens" / "lesson.py").read_text()

    graded = succeed("grade", tmp_path / "ada.zip", "--out", tmp_path / "out", "--extra", own, "--json", "--jobs", 1)
    [paper] = json.loads(graded)["learners"][0]["lessons"]
    assert (paper["points"], paper["of"], paper["exercises"][1]["waived"]) == (3, 3, True)

    with pytest.raises(LearnerError, match="--extra"):
        write_edition(edition, [])
    (own / "lessons" / "conftest.py").write_text("")
    assert "would replace" in labsupport("release", "--for-learners", edition, "--extra", own).stderr


def test_the_grader_uses_the_instructors_check_and_not_a_submitted_one(course, tmp_path):
    for learner, answer in {"ada": SOLUTION, "ben": FORGETFUL}.items():
        folder = shutil.copytree(course / "lessons", tmp_path / "class" / learner)
        notebook = nbformat.read(folder / NOTEBOOK, 4)
        notebook.cells[1].source = answer
        nbformat.write(notebook, folder / NOTEBOOK)
        lenient = CHECK.replace("earlier < later", "True")
        (folder / "lab_checks" / "l50_tokens" / "tokens.py").write_text(lenient)
    graded = labsupport(
        "grade", tmp_path / "class", "--seed=7", "--out", tmp_path / "out", "--extra", course, "--json", "--jobs", 1
    )
    assert graded.returncode == 0, graded.stdout + graded.stderr
    marks = {
        learner["learner"]: [(mark["points"], mark["misconception"]) for mark in learner["lessons"][0]["exercises"]]
        for learner in json.loads(graded.stdout)["learners"]
    }
    assert marks == {"ada": [(3, "")], "ben": [(0, "forgets_on_restart")]}


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        ({"name": "l07_tokens"}, "another lesson already has"),
        ({"lesson": "LESSON = Lesson("}, "cannot be loaded: SyntaxError"),
        ({"lesson": ""}, "does not define the lesson"),
        ({"lesson": LESSON.replace('"50.1"', '"07.4"')}, "number the exercises 50.1"),
        ({"solution": SOLUTION.replace(" SOLUTION", " ANSWER")}, "learners would receive it"),
        ({"call": 'check("50.2", TokenServer)'}, 'check("50.1", TokenServer)'),
        ({"lesson": LESSON.replace('("TokenServer",)', '("TokenServer")')}, "with the comma"),
        ({"lesson": LESSON.replace("        ),\n    ),\n)", "        )\n    ),\n)")}, "after the only exercise"),
        ({"check": f"{CHECK}\n### BEGIN HIDDEN TESTS"}, "neither hides such tests"),
        ({"solution": f"{SOLUTION}\n### AUTOTEST TokenServer"}, "neither hides such tests"),
        ({"lesson": LESSON.replace(":TokenCheck", ":TokenChek")}, "names the class TokenChek"),
        ({"lesson": LESSON.replace(":TokenCheck", ".TokenCheck")}, "my_check:MyCheck"),
        ({"lesson": LESSON.replace(":TokenCheck", "")}, "my_check:MyCheck"),
        ({"check": "import missing_library"}, "No module named 'missing_library'"),
        ({"check": CHECK.replace("on_restart", "on_restrat")}, "names the misconception 'forgets_on_restrat'"),
        ({"check": CHECK.replace('="forgets_on_restart"', '={"forgets": True}')}, "listed: forgets_on_restart"),
    ],
)
def test_a_mistake_in_the_folder_is_explained_and_nothing_is_released(tmp_path, mistake, message):
    refused = labsupport("release", "--extra", write_course(tmp_path, **mistake))
    assert refused.returncode == 2
    assert message in refused.stderr
    assert not (tmp_path / "lessons" / NOTEBOOK).exists()


@pytest.mark.parametrize("subfolder", ["lessons", "solutions", "lessons/lab_checks", "lessons/lab_checks/l50_tokens"])
def test_a_subfolder_passed_as_extra_is_answered_with_the_right_folder(course, subfolder):
    with pytest.raises(LearnerError, match=rf"--extra {re.escape(str(course))}(?!/)"):
        catalogue.add_instructors_folder(course / subfolder)


def test_a_missing_extra_folder_is_reported(tmp_path):
    with pytest.raises(LearnerError, match="There is no folder"):
        catalogue.add_instructors_folder(tmp_path / "typo")


@pytest.mark.parametrize("look_up", [lambda: catalogue.find("50.1"), lambda: catalogue.lesson("50")])
def test_an_instructors_lesson_without_its_checks_is_explained(look_up):
    with pytest.raises(LearnerError, match="comes from your instructor"):
        look_up()


def test_the_commands_check_and_progress_find_the_exercise(course, tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    (tmp_path / "wrong.py").write_text(f"{SETUP}\n{FORGETFUL}")
    (tmp_path / "right.py").write_text(f"{SETUP}\n{SOLUTION}")
    failed = labsupport("check", "50.1", tmp_path / "wrong.py", "--extra", course)
    assert failed.returncode == 1 and "reused a token" in failed.stdout, failed.stdout + failed.stderr
    passed = labsupport("check", "50", tmp_path / "right.py", cwd=course)
    assert passed.returncode == 0, passed.stdout + passed.stderr
    assert "✓ 50.1" in labsupport("progress", "--extra", course).stdout


def test_the_check_command_finds_a_lesson_with_any_free_number(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    write_course(tmp_path, lesson=LESSON.replace("50_", "40_").replace("50.1", "40.1"), name="l40_tokens")
    (tmp_path / "right.py").write_text(f"{SETUP}\n{SOLUTION}")
    passed = labsupport("check", "40.1", "right.py", cwd=tmp_path)
    assert passed.returncode == 0, passed.stdout + passed.stderr


def test_the_grader_shows_the_exception_of_a_broken_check(course, tmp_path):
    broken = write_course(tmp_path / "course", check=CHECK.replace("self.random.randint", "self.random.rand_int"))
    shutil.copyfile(course / "lessons" / NOTEBOOK, broken / "lessons" / NOTEBOOK)
    notebook = nbformat.read(course / "lessons" / NOTEBOOK, 4)
    notebook.cells[1].source = SOLUTION
    (tmp_path / "class" / "ada").mkdir(parents=True)
    nbformat.write(notebook, tmp_path / "class" / "ada" / NOTEBOOK)
    graded = labsupport(
        "grade", tmp_path / "class", "--seed=7", "--out", tmp_path / "out", "--extra", broken, "--jobs", 1
    )
    assert graded.returncode == 1, graded.stdout + graded.stderr
    assert "has no attribute 'rand_int'" in graded.stdout
    assert "correct it, and run the same command again" in graded.stdout


def test_a_rejected_folder_leaves_the_course_as_it_was(tmp_path):
    before = catalogue.lesson_modules()
    with pytest.raises(LearnerError, match="contains no lesson"):
        catalogue.add_lessons(tmp_path)
    with pytest.raises(LearnerError, match="another lesson"):
        catalogue.add_lessons(write_course(tmp_path, name="l07_tokens") / "lessons" / "lab_checks")
    assert catalogue.lesson_modules() == before
    assert catalogue.extra_checks() is None


def test_a_forks_lesson_whose_number_the_course_has_taken_is_reported(tmp_path, monkeypatch):
    for name in ("l20_replication", "l21_ours", "l21_telethon"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "lesson.py").touch()
    monkeypatch.setattr(catalogue, "BUILT_IN", tmp_path)
    with pytest.raises(LearnerError, match="l21_ours and l21_telethon"):
        catalogue.lesson_modules.__wrapped__()


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (SOLUTION, ("pass", "", "")),
        (FORGETFUL, ("fail", "forgets_on_restart", "(item 2)")),
        (SOLUTION.replace("+= 1", "+= 0"), ("fail", "", "(item 2)")),
        (SOLUTION.replace("ctx.reply(message, Token(self.token))", "pass"), ("fail", "", "(item 1)")),
    ],
    ids=["right", "forgets", "never counts", "silent"],
)
def test_the_scripted_check_tells_the_answers_apart(tmp_path, monkeypatch, answer, expected):
    (tmp_path / "scripted_tokens.py").write_text(SCRIPTED_CHECK)
    monkeypatch.syspath_prepend(tmp_path)
    names = {}
    exec(LESSON, names)
    exercise = dataclasses.replace(names["LESSON"].exercises[0], checked_by="scripted_tokens:ScriptedTokenCheck")
    verdict = run_check(exercise, Answer(exercise.takes, "source", f"{SETUP}\n{answer}".encode()), seed=1)
    assert (verdict.outcome.value, verdict.misconception, verdict.requirement[-8:]) == expected, verdict


RIGHT_DEDUPE = "def dedupe(ids): return list(dict.fromkeys(ids))"
NESTED_DRIVER = FUNCTION_CHECK.replace('"dedupe", call_dedupe', '"dedupe", lambda given, tell, ids: given.dedupe(ids)')


@pytest.mark.parametrize(
    ("module", "check", "class_name", "answer", "outcome", "explanation"),
    [
        ("right", FUNCTION_CHECK, "DedupeCheck", RIGHT_DEDUPE, "pass", "order was preserved"),
        ("wrong", FUNCTION_CHECK, "DedupeCheck", "def dedupe(ids): return ids", "fail", "returned the wrong list"),
        ("misspelled", FUNCTION_CHECK, "Typo", RIGHT_DEDUPE, "unknown", "names the class Typo"),
        ("nested", NESTED_DRIVER, "DedupeCheck", RIGHT_DEDUPE, "unknown", "at module level"),
    ],
    ids=["right answer", "wrong answer", "misspelled class", "nested driver"],
)
def test_the_check_of_a_function_never_blames_an_answer_for_its_authors_mistake(
    tmp_path, monkeypatch, module, check, class_name, answer, outcome, explanation
):
    (tmp_path / f"dedupe_{module}.py").write_text(check)
    monkeypatch.syspath_prepend(tmp_path)
    checked_by = f"dedupe_{module}:{class_name}"
    exercise = dataclasses.replace(
        catalogue.find("00.1"),
        takes=("dedupe",),
        checked_by=checked_by,
        requirements=(Requirement(1, "remove duplicates"),),
    )
    verdict = run_check(exercise, Answer(exercise.takes, "source", answer.encode()), seed=1)
    assert verdict.outcome.value == outcome
    assert explanation in "\n".join([verdict.summary, *verdict.evidence])


@pytest.mark.long
@pytest.mark.parametrize(
    ("answer", "only", "expected"),
    [
        (SHIPPER, None, ("pass", "")),
        (SHIPPER.replace('("0", ">")', '(">",)'), None, ("fail", "ignores_pending")),
        (SHIPPER.replace("position})", "position}, noack=True)"), None, ("fail", "acks_too_early")),
        (SHIPPER, ["an entry is malformed"], ("fail", "")),
        (SHIPPER.replace('["order"]', '.get("order", "")'), ["an entry is malformed"], ("pass", "")),
    ],
    ids=["right", "ignores pending", "acks too early", "fails in production", "passes in production"],
)
def test_the_check_against_a_real_broker_tells_the_answers_apart(tmp_path, monkeypatch, answer, only, expected):
    (tmp_path / "shipping_check.py").write_text(BROKER_CHECK)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "shipping_check", raising=False)
    names = {}
    exec(STAGED_LESSON, names)
    exercise = dataclasses.replace(names["SHIPPING"], checked_by="shipping_check:ShippingCheck")
    verdict = run_check(exercise, Answer(exercise.takes, "source", answer.encode()), seed=1, only=only)
    assert (verdict.outcome.value, verdict.misconception) == expected, verdict


def test_the_staged_exercise_runs_as_printed_and_the_review_shows_written_answers(tmp_path):
    own = tmp_path / "own"
    shutil.copytree(EXAMPLES / "l51_shipping", own / "lessons" / "lab_checks" / "l51_shipping")
    [name] = re.findall(r"solutions/(51\S+)", STAGED_LESSON)
    setup, call = re.findall(r"(?m)^\d\. ``(.+?)``", STAGED_LESSON)
    marked = SHIPPER.replace("(client):\n", "(client):\n    ### BEGIN SOLUTION\n") + "    ### END SOLUTION"
    cells = [
        nbformat.v4.new_code_cell(setup),
        nbformat.v4.new_code_cell(marked, metadata={"tags": ["exercise"]}),
        nbformat.v4.new_code_cell(call, metadata={"tags": ["check"]}),
        nbformat.v4.new_markdown_cell("Why acknowledge last?\n### BEGIN SOLUTION\nOurs\n### END SOLUTION"),
    ]
    (own / "solutions").mkdir()
    nbformat.write(nbformat.v4.new_notebook(cells=cells), own / "solutions" / name)
    released = labsupport("release", "--extra", own)
    assert released.returncode == 0, released.stderr

    submissions = {
        "ada/51_shipping.ipynb": (SHIPPER, "A first thought."),
        "ada/51_shipping-Copy1.ipynb": (SHIPPER, "A second thought."),
        "ben/51_shipping.ipynb": (
            SHIPPER.replace('("0", ">")', '(">",)'),
            "A crash would <b>lose</b> it.\n\nSo I wait.",
        ),
    }
    for file, (code, text) in submissions.items():
        notebook = nbformat.read(own / "lessons" / name, 4)
        notebook.cells[1].source = code
        notebook.cells[3].source = text
        (tmp_path / "class" / file).parent.mkdir(parents=True, exist_ok=True)
        nbformat.write(notebook, tmp_path / "class" / file)
    options = ["--out", tmp_path / "out", "--extra", own, "--seed=7", "--partial", "--json", "--jobs", 1]
    graded = labsupport("grade", tmp_path / "class", *options)
    assert graded.returncode == 0, graded.stdout + graded.stderr
    assert [one["lessons"][0]["points"] for one in json.loads(graded.stdout)["learners"]] == [4, 0.75]

    with served(tmp_path / "out") as (url, _):
        ada, ben = (request(f"{url}mark?learner={learner}&assignment=51")[1] for learner in ("ada", "ben"))
    assert "A first thought." in ada and "A second thought." in ada
    assert "Why acknowledge last?" in ben and "&lt;b&gt;lose&lt;/b&gt;" in ben
    assert "Ship it even after a crash." in ben
