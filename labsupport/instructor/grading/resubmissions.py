"""Ask what new or better work means for the instructor's earlier decisions.

A decision stays in the total while the queue asks about it. There are two kinds of question:

- A mark for one answer would change the total if it were given to another. That is a credit which would raise the
  total, or a deduction which would lower it. A written answer earns nothing by itself, so it needs its own mark.
- Work has improved since the instructor marked it, added points to it, or set its final mark.
"""

from __future__ import annotations

import dataclasses
import shlex
from collections.abc import Callable, Iterator, Mapping

from labsupport.instructor.grading import versions
from labsupport.instructor.grading.bases import Standing
from labsupport.instructor.grading.decisions import Decisions, Edit, Work
from labsupport.instructor.grading.intake.instructor import with_version
from labsupport.instructor.grading.intake.submissions import Owner
from labsupport.instructor.grading.results import Choice, Mark, Paper, Proposal, Question
from labsupport.questions.question import is_written
from labsupport.submissions.reasons import Kind, Reason


def proposal(
    mark: Mark, owner: Owner, work: Work, decisions: Decisions, before: Mapping[str, float]
) -> Proposal | None:
    """Return the other mark that one of the instructor's decisions suggests for one version's answer, if any.

    Args:
        before: The points that each version's answer earned in the previous results.
    """
    credits = []
    deductions = []
    for key, given, answer in decisions.marks(owner, mark.exercise.id, work):
        if answer and is_written(mark.exercise):  # Only a mark for missing work has no answer of its own.
            continue
        graded = sorted(answer & work.versions.keys())
        now = max((work.versions[one].earned for one in graded), default=0)
        previous = max((before[one] for one in answer if one in before), default=now)
        then = decisions.standing(key, "mark", Standing((), previous, previous), Standing((), now, now)).judged
        if key in mark.change.subject_of:
            if given == mark.change.mark and max(given, then) < mark.earned:
                return Proposal(Kind.REGRADED, key, given, then, points=mark.earned)
            continue
        earned = now if graded else then  # A version that no longer counts is not judged again.
        label = next(filter(None, (versions.label(work.labels, one) for one in graded)), "")
        # A credit does not become a deduction when a regrade raises its answer. A negative number is not known.
        was_lowered = all(given < points for points in (then, earned) if points >= 0)
        if given > max(earned, mark.earned):
            credits.append(Proposal(Kind.CREDIT, key, given, earned, given, label))
        elif given < mark.earned and was_lowered:
            deductions.append(Proposal(Kind.DEDUCTION, key, given, earned, given, label))
    is_decided = mark.change.mark is not None or mark.change.confirmed or mark.is_excused
    if is_decided or mark.open:
        return None
    highest_credit = max(credits, key=lambda one: one.points, default=None)
    return highest_credit or min(deductions, key=lambda one: one.points, default=None)


def at_best(version: Paper) -> Paper:
    """Return a version's result if every open question about its answers is decided in its favor."""

    def most(mark: Mark) -> float:
        if mark.is_undecided:
            return mark.exercise.points
        return max(mark.awarded, mark.proposal.points) if mark.proposal else mark.awarded

    return _with_marks(version, most)


def _at_worst(version: Paper) -> Paper:
    return _with_marks(version, lambda mark: min(mark.awarded, mark.proposal.points) if mark.proposal else mark.awarded)


def _with_marks(version: Paper, points_of: Callable[[Mark], float]) -> Paper:
    changes = [dataclasses.replace(mark.change, mark=points_of(mark)) for mark in version.marks]
    marks = tuple(dataclasses.replace(mark, change=change) for mark, change in zip(version.marks, changes, strict=True))
    return dataclasses.replace(version, marks=marks)


def contenders(counted: Paper, other: Paper) -> list[Mark]:
    """Return the undecided answers of another version, if full marks for them could make it earn more points."""
    undecided = [mark for mark in other.marks if mark.is_undecided]
    if not undecided:
        return []
    best = at_best(other)
    if best.points > counted.points:
        return undecided
    # Optional exercises add nothing to a lesson that has its maximum, but they can make up for another lesson.
    is_tie = best.points == counted.points and best.late_percent <= counted.late_percent
    awards_more = sum(mark.awarded for mark in best.marks) > sum(mark.awarded for mark in counted.marks)
    has_optional = any(mark.exercise.id in other.lesson.rules.optional for mark in other.marks)
    return [mark for mark in undecided if mark.is_unmarked] if has_optional and is_tie and awards_more else []


