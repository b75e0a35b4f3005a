"""An instructor's material goes out whole or ``release`` says what is missing, and nothing goes out unasked.

The notebooks are model-written.
"""

from __future__ import annotations

import base64
import json
import random

import pytest

from labsupport import cli
from labsupport.documents import edition_files, shipped
from labsupport.instructor.edition import package, questions, selection
from labsupport.lessons import catalogue, route
from labsupport.notebook import progress
from labsupport.view.course_map import CourseMap
from labsupport.view.tour_map import TourMap
from tests.publish.editing import append, change, delete, text_cell
from tests.publish.test_edits import GENERATED, SECOND_EXERCISE, SOLVED, course  # noqa: F401
from tests.publish.test_selection import code_cell, write
from tests.questions.authoring import NAME, hidden, save, solution, text

ESSAY = text(solution("Ours"), "points-1")


@pytest.fixture
def command(course, monkeypatch, capsys):  # noqa: F811
    """Return a function that runs a command in the course's folder, as a new process would, and returns its output."""
    monkeypatch.setattr(cli.environment, "enter", lambda _: None)
    monkeypatch.setattr(questions, "misplaced", lambda _: ())
    monkeypatch.chdir(course)

    def call(words, status=0):
        capsys.readouterr()
        try:
            found = cli.main(words.split())
        finally:
            catalogue._use(None)
        output = "".join(capsys.readouterr())
        assert found == status, output
        return output

    return call


def received(folder):
    """Return the instructor's notebooks and files in an edition, including the copies that the tests get."""
    names = set()
    for name in edition_files.read_manifest(folder).keys() - shipped.listed():
        if name.endswith("/questions.json"):
            copies = json.loads((folder / name).read_bytes())["shared"]["files"]
            names.update(base64.b64decode(data).decode() for data in copies.values())
        elif name.startswith("lessons/") and "lab_checks" not in name:
            names.add(name)
    return names


WAYS = ("glob('{}/*.csv')", "os.listdir('{}')", "Path('{}').iterdir()", "open(f'{}/{{n}}.csv')", "Path('{}').glob('*')")


@pytest.mark.parametrize("seed", range(3))
def test_over_renewals_learners_get_only_the_named_notebooks_and_their_listed_files(course, command, seed):  # noqa: F811
    generator = random.Random(seed)
    folders = ("logs", "data", "data/exam", "unused")
    reads = {number: generator.choice(folders[:3]) for number in ("60", "61", "70")}
    for number, folder in reads.items():
        save(course / f"ours/solutions/{number}_work.ipynb", [generator.choice(WAYS).format(folder), ESSAY])
    released, listed = set(), set()
    opens = 'opens = "2020-01-01 09:00+00:00"'
    for step in range(4):
        for _ in range(5):
            name = f"{generator.choice(['lessons'] * 3 + ['solutions'])}/{generator.choice(folders)}/"
            name += f"{step}{generator.randrange(10**6)}.csv"
            write(course / "ours", {name: name.encode()})
            if name.startswith("lessons/") and generator.random() < 0.5:
                listed.add(name)
        (course / "ours" / selection.LIST).write_text("\n".join(listed))
        number = generator.choice(["60", "61"])
        (course / "term.toml").write_text(f'extra = "ours"\n[assignments.hw]\nexercises = ["{number}"]\n{opens}')
        naming = ["--term term.toml", f"--extra ours --lessons {number}"]
        options = generator.choice(naming) if step % 2 == 0 else "--extra ours"
        released |= {number} if options in naming else set()

        output = command(f"release --for-learners edition {options}")

        waiting = set(reads.values()) - {reads[one] for one in released}
        files = {name for name in listed if name.removeprefix("lessons/").rpartition("/")[0] not in waiting}
        assert received(course / "edition") == files | {f"lessons/{one}_work.ipynb" for one in released}
        assert (", 70; to add a lesson" in output) == (step > 0)
        assert ("kept back" in output) == (files != listed)


def test_a_listed_module_waits_for_the_notebook_without_questions_that_imports_it(course, command):  # noqa: F811
    save(course / "ours/solutions/70_reading.ipynb", [text("# Reading"), "import draft"])
    lesson = b"from labsupport.checks.exercise import Lesson\nLESSON = Lesson('Reading', '70_reading', ())"
    write(course / "ours/lessons", {"draft.py": b"", "lab_checks/l70_reading/lesson.py": lesson})
    write(course / "ours", {selection.LIST: b"lessons/draft.py"})
    for number in ("00", "70"):
        command(f"release --for-learners edition --extra ours --lessons {number}")
        assert (course / "edition/lessons/draft.py").exists() == (number == "70")


