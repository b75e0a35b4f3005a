"""Play a term in which each command gets the previous one's output. The questions and answers are model-written."""

import csv
import shutil
import sys

from tests.grading.review.serving import fields, request, served
from tests.packaging.test_installed import install, uv
from tests.questions.authoring import NAME, answered, code, labsupport, save

HALF = "def half(n):\n    ### BEGIN SOLUTION\n    return n / 2\n    ### END SOLUTION"
TOO_STRICT = "assert type(half(4)) is float"
ANSWER = "def half(n):\n    return n // 2"


def exported(out):
    with open(out / "grades.csv", encoding="utf-8-sig") as file:
        return {row["learner"]: float(row["points"]) for row in csv.DictReader(file) if row["points"]}


def test_a_corrected_test_reaches_the_learner_and_the_export(tmp_path):
    ours, edition, work, out = (tmp_path / name for name in ("ours", "edition", "work", "out"))
    solved = ours / "solutions" / NAME

    def hand_out():
        """Release the questions, and return the wheel of their edition."""
        labsupport("release", "--extra", ours)
        labsupport("release", "--extra", ours, "--for-learners", edition, "--lessons", "60")
        options = ["--cache-dir", tmp_path / "cache", "--python", sys.executable, "--out-dir", tmp_path / "dist"]
        uv("build", "--wheel", *options, edition, cwd=tmp_path)
        [wheel] = (tmp_path / "dist").glob("*.whl")
        return wheel

    save(solved, [HALF, code(f"assert half(4) == 2\n{TOO_STRICT}", "points-2")])
    learner = install(tmp_path, "environment", hand_out())
    learner.run("labsupport", "init", work, cwd=tmp_path)
    notebook = work / "lessons" / NAME
    save(notebook, answered(notebook, {"60.1": ANSWER}))
    (tmp_path / "class").mkdir()
    assert "60.1 half: half" in learner.run("labsupport", "pack", "60", "--out", tmp_path / "class/ada.zip", cwd=work)

    labsupport("grade", tmp_path / "class", "--out", out, "--extra", ours, "--jobs", 1)
    assert exported(out) == {"ada": 0}
    with served(out) as (url, _):

        def mark_and_export(mark):
            page = request(f"{url}mark?learner=ada&assignment=60")[1]
            assert request(f"{url}mark", fields(page) | {"mark-60.1 v1": mark})[0] == 200
            assert request(f"{url}export", {})[0] == 200
            return exported(out)

        assert mark_and_export("1") == {"ada": 1}

        solved.write_text(solved.read_text().replace(TOO_STRICT, ""))
        uv("pip", "install", "--python", learner.path, "--no-cache", "--no-deps", "--reinstall", hand_out(), cwd=work)
        assert TOO_STRICT in notebook.read_text()
        learner.run("labsupport", "update", cwd=work)
        assert TOO_STRICT not in notebook.read_text()
        assert ANSWER in [cell.source for cell in answered(notebook, {})]

        assert "The course or your tests have changed" in labsupport("grade", "--out", out, "--jobs", 1)
        printed = labsupport("grade", "--out", out, "--regrade", "--jobs", 1, status=1)
        assert "ada: the answer to 60.1 earned 0 when you gave it 1. It now earns 2" in printed
        assert exported(out) == {}
        assert mark_and_export("") == {"ada": 2}
    shutil.rmtree(learner.path)
