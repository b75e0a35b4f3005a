"""Choose the version of a lesson that counts for a learner, and say why that choice may not be final.

The version with the most points after its late penalty counts, so submitting again never lowers a mark. The choice is
not final while another file could still earn more, because it is unreadable, has an undecided answer, or lacks its time
of submission. Each such doubt becomes a reason for a review, which keeps the mark out of the exports.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Sequence
from typing import NamedTuple

from labsupport.instructor.grading import resubmissions
from labsupport.instructor.grading.collect import Notebook, Refused
from labsupport.instructor.grading.results import Mark, Paper
from labsupport.lessons.catalogue import is_stop
from labsupport.questions.question import BY_HAND
from labsupport.submissions import records
from labsupport.submissions.contents import MAX_VERSIONS
from labsupport.submissions.reasons import Kind, Reason, about


class Candidate(NamedTuple):
    """A submitted notebook, and the result that it earns by itself.

    Notebooks with the same digest are *copies* of one version. They can differ in their times of submission.
    """

    notebook: Notebook
    paper: Paper


class _Contender(NamedTuple):
    """An undecided answer in a version that does not count, but could with full marks for its undecided answers."""

    version: Candidate
    mark: Mark


def choose(
    candidates: Sequence[Candidate],
    unreadable: Sequence[Refused],
    replaced: Collection[str],
    unasked: Collection[str] = (),
) -> Candidate:
    """Return the version that counts. Its paper also has all files, the other versions and the reasons for a review.

    Args:
        candidates: One learner's notebooks of one lesson. There is at least one.
        unreadable: The learner's files for that lesson that cannot be graded.
        replaced: The IDs of the wrong files after which the learner has submitted readable work.
        unasked: See `Row.final_before_doubts`.
    """
    ranked = _without_needless_waivers(_without_undated_copies(candidates))
    if len(ranked) > 1:
        ranked.sort(key=_rank)
    best_copies: dict[str, Candidate] = {}
    for candidate in ranked:
        best_copies.setdefault(candidate.notebook.digest, candidate)
    best, *others = best_copies.values()

    contenders = []
    for version in others:
        contenders += [_Contender(version, mark) for mark in resubmissions.contenders(best.paper, version.paper)]
    files = [candidate.notebook.hand_in for candidate in ranked] + [file.hand_in for file in unreadable]
    review = [*best.paper.review, *(file.doubt for file in files)]
    if _can_be_beaten(best.paper, was_final=all(file.work in unasked for file in files)):
        review += _about_unreadable_files(best.paper, unreadable, replaced)
        review += _about_undecided_code(best.paper, contenders)
        # The grader reads only `MAX_VERSIONS` notebooks of a lesson, and the best one may be among the rest.
        if not_graded := max(candidate.notebook.not_graded for candidate in ranked):
            count = len(best_copies) + not_graded
            review.append(Reason(Kind.TOO_MANY_VERSIONS, count=count, lesson=best.notebook.lesson, limit=MAX_VERSIONS))
    paper = records.replace(
        best.paper,
        files=tuple(dict.fromkeys(files)),
        review=tuple(dict.fromkeys(filter(None, review))),
        # Unlike `review`, these reasons stay when the instructor adds points to the whole assignment.
        reopened=(*_about_unknown_times(best.paper, ranked), *_about_unread_answers(best.paper, contenders)),
        # A mark that an earlier release has exported stays final only while there is no other file to consider.
        is_settled=best.paper.is_settled and not others and not unreadable,
        others=tuple(version.paper for version in others),
    )
    return Candidate(best.notebook, paper)


def warnings(best: Candidate) -> list[str]:
    """Return what the instructor should know about the result of `choose`. None of it keeps a mark from an export."""
    notebook, paper = best
    name = notebook.owner.name
    is_in_tour = is_stop(notebook.lesson)
    lines = []
    if paper.others and is_in_tour:  # Each task of the tour is a lesson here, so each has its own best version.
        lines.append(f"{name}: submitted several versions of the tour, and the best answer to each task counts")
    lines += [f"{name}: {line}" for line in notebook.odd]
    for mark in paper.marks:
        lines += [about(f"{name}: {mark.exercise.id}", line) for line in mark.lines]
    # While the queue asks about an earlier decision, it is not yet decided that the latest version earns less.
    latest = paper.outdone
    if latest and not is_in_tour and not resubmissions.about_answers(paper, name):
        lines.append(
            f"{name}: {paper.label} of lesson {notebook.lesson} counts with {paper.points:g} points, because "
            f"the latest version, {latest.label}, earns {latest.points:g}"
        )
    return lines


# ------------------------------------------------------------------------------------------------ the ranking


def _without_undated_copies(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Leave out the copies of a version that say less about its time of submission than another copy does."""
    # A file without a date counts as punctual, so it must not stand in for a dated copy, which may be late. That does
    # not apply if the undated file came first, and the dated copy only repeats it in a late resubmission.
    dated_digests = set()
    for notebook, _ in candidates:
        if notebook.hand_in.is_dated and not notebook.hand_in.is_repeat:
            dated_digests.add(notebook.digest)
    kept = [copy for copy in candidates if copy.notebook.hand_in.is_dated or copy.notebook.digest not in dated_digests]

    # The queue need not ask for the time of a copy (`reopened`) if another copy states it.
    timed_digests = {copy.notebook.digest for copy in kept if copy.notebook.hand_in.time}
    remaining = []
    for copy in kept:
        needs_time = copy.paper.reopened and not copy.notebook.hand_in.time
        if not (needs_time and copy.notebook.digest in timed_digests):
            remaining.append(copy)
    return remaining