def test_a_listed_file_goes_out_with_the_first_notebook_whose_module_reads_it(course, command):  # noqa: F811
    for name, source in {"70_reading": "import loader", "71_exam": "import draft\nglob('logs/*')"}.items():
        save(course / f"ours/solutions/{name}.ipynb", [text("# Reading"), source])
        lesson = f"from labsupport.checks.exercise import Lesson\nLESSON = Lesson('Reading', '{name}', ())"
        write(course / "ours/lessons", {f"lab_checks/l{name}/lesson.py": lesson.encode()})
    modules = {"loader.py": b"glob('logs/*')", "draft.py": b"open('exam.csv')"}
    write(course / "ours/lessons", modules | {"logs/1.log": b"", "exam.csv": b""})
    write(course / "ours", {selection.LIST: b"lessons/logs/1.log\nlessons/exam.csv"})
    for number, files in {"00": set(), "70": {"logs/1.log"}, "71": {"logs/1.log", "exam.csv"}}.items():
        command(f"release --for-learners edition --extra ours --lessons {number}")
        assert {name for name in ("logs/1.log", "exam.csv") if (course / "edition/lessons" / name).exists()} == files


def warnings_in(output):
    """Return the warnings, apart from those about the course's files that this small copy of it lacks."""
    lines = [line for line in output.splitlines() if line.startswith("warning")]
    return [line for line in lines if not any(f"links to {name}," in line for name in shipped.listed())]


def test_release_names_each_file_that_learners_would_miss_until_it_is_in_lessons(course, command):  # noqa: F811
    names = ("images/our campus.png", "data/pings.csv", "tools.py", "logs/1.log")
    write(course, {f"solutions/{name}": b"" for name in (*names, "key.csv")} | {"syllabus.pdf": b""})
    append(course / SOLVED, text_cell("links", "![](images/our%20campus.png) [Plan](../syllabus.pdf)"))
    append(course / SOLVED, code_cell("reads", "import tools\nopen('data/pings.csv'), os.listdir('logs')"))
    for words in ("release", "release --for-learners edition --lessons 00"):
        lines = warnings_in(command(words))
        assert len(lines) == 5
        for name in (*names, "syllabus.pdf"):
            assert sum(name in line and "save" in line for line in lines) == 1
    write(course / "lessons", dict.fromkeys([*names, "syllabus.pdf"], b""))
    write(course, {selection.LIST: b"lessons/logs/1.log"})
    change(course / SOLVED, "links", source="![](images/our%20campus.png) [Plan](syllabus.pdf)")
    assert warnings_in(command("release --for-learners edition")) == []


def test_no_warning_concerns_another_host_an_output_or_text_that_learners_lack(course, command):  # noqa: F811
    write(course / "solutions", dict.fromkeys(["plot.png", "out.csv", "key.csv", "ours_pb2.py"], b""))
    cells = [
        text_cell("a", "[a](https://example.org/a.pdf) [b](//example.org/b) [c](mailto:a@example.org) [d](#top)"),
        text_cell("b", "![](attachment:a.png) ![](plot.png) [Run](run.html) $v[i](t)$ `[a](b)`\n\n[^1]: Lamport"),
        text_cell("c", "[Key](key.csv)", "instructor-only"),
        code_cell("d", "import ours_pb2\nplt.savefig('plot.png')\nreport('run.html')"),
        code_cell("e", "OUT = Path('out.csv')\nOUT.write_text('1')\n" + solution("open('key.csv')")),
    ]
    for cell in cells:
        append(course / SOLVED, cell)
    assert warnings_in(command("release --for-learners edition --lessons 00")) == []


def test_the_courses_plugin_is_not_blamed_for_a_folder_that_one_of_its_strings_names(course, command):  # noqa: F811
    write(course, {"pytest_labsupport.py": b'folders.mktemp("logs")', "solutions/logs/marks.csv": b"private"})
    assert warnings_in(command("release --for-learners edition --lessons 00")) == []