def about_answers(counted: Paper, learner: str) -> list[Question]:
    """Return a question for each proposal that could change the points of one lesson."""
    everything = (counted, *counted.others)
    if not any(mark.proposal for version in everything for mark in version.marks):
        return []
    could_fall = max(_at_worst(version).points for version in everything) < counted.points
    found: dict[tuple[str, int], Question] = {}
    for version in everything:
        could_win = at_best(version).points > counted.points
        for mark in version.marks:
            if not mark.proposal or not (version.label or mark.proposal.kind is Kind.REGRADED):
                continue
            is_deduction = mark.proposal.kind is Kind.DEDUCTION
            if (could_fall and version is counted) if is_deduction else could_win:
                found.setdefault((mark.exercise.id, mark.answer), _about_answer(version, mark, mark.proposal, learner))
    return list(found.values())


def _about_answer(version: Paper, mark: Mark, proposed: Proposal, learner: str) -> Question:
    exercise = mark.exercise.id
    given = f"{proposed.given:g}"
    earned = f"{mark.earned:g}"
    if proposed.kind is Kind.REGRADED:
        keep = Choice(f"Keep {given}", Edit(proposed.key, {"mark": given}))
        drop = Choice(f"Use {earned}", Edit(proposed.key, {"mark": ""}))
    else:
        key = (learner, with_version(exercise, version.label))
        keep = Choice(f"Give it {given} too", Edit(key, {"mark": given, "points": ""}, (version.version,)))
        drop = Choice(f"Leave it at {earned}", Edit(key, {"points": "0"}, (version.version,)))
    reason = Reason(
        proposed.kind,
        exercise=exercise,
        given=given,
        then=f"{proposed.earned:g}" if proposed.earned >= 0 else "other points",
        source=proposed.label or "earlier work",
        version=version.label,
        earned=earned,
        selector=shlex.quote(f"{learner}:{version.lesson.name}"),
    )
    return Question(reason, exercise, version.version, keep, drop)


def about_total(paper: Paper, learner: str, decisions: Decisions, previous: Standing | None) -> Iterator[Question]:
    """Yield a question for the final mark, or else for each line of added points, if the work has improved since.

    Args:
        previous: `Paper.standing` in the previous results.
    """
    now = paper.standing
    result = f"{learner}:{paper.lesson.name}"
    for key in dict.fromkeys(key for change in paper.changes for key in change.awards):
        line = decisions.table.lines[key]
        values = {"name": paper.lesson.name, "selector": shlex.quote(result)}
        if line.final is not None:
            then = decisions.standing(key, "mark", previous, now._replace(of=paper.lesson.points), result)
            computed = paper.without_final_mark().exported_points
            has_other_maximum = then.of not in (0, paper.lesson.points) and line.final not in (0, computed)
            if has_other_maximum or (_has_improved(then, now) and computed > line.final):
                final = f"{line.final:g}"
                when = f"when the maximum was {then.of:g}" if has_other_maximum else _then(then)
                reason = Reason(Kind.FINAL_MARK, given=final, then=when, earned=computed, **values)
                keep = Choice(f"Keep {final}", Edit(key, {"mark": final}, seen=paper.work))
                yield Question(
                    reason, paper.lesson.name, "", keep, Choice(f"Use {computed:g}", Edit(key, {"mark": ""}))
                )
        if line.points:
            then = decisions.standing(key, "points", previous, now, result)
            if _has_improved(then, now) and paper.change.final is None:
                without = round(max(0, paper.points - line.points * paper.factor), 2)
                added = f"{line.points:.6f}".rstrip("0").removesuffix(".")
                given = "1 point" if added == "1" else f"{added} points"
                reason = Reason(Kind.STACKED, given=given, then=_then(then), earned=now.points, **values)
                keep = Choice(
                    f"Keep them: {paper.points:g} of {paper.of}", Edit(key, {"points": added}, seen=paper.work)
                )
                where = "" if key[1] else " from all assignments"
                drop = Choice(f"Remove them{where}: {without:g} of {paper.of}", Edit(key, {"points": ""}))
                yield Question(reason, paper.lesson.name, "", keep, drop)


def _has_improved(then: Standing, now: Standing) -> bool:
    return then.points is None or (now.points or 0) > then.points


def _then(standing: Standing) -> str:
    return "before the work last changed" if standing.points is None else f"when the work earned {standing.points:g}"