def _without_needless_waivers(candidates: list[Candidate]) -> list[Candidate]:
    """Make every exercise count in all versions, if one of them has every exercise.

    An exercise is waived (not counted) in a notebook that is older than the exercise, because its learner never saw it.
    That is not true of a learner who has also submitted a complete notebook.
    """
    if all(candidate.paper.waived for candidate in candidates):
        return candidates
    return [Candidate(notebook, paper.without_waivers()) for notebook, paper in candidates]


def _rank(candidate: Candidate) -> tuple[object, ...]:
    """Return a key that sorts the best version first, whatever the order of arrival."""
    notebook, paper = candidate
    awarded = sum(mark.awarded for mark in paper.marks)  # Optional exercises can make up for another lesson's.
    is_open = any(reason != BY_HAND for reason in paper.open)
    merits = (-paper.points, is_open, paper.late_percent, -awarded, paper.late, -notebook.begun)
    return (*merits, notebook.name, notebook.digest)


# ------------------------------------------------------------------------------------------------ the doubts


def _can_be_beaten(best: Paper, was_final: bool) -> bool:
    """Return whether another file could earn more, because the best one lacks some points or has a penalty."""
    lacking = [mark for mark in best.marks if mark.awarded < mark.exercise.points and not mark.is_excused]
    if was_final:  # An earlier release did not ask if the instructor had lowered a pass, and its mark stays final.
        lacking = [mark for mark in lacking if not mark.verdict]
    has_penalty = bool(best.late and best.late_percent)
    return bool(lacking) or has_penalty


def _about_unreadable_files(best: Paper, unreadable: Sequence[Refused], replaced: Collection[str]) -> list[str]:
    """Return a reason for each unreadable file that might hold better work.

    A wrong file, such as a PDF, no longer matters once the learner has replaced it. The exception is a late penalty,
    because even a replaced PDF might show that the work was finished on time.
    """
    reasons: list[str] = []
    for file in unreadable:
        may_be_punctual_work = best.late_percent and not file.has_no_answer
        if file.hand_in.id not in replaced or may_be_punctual_work:
            reasons.append(about(file.name, file.why))
    return reasons


def _about_undecided_code(best: Paper, contenders: Sequence[_Contender]) -> list[str]:
    """Return a reason for each contender whose check has left it undecided. For the rest, see `_about_unread_answers`.

    There are none while the best version is undecided itself, which already keeps the learner in the queue.
    """
    reasons: list[str] = []
    for version, mark in contenders:
        if not mark.is_by_hand and not best.open:
            file = f"{version.notebook.name} ({version.paper.label})"
            reasons.append(Reason(Kind.OTHER_VERSION, file=file, reason=mark.open))
    return reasons


def _about_unknown_times(best: Paper, candidates: Sequence[Candidate]) -> list[str]:
    """Return the open questions about lateness whose answers could change the mark.

    Those of the best version always could. Another version matters only if it would win by being on time.
    """
    reasons: list[str] = []
    for _, paper in candidates:
        if not paper.reopened:
            continue
        if paper is best or dataclasses.replace(paper, late_percent=0).points > best.points:
            reasons += paper.reopened
    return reasons


def _about_unread_answers(best: Paper, contenders: Sequence[_Contender]) -> list[str]:
    """Return a reason for each different written answer among the contenders, since it earns nothing until it is read.

    A mark covers the same answer in every version, so an answer that the best version has too needs no further reason.
    """
    reasons: dict[tuple[str, int], str] = {}
    for version, mark in contenders:
        is_in_best = any((own.exercise, own.answer) == (mark.exercise, mark.answer) for own in best.marks)
        if mark.is_by_hand and not is_in_best:
            reason = Reason(
                Kind.UNREAD_VERSION,
                version=version.paper.label,
                exercise=mark.exercise.id,
                points=best.points,
                best=resubmissions.at_best(version.paper).points,
            )
            reasons.setdefault((mark.exercise.id, mark.answer), reason)
    return list(reasons.values())
