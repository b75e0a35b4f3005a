"""The commands that grade submissions, and their options."""

from __future__ import annotations

import argparse
import math
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

# Dropping one value of these options would change marks, so `grade` refuses a second one with this advice.
ONLY_ONCE = {
    "changes": "merge the tables into one",
    "roster": "merge the lists, or grade each section with its own command",
    "submitted": "use one command for each time",
}


class _SingleValue(argparse.Action):
    """Stores an option's value, and reports a second one, where argparse would silently drop the first."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        values: Any,
        option_string: str | None = None,
    ) -> None:
        if option_string and getattr(namespace, self.dest) not in (self.default, values):
            if self.dest in ONLY_ONCE:
                parser.error(f"{option_string} was given twice; {ONLY_ONCE[self.dest]}")
            print(f"Warning: {option_string} was given twice, and the last value counts.", file=sys.stderr)
        setattr(namespace, self.dest, values)


def offer(command: Callable[..., argparse.ArgumentParser]) -> None:
    """Add the grading commands to the parser. `command` creates one subcommand."""
    grade = command("grade", "labsupport.grading.grade", "grade a class's submissions", needs_programs=True)
    grade.register("action", None, _SingleValue)
    grade.add_argument(
        "places",
        nargs="*",
        metavar="SUBMISSIONS",
        help="folders, downloads from an LMS, or notebooks to add to the term",
    )
    grade.add_argument("--out", required=True, type=Path, metavar="RESULTS", help="the folder for the term's results")
    words = "grading processes (default: one per core, and more while the cores are idle)"
    grade.add_argument("--jobs", type=_count, default=0, metavar="N", help=words)
    grade.add_argument(
        "--seed",
        type=int,
        metavar="N",
        help=("the random seed for the checks (default: the seed of the previous run in RESULTS, or a new one)"),
    )
    words = "count the submissions only for this lesson or assignment; may be repeated (default: all in them)"
    grade.add_argument(
        "--lesson", "--assignment", action="append", default=[], dest="lessons", metavar="NN", help=words
    )
    grade.add_argument(
        "--only", action="append", default=[], metavar="ID", help="grade this exercise only; may be repeated"
    )
    words = "regrade this learner, ignoring earlier results; may be repeated"
    grade.add_argument("--learner", action="append", default=[], dest="once_more", metavar="NAME", help=words)
    words = "judge again the answers whose verdicts come from another version of the course"
    grade.add_argument("--regrade", action="store_true", help=words)
    words = "the time limit of one check, in seconds (default: 300)"
    grade.add_argument("--timeout", type=_seconds, dest="timeout_s", metavar="S", help=words)
    words = "a table with the columns learner, lesson, points, late and comment (default: RESULTS/changes.csv)"
    grade.add_argument("--changes", type=Path, metavar="CSV", help=words)
    words = "a class list as CSV or .xlsx: a gradebook export, Moodle's grading worksheet, or a column of names"
    grade.add_argument("--class", dest="roster", type=Path, metavar="FILE", help=words)
    words = "the Canvas column for a lesson, if its title lacks the lesson's number; may be repeated"
    grade.add_argument(
        "--canvas-column", action="append", default=[], dest="canvas_columns", metavar="NN=TITLE", help=words
    )
    words = "convert exported marks to the assignment's maximum in the class list"
    grade.add_argument("--scale", action=argparse.BooleanOptionalAction, help=words)
    words = "give partial credit for the stages, or else the test cases, that an answer passes"
    grade.add_argument("--partial", action=argparse.BooleanOptionalAction, help=words)
    grade.add_argument("--late-percent", type=_percent, metavar="P", help="percentage deducted from a late lesson")
    words = "do not ask for confirmation where submitted code cannot be isolated"
    grade.add_argument("--allow-unsandboxed", action="store_true", help=words)
    grade.add_argument("--json", action="store_true", help="print one JSON document instead of a table")
    _add_term_options(grade)

    words = "decide marks, give partial credit and download the exports, in a browser"
    review = command("review", "labsupport.grading.review.command", words)
    review.add_argument("out", type=Path, metavar="RESULTS", help="the folder that `grade --out` has written")
    review.add_argument("--no-browser", action="store_true", help="print the address instead of opening a browser")
    review.add_argument(
        "--port", type=_port, default=0, metavar="N", help="the port on 127.0.0.1 (default: a free one)"
    )

    words = "judge answers on this machine for `grade --broker`"
    worker = command("grade-worker", "labsupport.grading.remote.command", words, needs_programs=True)
    words = "notebooks to judge at a time (default: four per core, if the memory allows it)"
    worker.add_argument("--jobs", type=_count, default=0, metavar="N", help=words)
    add_extra_option(grade)
    add_extra_option(worker)
    _add_server_options(grade, required=False)
    _add_server_options(worker, required=True)

    words = "build an autograder for another grading system"
    export = command("export", "labsupport.grading.gradescope:export", words)
    export.add_argument(
        "system", choices=["gradescope", "otter"], help="gradescope; otter explains why it is not supported"
    )
    export.add_argument("lesson", metavar="LESSON", help="the lesson's number, such as 12")
    export.add_argument(
        "--out", required=True, type=Path, metavar="DIR", help="write the autograder to DIR and DIR.zip"
    )
    export.add_argument(
        "--seed", type=int, metavar="N", help="the random seed for all submissions (default: a new one)"
    )


def add_extra_option(parser: argparse.ArgumentParser) -> None:
    """Add the option that names an instructor's folder of lessons."""
    words = "a folder with an instructor's own lessons, whose checks are in lessons/lab_checks/"
    parser.add_argument("--extra", type=Path, metavar="FOLDER", help=words)


