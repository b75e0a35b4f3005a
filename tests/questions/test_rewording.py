"""A cell in any released wording is no edit of the learner's, so a blank written answer beside it earns a final 0."""

import nbformat

from tests.questions.authoring import NAME, answered, code, grade, labsupport, save, solution, text


def lesson(version):
    cells = {
        "intro": text(f"Read [lesson 04](04_nats.ipynb), part {version}."),
        "given": code(f"nodes = {version}"),
        "why": text(f"Why {version}?\n{solution('Ours')}", "points-2"),
        f"note-{version}": text(f"A note that only version {version} has."),
    }
    return [cell | {"id": name} for name, cell in cells.items()]


def test_only_the_learners_own_words_send_a_blank_answer_to_the_queue(tmp_path):
    own = tmp_path / "own"
    released = own / "lessons" / NAME
    work = {}
    for version in (1, 2, 3):
        save(own / "solutions" / NAME, lesson(version))
        labsupport("release", "--extra", own)
        work[f"blank{version}"] = nbformat.read(released, 4).cells
        if version == 1:
            work["edited"] = answered(released, {"intro": "Because of quorums."})
            work["added"] = [text("Because of quorums."), *work["blank1"]]
            work["answered"] = answered(released, {"why": "A note that only version 1 has."})
            (own / ".lab-release.json").unlink()  # The instructor continues in another clone.
    for name, cells in work.items():
        save(tmp_path / "class" / name / NAME, cells)
    queued = {name for name, one in grade(tmp_path, own, status=1).items() if one["60.1"]["verdict"] == "unknown"}
    assert queued == {"edited", "added", "answered"}
