"""Name why a file or a mark needs attention, and word that for the person who reads it.

Code that acts on a reason tests its `Kind`, never its English. The same reason advises the reader of ``grade`` to edit
a table, the reviewer to fill in a field, and a learner to submit again.
"""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Iterable
from typing import Any, NamedTuple


class Reader(enum.Enum):
    """Who reads a reason: the instructor in a terminal or in the review, or the learner."""

    COMMAND = enum.auto()
    BROWSER = enum.auto()
    LEARNER = enum.auto()


class Phrase(NamedTuple):
    """A part of a sentence that depends on the reader. Without a text of its own, a reader gets `command`."""

    command: str
    browser: str | None = None
    learner: str | None = None

    def of(self, reader: Reader) -> str:
        """Return the text for one reader."""
        own = {Reader.BROWSER: self.browser, Reader.LEARNER: self.learner}.get(reader)
        return self.command if own is None else own


PHRASES = {
    "ask": Phrase("ask the learner to", learner="please"),
    "if_own": Phrase("if it is one of your own lessons, grade again with --extra FOLDER; otherwise, ", learner=""),
    "name_author": Phrase("add a belongs_to column to changes.csv and name the right learner there", "name its author"),
    "name_successor": Phrase(
        "state that in the column belongs_to of changes.csv", "open the earlier name's work, and name its author"
    ),
    "ask_time": Phrase(
        "the late penalty for {name} depends on the time of submission, but {why}; add a column submitted to "
        "changes.csv and state that time{in_line}, or write no in the column late; 0 points would confirm a deduction "
        "of {percent:g}%{advice}",
        "When was {version} submitted? {source}",
    ),
    "state_times": Phrase(
        "use --submitted, or the column submitted of changes.csv", "open the assignment under Learners"
    ),
    "settle_answer": Phrase(
        "; to give it {given} too, pass --reconfirm {selector}, or else add a line with {version} in the column "
        "version, and with its mark or 0 points",
        "",
    ),
    "settle_award": Phrase("; delete or change that value in changes.csv, or keep it with --reconfirm {selector}", ""),
    "add_line": Phrase("add a line for", "enter a mark for"),
    "mark_version": Phrase(", in the review or in a line with {version} in the column version", "", ""),
    "changes": Phrase("changes.csv", "a decision"),
    "settle_loss": Phrase(
        "if a spreadsheet has saved over that, restore it in the review; if you changed it, pass --accept LEARNER",
        "restore that, or keep the table as it is",
    ),
    "export_them": Phrase(
        "Export them in the review, or pass a newly downloaded {source} with --class.",
        "To export them, start again with a newly downloaded {source}.",
    ),
    "in_changes": Phrase(" in changes.csv", ""),
    "in_column_due": Phrase(" in a column due of changes.csv", ""),
    "mark_column": Phrase("the column mark", "its own field"),
    "confirm": Phrase("confirm the mark with 0 points in changes.csv", "confirm the mark"),
    "with_remove": Phrase(" with --remove", ""),
}


