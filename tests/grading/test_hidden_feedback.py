"""Learners see a failed hidden test only if term.toml says so, and never a solution. All cells are model-written."""

import csv
import textwrap
import zipfile

import pytest

from tests.grading.review.serving import request, served
from tests.questions.authoring import NAME, answered, hidden, labsupport, save, solution

SECRET_VALUES = ("86420", "43211", "Think of an even number")
OTHER_TEST = "97531"
OURS = "OUR_SOLUTION"
LESSON = [
    "def double(n):\n" + textwrap.indent(solution(f"print({OURS!r})\nreturn 2 * n"), "    "),
    "assert double(1) == 2\n" + hidden(f"assert double({OTHER_TEST}) > 0"),
    "def majority(n):\n" + textwrap.indent(solution(f"return n // 2 + 1  # {OURS}"), "    "),
    "assert majority(3) == 2\n" + hidden("assert majority(86420) == 43211, 'Think of an even number'"),
]
DOUBLE = "def double(n):\n    print(n)\n    return 2 * n"
WRONG = "def majority(n):\n    print(n)\n    return (n + 1) // 2"
LEARNERS = {
    "Ada": {"60.1": DOUBLE, "60.2": WRONG},
    "Ben": {"60.2": WRONG},  # The grader tries this answer again below the solution to 60.1.
    "Cy": {"60.1": DOUBLE, "60.2": "def majority(n):\n    return {3: 2}[n]"},
    "Di": {"60.1": DOUBLE, "60.2": "def majority(n):\n    return n // 2 + 1"},
}


@pytest.fixture(scope="module")
def out(tmp_path_factory):
    """Grade a class from Moodle, and one of its notebooks once more as a file from Canvas."""
    folder = tmp_path_factory.mktemp("hidden")
    course = folder / "ours"
    save(course / "solutions" / NAME, LESSON)
    labsupport("release", "--extra", course)
    rows = [["Identifier", "Full name", "Grade", "Maximum grade", "Last modified (grade)", "Feedback comments"]]
    for number, (name, answers) in enumerate(LEARNERS.items(), 11):
        cells = answered(course / "lessons" / NAME, answers)
        save(folder / "moodle" / f"{name} Doe_{number}_assignsubmission_file" / NAME, cells)
        rows.append([f"Participant {number}", f"{name} Doe", "", "2.00", "-", ""])
    save(folder / "canvas" / f"doeada_101_9001_{NAME}", answered(course / "lessons" / NAME, LEARNERS["Ada"]))
    with (folder / "worksheet.csv").open("w", newline="") as file:
        csv.writer(file).writerows(rows)
    for lms, options in (("moodle", ["--class", folder / "worksheet.csv"]), ("canvas", [])):
        labsupport("grade", folder / lms, "--out", folder / "out" / lms, "--extra", course, *options)
    return folder / "out"


def for_learners(out, setting):
    """Export with a line above term.toml's others. Return the text of every report, also of those in a zip file."""
    found = {}
    for folder in out.iterdir():
        policy = folder / "term.toml"
        original = policy.read_text()
        policy.write_text(f"{setting}\n{original}")
        assert "No mark has changed." in labsupport("grade", "--out", folder)
        if folder.name == "moodle":
            with served(folder) as (url, _):
                found["preview"] = request(f"{url}feedback?learner=Ada+Doe&assignment=60")[1]
        policy.write_text(original)
        for path in folder.rglob("*"):
            name = path.relative_to(out).as_posix()
            if path.suffix == ".zip":
                with zipfile.ZipFile(path) as archive:
                    found |= {f"{name}/{member}": archive.read(member).decode() for member in archive.namelist()}
            elif path.is_file() and "/record/" not in name and path.name != "journal.jsonl":
                found[name] = path.read_text("utf-8")
    return found


def having(files, *words):
    return {name for name, text in files.items() if any(word in text for word in words)}


def test_a_hidden_test_reaches_learners_only_while_the_setting_is_on_and_a_solution_never(out):
    files = for_learners(out, "")
    assert "moodle/moodle_60.csv" in having(files, "a hidden test")
    assert not having(files, *SECRET_VALUES, OTHER_TEST, OURS)

    files = for_learners(out, "show_hidden_tests = true")
    pages = {name for name in files if "/learners/" in name or "feedback_60.zip/" in name or name == "preview"}
    assert any(name.endswith(".ipynb") for name in pages)
    assert having(files, "majority(86420) == 43211") == {name for name in pages if "Di" not in name}
    assert not having(files, OTHER_TEST, OURS)

    assert not having(for_learners(out, "show_hidden_tests = false"), *SECRET_VALUES, OTHER_TEST, OURS)


def test_the_setting_of_one_assignment_overrides_that_of_the_term(out):
    policy = out / "moodle" / "term.toml"
    original = policy.read_text()
    policy.write_text(original.replace("\n[assignments.60]", "\n[assignments.60]\nshow_hidden_tests = false"))
    shown = having(for_learners(out, "show_hidden_tests = true"), *SECRET_VALUES)
    policy.write_text(original)
    assert shown and all(name.startswith("canvas/") for name in shown)
