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
    grade = command("grade", "labsupport.instructor.grading.grade", "grade a class's submissions")
    grade.register("action", None, _SingleValue)
    grade.usage = "%(prog)s [SUBMISSIONS ...] --out DIR [OPTIONS]"
    grade.description = (
        "Grade a class's submissions, and add them to the term's results. Then `review DIR` opens the marks in a "
        "browser. docs/first-week.md has an example."
    )
    _add_weekly_options(grade)
    _add_correction_options(grade)
    _add_policy_options(grade)
    _add_decision_options(grade)
    _add_run_options(grade)

    words = "review the marks in a browser, and export them to your LMS"
    review = command("review", "labsupport.instructor.grading.review.command", words)
    review.add_argument("out", type=Path, metavar="DIR", help="the folder that `grade --out` has written")
    review.add_argument("--no-browser", action="store_true", help="print the address instead of opening a browser")
    review.add_argument(
        "--port", type=_port, default=0, metavar="N", help="the port on 127.0.0.1 (default: a free one)"
    )
    words = "listen on 0.0.0.0 in a container; the browser still opens 127.0.0.1 (default: 127.0.0.1)"
    review.add_argument("--ip", choices=("127.0.0.1", "0.0.0.0"), metavar="ADDRESS", help=words)

    words = "judge answers on this machine for `grade --broker`"
    worker = command("grade-worker", "labsupport.instructor.grading.remote.command", words, needs_programs=True)
    words = "notebooks to judge at a time (default: four per core, if the memory allows it)"
    worker.add_argument("--jobs", type=_count, default=0, metavar="N", help=words)
    add_extra_option(worker)
    _add_server_options(grade, required=False)
    _add_server_options(worker, required=True)

    words = "build a Gradescope autograder for a lesson"
    export = command("export", "labsupport.instructor.grading.gradescope:export", words)
    # The choice "otter" only explains why there is no such export.
    export.add_argument("system", choices=["gradescope", "otter"], metavar="gradescope", help="the grading system")
    export.add_argument("lesson", metavar="LESSON", help="the lesson's number, such as 12, or tour")
    export.add_argument(
        "--out", required=True, type=Path, metavar="DIR", help="write the autograder to DIR and DIR.zip"
    )
    export.add_argument(
        "--seed", type=int, metavar="N", help="the random seed for all submissions (default: a new one)"
    )


def add_extra_option(parser: argparse._ActionsContainer) -> None:
    """Add the option that names an instructor's folder of lessons."""
    words = "also use an instructor's own lessons in this folder, whose notebooks are in its solutions/"
    parser.add_argument("--extra", type=Path, metavar="FOLDER", help=words)


def _add_weekly_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("each week").add_argument
    words = "downloads from your learning management system (LMS), folders or notebooks"
    add("places", nargs="*", metavar="SUBMISSIONS", help=words)
    words = "the folder that keeps the whole term's submissions, marks and policy (term.toml)"
    add("--out", required=True, type=Path, metavar="DIR", help=words)
    words = (
        "a class list as CSV or .xlsx: Canvas's gradebook or Moodle's grading worksheet, for which the marks are "
        "exported, or a column of names"
    )
    add("--class", dest="roster", type=Path, metavar="FILE", help=words)
    words = (
        "what the submissions count for, such as week-01, 12 or tour; may be repeated (default: every lesson in them)"
    )
    add("--assignment", "--lesson", action="append", default=[], dest="lessons", metavar="NAME", help=words)
    words = 'when work that came by email was submitted, such as "2027-03-14 18:30"'
    add("--submitted", default="", metavar="TIME", help=words)


def _add_correction_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("correcting an earlier run").add_argument
    words = (
        "stop counting a download, a file, an ID from submissions.csv, or the files of LEARNER, ASSIGNMENT or "
        "LEARNER:ASSIGNMENT; may be repeated"
    )
    add("--remove", action="append", default=[], metavar="WHAT", help=words)
    words = "replace the earlier copy of the same folder, after you have renamed or deleted files in it"
    add("--replace", action="store_true", help=words)
    words = "regrade this learner, ignoring earlier results; may be repeated"
    add("--learner", action="append", default=[], dest="once_more", metavar="NAME", help=words)
    add("--regrade", action="store_true", help="regrade the answers judged before the course or your tests changed")


def _add_policy_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("instead of editing term.toml").add_argument
    add("--only", action="append", default=[], metavar="ID", help="grade this exercise only; may be repeated")
    words = "give partial credit for the stages, or else the test cases, that an answer passes"
    add("--partial", action=argparse.BooleanOptionalAction, help=words)
    add("--late-percent", type=_percent, metavar="P", help="the percentage to deduct from a late lesson")
    words = "convert exported marks to the assignment's maximum in the class list"
    add("--scale", action=argparse.BooleanOptionalAction, help=words)
    words = "the Canvas column for a lesson, if its title lacks the lesson's number; may be repeated"
    add("--canvas-column", action="append", default=[], dest="canvas_columns", metavar="NN=TITLE", help=words)


def _add_decision_options(parser: argparse.ArgumentParser) -> None:
    words = "MARKS is LEARNER, ASSIGNMENT or LEARNER:ASSIGNMENT."
    add = parser.add_argument_group("instead of deciding in `review`", words).add_argument
    words = "your changes to marks, in the columns learner, lesson, points, late and comment (default: DIR/changes.csv)"
    add("--changes", type=Path, metavar="CSV", help=words)
    words = "with --class, export marks that lower or replace those in the LMS; may be repeated (without MARKS: all)"
    add("--accept", action="append", nargs="?", const="all", default=[], metavar="MARKS", help=words)
    words = "with --class, also export the marks that an earlier file had and Canvas still lacks, and all feedback"
    add("--repeat", action="store_true", help=words)
    words = "keep your earlier decisions for the present work too; may be repeated"
    add("--reconfirm", action="append", default=[], metavar="MARKS", help=words)


def _add_run_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("running the checks")
    add = group.add_argument
    words = "grading processes (default: one per core, and more while the cores are idle)"
    add("--jobs", type=_count, default=0, metavar="N", help=words)
    words = "the random seed for the checks (default: the seed of the previous run in DIR, or a new one)"
    add("--seed", type=int, metavar="N", help=words)
    words = "the time limit of one check, in seconds (default: 300)"
    add("--timeout", type=_seconds, dest="timeout_s", metavar="S", help=words)
    words = "run submitted code even if this machine has no sandbox (default: ask, or stop if there is no terminal)"
    add("--allow-unsandboxed", action="store_true", help=words)
    add_extra_option(group)
    add("--json", action="store_true", help="print the result as JSON")


def _add_server_options(parser: argparse.ArgumentParser, required: bool) -> None:
    group = parser.add_argument_group("grading on many machines")
    words = "RabbitMQ, as amqp://USER:PASSWORD@HOST or amqps://...; the password may be in GRADING_PASSWORD instead"
    group.add_argument("--broker", required=required, default="", metavar="AMQP_URL", help=words)
    words = (
        "the Redis server that collects the workers' verdicts, as redis://:PASSWORD@HOST:6379/0 or rediss://... "
        "(default: the broker's host and password)"
    )
    group.add_argument("--results", default="", metavar="REDIS_URL", help=words)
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