def _add_term_options(parser: argparse.ArgumentParser) -> None:
    words = "RESULTS keeps every submission, and RESULTS/term.toml keeps the options that affect marks."
    group = parser.add_argument_group("over a term", f"{words} MARKS is LEARNER, ASSIGNMENT or LEARNER:ASSIGNMENT.")
    words = "export marks that went down or differ from the LMS; may be repeated (default: all)"
    group.add_argument("--accept", action="append", nargs="?", const="all", default=[], metavar="MARKS", help=words)
    words = "apply your earlier lines in changes.csv to the resubmitted work too; may be repeated"
    group.add_argument("--reconfirm", action="append", default=[], metavar="MARKS", help=words)
    words = "stop counting a download, a file, an ID from submissions.csv, or the files of MARKS; may be repeated"
    group.add_argument("--remove", action="append", default=[], metavar="WHAT", help=words)
    words = "replace the earlier copy of the same folder, after you have renamed or deleted files in it"
    group.add_argument("--replace", action="store_true", help=words)
    words = 'when these submissions were made, such as "2027-03-14 18:30"'
    group.add_argument("--submitted", default="", metavar="TIME", help=words)


def _add_server_options(parser: argparse.ArgumentParser, required: bool) -> None:
    group = parser.add_argument_group("grading on many machines")
    words = "RabbitMQ, as amqp://USER:PASSWORD@HOST or amqps://...; the password may be in GRADING_PASSWORD instead"
    group.add_argument("--broker", required=required, default="", metavar="URL", help=words)
    words = "Redis, as redis://:PASSWORD@HOST:6379/0 or rediss://... (default: the broker's host and password)"
    group.add_argument("--results", default="", metavar="URL", help=words)
    words = "the certificate of the authority that signed the servers' certificates (default: the system's authorities)"
    group.add_argument("--tls-ca", type=Path, metavar="FILE", help=words)


def _seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    if not 0 < seconds < 1e8:
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive number of seconds")
    return seconds


def _percent(text: str) -> float:
    try:
        percent = float(text.removesuffix("%"))
    except ValueError:
        percent = math.nan
    if not 0 <= percent <= 100:
        raise argparse.ArgumentTypeError(f"{text!r} is not a percentage from 0 to 100")
    return percent


def _port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65535:
        raise argparse.ArgumentTypeError(f"{text!r} is not a port number")
    return int(text)


def _count(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number of at least 0")
    return int(text)
