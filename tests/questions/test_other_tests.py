"""`grade` names the learners who fail a question and have other tests for it than the instructor."""

from tests.questions.authoring import MAJORITY, NAME, answered, code, labsupport, save, solution

LOOSE = "def majority(n): return (n + 1) // 2"


def test_grade_names_the_failures_of_an_earlier_edition_and_no_others(tmp_path):
    own = tmp_path / "own"
    tests = code("assert majority(3) == 2")
    lesson = [code(MAJORITY), tests, code(solution("q = 3")), code("assert q == 3")]

    def release():
        save(own / "solutions" / NAME, lesson)
        labsupport("release", "--extra", own)

    def submit(name, answers):
        save(tmp_path / "class" / name / NAME, answered(own / "lessons" / NAME, answers))

    def warnings():
        printed = labsupport("grade", tmp_path / "class", "--out", tmp_path / "out", "--extra", own, "--jobs", 1)
        return [line for line in printed.splitlines() if "other tests" in line]

    release()
    submit("ada", {"60.1": LOOSE, "60.2": "q = 2"})
    submit("ben", {"60.1": MAJORITY})
    submit("cy", {})
    submit("dee", {"60.1": LOOSE})
    tests.source += "\nassert majority(4) == 3"
    release()
    submit("eve", {"60.1": LOOSE})
    submit("fay", {"60.1": LOOSE, "check-60-1": f"%%check 60.1\n# My note\n{tests.source.replace(' == ', '==')}\n"})
    [line] = warnings()
    assert line.startswith("! Question 60.1 failed") and line.endswith(": ada; dee.")

    (tmp_path / "out/changes.csv").write_text("learner,lesson,mark\nada,60.1,1\n")
    [line] = warnings()
    assert line.endswith(": dee.")