def test_the_warning_about_a_helpers_output_says_how_to_end_it(course, command):  # noqa: F811
    write(course / "solutions", {"plot.png": b""})
    append(course / SOLVED, code_cell("a", "draw('plot.png')"))
    [line] = warnings_in(command("release"))
    assert "if the code writes it, delete it there" in line and "reads" not in line
    (course / "solutions/plot.png").unlink()
    assert warnings_in(command("release")) == []


def test_one_command_releases_an_edited_lesson_with_ones_own_but_replaces_no_rehearsal(course, command):  # noqa: F811
    save(course / "ours/solutions" / NAME, [ESSAY])
    words = "release --for-learners edition --extra ours --lessons 00,60"
    change(course / GENERATED, "x-00-1", source="answer = 1")
    assert warnings_in(command(words)) == [] and "answer = 1" in (course / GENERATED).read_text()
    append(course / SOLVED, text_cell("ours", "Our campus"))
    assert warnings_in(command(words)) == [] and "Our campus" in (course / GENERATED).read_text()
    assert any("answer = 1" in path.read_text() for path in course.glob("backups/**/*.ipynb"))


def test_check_builds_no_edition_from_an_outdated_list_of_exercises(course, command):  # noqa: F811
    save(course / "ours/solutions" / NAME, [ESSAY])
    command("release --extra ours")
    delete(course / SOLVED, *SECOND_EXERCISE)
    assert "without --check" in command("release --check --for-learners edition --extra ours", status=2)
    assert not (course / "edition").exists()


def test_a_helpers_pattern_brings_no_warning_about_the_hidden_tests_data(course, command):  # noqa: F811
    helper = b"def load(name):\n    return open(f'data/{name}.csv').read()\n"
    write(course / "ours", {"solutions/helper.py": helper, "solutions/data/secret.csv": b"7"})
    tests = "assert size('') == 0\n" + hidden("assert size(open('data/secret.csv').read()) == 1")
    save(course / "ours/solutions" / NAME, ["import helper  # helper.py", solution("size = len"), tests])
    words = "release --extra ours --for-learners edition"
    assert warnings_in(command(words)) == []
    write(course / "ours", {"solutions/data/forgotten.csv": b"8"})
    assert "forgotten.csv" in command(words)


def test_every_release_names_the_text_that_refers_to_a_deleted_exercise(course, command):  # noqa: F811
    delete(course / SOLVED, *SECOND_EXERCISE)
    append(course / SOLVED, text_cell("left-behind", "Now break your answer to 00.2."))
    for _ in range(2):
        assert "00.2.”) still refers to the deleted exercise 00.2" in command("release")
    delete(course / SOLVED, "left-behind")
    assert "left-behind" not in command("release")


def test_learners_see_the_deadlines_but_no_extension(course, command, monkeypatch):  # noqa: F811
    term = 'time_zone = "Europe/Berlin"\n[assignments.week-01]\nexercises = ["00.1"]\ndue = "2027-03-14"\n'
    term += '[assignments.week-02]\nexercises = ["00.2"]\n'
    write(course, {"term.toml": term.encode(), "README.md": b"# Course\n"})
    write(course, {"changes.csv": b"learner,lesson,due\nann,week-01,2027-03-20 12:00\n"})
    command("release --for-learners edition --term term.toml")
    command("release --for-learners edition")
    readme = (course / "edition/README.md").read_text()
    assert "| week-01 (due 2027-03-14 23:59 CET) |" in readme and "| week-02 |" in readme
    assert not any(b"2027-03-20" in path.read_bytes() for path in course.glob("edition/**/*.*") if path.is_file())
    monkeypatch.setattr(route, "current", lambda: route.read(course / "edition"))
    standing = progress.standing(course / "progress.jsonl")
    for view in (CourseMap(standing).text(), CourseMap(standing).html(), TourMap(standing).text()):
        assert view.count("due 2027-03-14 23:59 CET") == 1


def test_an_autograder_and_a_clones_wheel_say_that_they_lack_ones_own_notebooks(course, command, capsys):  # noqa: F811
    assert "Gradescope covers only" in command("export gradescope 60 --out autograder", status=2)
    for has_own in (False, True):
        write(course, {"results/term.toml": b'extra = "../../ours"' * has_own})
        package.for_wheel(course)
        assert ("build in the folder of your edition" in capsys.readouterr().err) == has_own
