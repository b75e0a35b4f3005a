"""Every edition has the tour, and each kind of update delivers it and keeps the answers in it."""

import shutil

import pytest

from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from labsupport.workspace.folder import opened
from tests.support import given
from tests.workspace.clones import commit, git, update, with_solutions
from tests.workspace.editions import ANSWER, FIRST, LESSON, SECOND, edit, sources
from tests.workspace.test_distribution import run_update

RPC = "lessons/tour/2_remote_procedure_calls.ipynb"


@pytest.mark.parametrize("kind", ["clone", "working folder"])
def test_a_folder_without_the_tour_gains_it_and_then_keeps_its_answers(tmp_path, kind):
    work = tmp_path / "work"

    def deliver(files):
        if kind == "clone":
            commit(tmp_path / "origin", with_solutions(files))
            if not work.exists():
                git(tmp_path, "clone", "origin", "work")
            update(work)
        else:
            with opened(work) as folder:
                folder.update(files)

    git(tmp_path, "init", "origin")
    deliver(FIRST)
    deliver(FIRST | {RPC: FIRST[LESSON]})
    edit(work / RPC, task=ANSWER)
    deliver(SECOND | {RPC: SECOND[LESSON]})
    assert sources(work / RPC) == sources(work / LESSON) | {"task": ANSWER}
    (work / RPC).unlink()
    deliver(SECOND | {RPC: SECOND[LESSON]})
    assert (work / RPC).read_bytes() == SECOND[LESSON]


def test_the_tour_gains_its_links_when_the_lessons_arrive_and_keeps_its_answers(tmp_path):
    course = tmp_path / "course"
    edition.write(course, catalogue.chosen_lessons("00"))
    unpacked = shutil.copytree(course, tmp_path / "unpacked")
    git(course, "init")
    commit(course, {})
    git(tmp_path, "clone", "course", "clone")
    assert sources(course / RPC) != sources(given.path(RPC))
    for copy in (unpacked, tmp_path / "clone"):
        edit(copy / RPC, **{"x-T-2": ANSWER})

    edition.write(course, catalogue.lessons())
    commit(course, {})
    ways = {course: ["--from", unpacked], unpacked: [tmp_path / "course.zip"], tmp_path / "clone": []}
    for copy, options in ways.items():
        run_update(copy, *options)
        assert sources(copy / RPC) == sources(given.path(RPC)) | {"x-T-2": ANSWER}
