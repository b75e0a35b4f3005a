"""Write the files that go to an LMS, delete those that are out of date, and say what remains to be done."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Collection, Sequence
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.reports import canvas, feedback, group_feedback, moodle, readers, tables
from labsupport.instructor.grading.reports.stamps import Stamps
from labsupport.instructor.grading.reports.upload import Import, some
from labsupport.instructor.grading.results import Export, Learner, Results

HAS_ARRIVED = "{file} was deleted, because the gradebook shows its marks."
OUT_OF_DATE = "{file} was deleted, because it is out of date."
WAS_SENT = "{file} was deleted, because Canvas has the marks of its pages. {recovery}"
MUST_WAIT = "{file} was deleted, because its pages wait for their marks, or for another gradebook."
SENT_OR_WAITS = "{file} was deleted, because Canvas has the marks of some pages, and the others must wait. {recovery}"
LACKS_SENT = " It leaves out the pages of earlier exports whose marks Canvas has. {recovery}"
RECOVERY = "To pack every page again, run grade with --repeat and a newly downloaded gradebook in --class."


def write(results: Results, folder: Path, imports: Sequence[Import], names: Sequence[str], stamps: Stamps) -> Results:
    """Write the files for the LMS. Return `results` with the list of those files.

    Args:
        names: The names of all assignments that have ever been exported.
    """
    listed = []
    reasons = {}  # Why a file is no longer needed, by its name.
    for table in imports:
        if rows := table.written:
            tables.write_csv(folder / table.file, table.render(rows))
            listed.append(Export(table.file, table.advice(len(rows)), is_new=True))
        elif table.keeps_file:
            listed.append(Export(table.file, "An earlier export wrote it. Import it only if you have not done so yet."))
        elif table.was_imported:
            reasons[table.file] = HAS_ARRIVED
    left_out = results.withheld_pages | results.sent_pages
    # A learner without a submission has no page to send.
    pages = {(learner.name, paper.lesson.name) for learner, paper in results.all_papers if paper.files}
    with_sent = {assignment for _, assignment in results.sent_pages & pages}
    with_withheld = {assignment for _, assignment in results.withheld_pages & pages - results.sent_pages}
    with_news = {row.assignment for row in results.differences if row.is_written or row.has_new_page}
    for lesson in results.lessons:
        replies = readers.of(results, lesson)
        own = _by_recipient(results, lesson, replies, left_out)
        if own.learners:
            path = folder / _archive_name(lesson.name)
            stamps.refresh(path, own.learners, functools.partial(feedback.write, own, lesson, path))
            advice = _feedback_advice(results, own, lesson, replies)
            advice += LACKS_SENT.format(recovery=RECOVERY) if lesson.name in with_sent else ""
            listed.append(Export(path.name, advice, lesson.name in with_news))
        elif lesson.name in with_sent:
            reasons[_archive_name(lesson.name)] = SENT_OR_WAITS if lesson.name in with_withheld else WAS_SENT
        elif lesson.name in with_withheld:
            reasons[_archive_name(lesson.name)] = MUST_WAIT
    earlier = {file for name in names for file in names_for(name)}
    unneeded = {canvas.TOTALS, *earlier} - {export.name for export in listed}
    deletions = []
    for name in sorted(name for name in unneeded if (folder / name).exists()):
        (folder / name).unlink()
        deletions.append(reasons.get(name, OUT_OF_DATE).format(file=name, recovery=RECOVERY))
    return dataclasses.replace(results, exports=tuple(listed), deletions=tuple(deletions))


def names_for(assignment: str) -> list[str]:
    """Return the name of every file that an export of this assignment can replace or delete."""
    return [canvas.file_name(assignment), moodle.file_name(assignment), _archive_name(assignment)]


def _archive_name(assignment: str) -> str:
    return f"feedback_{assignment}.zip"


def _feedback_advice(results: Results, own: Results, lesson: Lesson, replies: readers.Replies) -> str:
    files = [file for learner in own.learners for file in learner.papers[0].files]
    advice = f"Upload it after the marks, as multiple feedback files ({len(own.learners)})."
    if any(file.system is System.CANVAS for file in files):
        advice = f"Upload it ({len(own.learners)} in all) with Re-Upload Submissions, and only once."
    papers = [(learner, paper) for learner, paper in results.papers(lesson) if paper.is_final and paper.files]
    with_file = {learner.name for _, members in replies for learner, _ in members}
    if without := [learner.name for learner, _ in papers if learner.name not in with_file]:
        advice += f" It has no file for work that came in another way, so send these from learners/: {some(without)}."
    if any(file.is_shared and file.system is System.CANVAS for _, paper in papers for file in paper.files):
        advice += " A group has one file, which reaches all members if Canvas knows the group."
    return advice


def _by_recipient(
    results: Results, lesson: Lesson, replies: readers.Replies, left_out: Collection[tuple[str, str]]
) -> Results:
    """Return one lesson's results with one entry for each feedback file.

    The LMS shows a group's file to all its members, so it has only the instructor's changes that they share.
    """
    learners = []
    for answered, members in replies:
        exported = [paper for one, paper in members if paper.is_final and (one.name, lesson.number) not in left_out]
        if exported:
            page = group_feedback.shared(exported, [paper for _, paper in members])
            if page.files[0] != answered:  # The feedback file is named after the first one.
                page = dataclasses.replace(page, files=(answered, *page.files))
            name = "; ".join(learner.name for learner, _ in members)
            learners.append(Learner(name, "", (page,)))
    return dataclasses.replace(results, learners=tuple(learners))