@enum.unique
class Kind(enum.Enum):
    """The kinds of reason. A value is the sentence, whose fields name a reason's values or `PHRASES`."""

    # These combine other reasons.
    ABOUT = "{subject}: {reason}"
    BOTH = "{first}; {second}"
    ASK = "{ask} {request}"

    # The author of a file is in doubt.
    NOT_LISTED = "this name is not on the class list; add it to the list, or {name_author}"
    FITS_SEVERAL = "this name fits {entries} on the class list; {name_author}"
    ID_OF_ANOTHER = "the class list has this name, but gives the Canvas ID {id} to {other}; {name_author}"
    SAME_ENTRY = (
        "this submission and that of {other} both fit {entry} on the class list; "
        "add the missing learner to the list, or {name_author}"
    )
    OTHER_SPELLING = "this may be the same learner as {other}; if so, {name_author}"
    MAYBE_RENAMED = (
        "has no submission for {name}, and joined the class list when {other} left it; "
        "if they are one learner, {name_successor}"
    )

    # The submitted work is incomplete, or it is not certain which version counts.
    ONLY_STRAY = "submitted lesson {other} instead of lesson {lesson}; {ask} submit the right notebook"
    NOT_ATTACHED = "the notebook checks the file {name}, which was not submitted; {ask} submit that file"
    OTHER_COURSE = "{if_own}{ask} submit the course's notebook with the answers in it"
    UNRECOGNIZED = "no answer was found, but {name} may hold one; {ask} submit the file that `labsupport pack` writes"
    OLD_NOTEBOOK = (
        "the notebook comes from a release that lacked {exercises}, but most learners submitted a newer one; "
        "confirm the mark for {name} to waive that, or {add_line} {exercises} to count it"
    )
    OTHER_VERSION = "{file}, another version, might earn more points: {reason}"
    UNREAD_VERSION = (
        "mark the answer to {exercise} in {version}{mark_version}. It could raise the total from {points:g} to {best:g}"
    )
    TOO_MANY_VERSIONS = (
        "submitted {count} different notebooks for lesson {lesson}, and only {limit} are graded; "
        "discard those that should not count{with_remove}"
    )
    UNFILED = (
        "{file}: {why} (its assignment is not known, so grade it with --lesson NN, or discard it with --remove {id})"
    )
    SEED_FAILURE = (
        "{exercise} passes the check with the default seed, but fails with the class's seed ({summary}); "
        'to decide all such marks, set seed_failures = "pass" or "fail" in term.toml'
    )

    BLANK = "the written answer to {exercise} is blank; unless it is in a comment or a docstring, give it the mark 0"
    IN_TEST_CELL = (
        "{exercise} is not started, but an edited test cell defines its answer; the grader runs your tests in place of "
        "that cell, so read it and give a mark"
    )

    # The late penalty is not known.
    LATE_OUTSIDE_LMS = (
        "the work for {name} is late and did not come through your LMS, which therefore deducts nothing; set a final "
        "mark with the penalty, or mark the work as late in the LMS and {confirm}"
    )
    NEEDS_TIME = "{ask_time}"
    UNREAD_EXTENSION = "{why}; state the learner's deadline for {name}{in_column_due}"
    UNDATED = (
        "The work of these learners for {name} has no time of submission, so it counts as on time: {learners}. "
        "The dates of files and Git commits are ignored, because a learner can set them. "
        "To state a time, {state_times}."
    )
    NO_DUE_DATE = (
        "Assignment {name} has a late penalty but no due date in term.toml, and only Canvas flags late files. "
        "Other work counts as on time unless {changes} says otherwise."
    )

    # A decision may not have the effect that the instructor meant.
    CREDIT = (
        "you gave {given} for the answer to {exercise} in {source}. "
        "The answer in {version} is different, and earns {earned}{settle_answer}"
    )
    DEDUCTION = (
        "you lowered the answer to {exercise} in {source} from {then} to {given}. "
        "The answer in {version} is different, and earns {earned}{settle_answer}"
    )
    REGRADED = "the answer to {exercise} earned {then} when you gave it {given}. It now earns {earned}{settle_award}"
    STACKED = "you added {given} to {name} {then}. It now earns {earned:g}{settle_award}"
    FINAL_MARK = "you set the final mark for {name} to {given} {then}. It now earns {earned:g}{settle_award}"
    LOST = "{table} no longer has what you saved in the review ({what}); {settle_loss}"
    ADDED_POINTS = "{effect}; to set an exercise's mark instead, use {mark_column}"
    ABOVE_MAXIMUM = (
        "These marks for {name} were not exported to Moodle, which skips a mark above the maximum: {learners}. "
        "Reduce the added points{in_changes}."
    )
    UNEXPORTED = "{marks} not been exported yet ({names}). {export_them}"
    UNCONFIRMED = "An export with a new {source} will check that these marks for {name} have arrived: {names}."
    SCALED_POINTS = "{changes} counts in the exercises' points, so {stated} is {scaled}"


class Reason(str):
    """A reason's kind and values. As a string, it is the text for `Reader.COMMAND`, which the reports store."""

    kind: Kind
    values: dict[str, Any]

    def __new__(cls, kind: Kind, **values: Any) -> Reason:
        reason = super().__new__(cls, kind.value.format_map(_Fields(values, Reader.COMMAND)))
        reason.kind = kind
        reason.values = values
        return reason

    def __getnewargs_ex__(self) -> tuple[tuple[Kind], dict[str, Any]]:
        return (self.kind,), self.values


@dataclasses.dataclass
class _Fields:
    values: dict[str, Any]
    reader: Reader

    def __getitem__(self, name: str) -> Any:
        if name in PHRASES:
            return PHRASES[name].of(self.reader).format_map(self)
        return worded(self.values[name], self.reader)


def worded(text: str, reader: Reader) -> str:
    """Return a reason's text for one reader. A plain string is the same for all, whatever it quotes."""
    return text.kind.value.format_map(_Fields(text.values, reader)) if isinstance(text, Reason) else text


def kind_of(text: str) -> Kind | None:
    """Return a reason's kind, or None for a plain string."""
    return text.kind if isinstance(text, Reason) else None


def about(subject: str, reason: str) -> Reason:
    """Return a reason preceded by the learner, file or exercise that it is about."""
    return Reason(Kind.ABOUT, subject=subject, reason=reason)


def joined(reasons: Iterable[str]) -> str:
    """Return several reasons as one, separated by semicolons."""
    whole = ""
    for reason in reasons:
        whole = Reason(Kind.BOTH, first=whole, second=reason) if whole else reason
    return whole
