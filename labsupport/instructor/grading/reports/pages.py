"""Render the grading results as web pages: an overview of the class, and a page for each learner.

A learner's page holds no data about other learners.

Each page is a single file that needs no network. The templates escape every value. As a second defence, each page's
Content Security Policy forbids all scripts, except the class page's own script for sorting and searching.
"""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import functools
import hashlib
import itertools
import os
import urllib.parse
from collections.abc import Iterable, Sequence
from pathlib import Path

import jinja2
from markupsafe import Markup

from labsupport.environment.program_cache import user_cache
from labsupport.files import write_atomically
from labsupport.instructor.grading.intake.submissions import HandIn
from labsupport.instructor.grading.reports import summary, tables
from labsupport.instructor.grading.reports.stamps import Stamps
from labsupport.instructor.grading.results import Learner, Mark, Paper, Results, file_names
from labsupport.instructor.grading.verdicts import seed_of
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions import records
from labsupport.submissions.written import WrittenAnswer
from labsupport.view.cards import VerdictCard, prose

FOLDER = "learners"
TEMPLATES = Path(__file__).with_name("templates")


class _CompiledTemplates(jinja2.FileSystemBytecodeCache):
    """Stores compiled templates between runs. A damaged or read-only cache only costs time."""

    def get_source_checksum(self, source: str) -> str:
        # The compiled code also depends on the options in this file.
        return super().get_source_checksum(source + Path(__file__).read_text("utf-8"))

    def load_bytecode(self, bucket: jinja2.bccache.Bucket) -> None:
        with contextlib.suppress(Exception):
            super().load_bytecode(bucket)

    def dump_bytecode(self, bucket: jinja2.bccache.Bucket) -> None:
        with contextlib.suppress(OSError):
            os.makedirs(self.directory, mode=0o700, exist_ok=True)
            super().dump_bytecode(bucket)


def write(results: Results, folder: Path, stamps: Stamps) -> None:
    """Write ``index.html`` and ``learners/NAME.html``, replacing the pages of an earlier run."""
    names = file_names(results.learners)
    learners = dict(zip(names, results.learners, strict=True))
    tables.write_folder(folder / FOLDER, ".html", learners, functools.partial(learner_page, seed=results.seed), stamps)
    write_atomically(folder / "index.html", class_page(results, names, folder))


def learner_page(learner: Learner, seed: int) -> str:
    """Return the page with one learner's results."""
    return environment().get_template("learner.html").render(learner=learner, seed=seed)


def learner_fragment(learner: Learner, seed: int) -> str:
    """Return the contents of a learner's page, for embedding in a notebook."""
    return environment().get_template("learner_results.html").render(learner=learner, seed=seed)


def learner_text(learner: Learner) -> str:
    """Return one learner's results as plain text."""
    parts = [f"{learner.name}: {_total(learner)}"]
    for paper in learner.papers:
        parts += [*paper.comments, *map(_text, paper.marks)]
    return "\n\n".join(parts)


def _text(mark: Mark) -> str:
    if mark.is_by_hand:  # Its verdict only says that it needs the instructor.
        return f"{mark.exercise.id} {mark.exercise.title}: {_score(mark)}"
    return _card(mark).text()


def _score(mark: Mark) -> str:
    """Return an exercise's points in words."""
    if mark.is_excused:
        return "does not count"
    if mark.is_unmarked:
        return f"not marked yet, out of {mark.exercise.points} points"
    return f"{_points(mark.points)} of {mark.exercise.points} points"


def _total(result: Learner | Paper) -> str:
    """Return the points of a learner or of one assignment in words."""
    papers = result.papers if isinstance(result, Learner) else [result]
    counted = [paper for paper in papers if not paper.excused]
    if papers and not counted:
        return "excused"
    so_far = " so far" if any(paper.unmarked for paper in counted) else ""
    return f"{_points(result.points)} of {result.of} points{so_far}"


def class_page(results: Results, names: Sequence[str], folder: Path) -> str:
    """Return the page for the instructor.

    Args:
        names: The file name of each learner's page.
        folder: Where the page is stored. Its links to the submitted files are relative to that.
    """
    script = (TEMPLATES / "class.js").read_text("utf-8")
    base = folder.resolve()

    @functools.cache
    def address(path: str) -> str:
        return "./" + urllib.parse.quote(os.fsencode(os.path.relpath(os.path.realpath(path), base)))

    def files_of(papers: Iterable[Paper]) -> list[HandIn]:
        files = {file.id: file for paper in papers for file in paper.files}
        # Each notebook in an archive has an ID of its own.
        return list({(file.path or file.id, file.member): file for file in files.values()}.values())

    links = [f"{FOLDER}/{urllib.parse.quote(name)}.html" for name in names]
    template = environment().get_template("class.html")
    return template.render(
        results=results,
        page_of={learner.name: link for learner, link in zip(results.learners, links, strict=True)},
        open_by_reason=open_by_reason(results),
        warnings=results.warnings,
        distributions=[summary.distribution(results, lesson) for lesson in results.lessons],
        exercises=summary.exercises(results),
        misconceptions=summary.misconceptions(results),
        outcomes=[outcome.value for outcome in Outcome],
        files_of=files_of,
        status_of=_status,
        address=address,
        script=Markup(script),
        script_hash=base64.b64encode(hashlib.sha256(script.encode()).digest()).decode(),
    )


def open_by_reason(results: Results) -> dict[str, list[Learner]]:
    """Return the learners with undecided marks, grouped by reason. Learners who submitted something come first."""
    found: dict[str, list[Learner]] = {}
    for learner in sorted(results.learners, key=lambda one: not any(paper.files for paper in one.papers)):
        for reason in results.open.get(learner.name, ()):
            found.setdefault(reason, []).append(learner)
    return found


def _status(learner: Learner) -> str:
    """Return a learner's status for the class page, such as "late". With several lessons, add the lesson numbers."""
    lessons: dict[str, list[str]] = {}
    for paper in learner.papers:
        states = {
            "undecided": paper.open,
            "excused": paper.excused,
            "not submitted": not paper.has_work,
            "older notebook": paper.waived,
            "late": paper.late,
            "adjusted": paper.adjustment
            or paper.change.final is not None
            or any(one.change.award for one in paper.marks),
        }
        for word in filter(states.get, states):
            lessons.setdefault(word, []).append(paper.lesson.number)
    if len(learner.papers) == 1:
        return ", ".join(lessons)
    return "; ".join(f"{word}: {', '.join(numbers)}" for word, numbers in lessons.items())


def _card(mark: Mark) -> VerdictCard:
    # Hints are shown only if the learner's code reached the test cases, because they do not help with failures such as
    # a SyntaxError.
    has_run = bool(mark.verdict.situations)
    needs_hints = has_run and mark.verdict.outcome is Outcome.FAIL
    needs_hints |= bool(mark.verdict.stages) and mark.verdict.outcome is Outcome.NOT_STARTED
    done = mark.verdict.stages_done
    if not mark.verdict.stages:  # The mark may be older than the exercise's stages.
        done = mark.exercise._staircase.first_open(mark.verdict.situations) - 1
    return VerdictCard(
        _for_learner(mark),
        title=mark.exercise.title,
        misconception=mark.exercise.misconceptions.get(mark.verdict.misconception, ""),
        ladder=mark.exercise._ladder(done) if needs_hints else None,
        was_only_testing=mark.exercise._was_only_testing(mark.verdict),
    )


def _for_learner(mark: Mark) -> Verdict:
    """Return a mark's verdict, with the failed hidden test if the instructor shows it."""
    verdict = records.unpacked(mark.verdict)
    hidden = mark.hidden_failure
    if hidden is None or hidden.summary in verdict.summary:  # A test cell that computes a score has no failed line.
        return verdict
    # The output of that run is left out, because it may come from the hidden tests of other questions.
    summary = f"the visible tests pass, but not the hidden ones: {hidden.summary}"
    return dataclasses.replace(verdict, summary=summary, evidence=hidden.evidence)


def _has_replay(learner: Learner) -> bool:
    """Return whether one of a learner's cards has a line that repeats its check."""
    verdicts = [mark.verdict for paper in learner.papers for mark in paper.marks]
    return any(one.again or (one.replay and not one) for one in verdicts)


def _card_markup(mark: Mark) -> Markup:
    return Markup(_card(mark).page(live=False))  # The card escapes the verdict's text itself.


def _prose_markup(text: str) -> Markup:
    return Markup(prose(text))  # `prose` escapes the text itself.


def _written_markup(answer: WrittenAnswer, on_page: Sequence[WrittenAnswer] = ()) -> Markup:
    """Return a written answer with the cells that the learner added.

    Args:
        on_page: The answers of its notebook among which each picture is shown only once, to keep an upload small.
    """
    # Most courses have no written question, and need not load the libraries for Markdown.
    from labsupport.instructor.grading.reports import prose, written_answer

    if on_page:
        answer = written_answer.with_nearest_pictures(answer, on_page)
    template = environment().get_template("written_answer.html")
    entries = list(written_answer.entries(answer))
    return Markup(template.render(answer=answer, own_cells=prose.answer(answer.cells), entries=entries))


def _points(value: float) -> str:
    return f"{round(value, 2):g}"


def _stage_points(mark: Mark) -> str:
    """Explain a partial mark by the points of each stage. Any other mark needs no explanation."""
    if mark.verdict or mark.carried or not (mark.partial and mark.verdict.stages_done):
        return ""
    # Rounding the running totals makes the stages add up to the mark.
    shares = itertools.accumulate((stage.share for stage in mark.verdict.stages), initial=0.0)
    totals = [round(share * mark.exercise.points, 2) for share in shares]
    stages = (
        f"{stage.title} {_points(after - before)}"
        for stage, (before, after) in zip(mark.verdict.stages, itertools.pairwise(totals), strict=True)
    )
    return f"Points available per stage: {' · '.join(stages)}"


@functools.cache
def environment() -> jinja2.Environment:
    """Return the templates with their filters."""
    templates = jinja2.Environment(
        loader=jinja2.FileSystemLoader(TEMPLATES),
        autoescape=True,
        bytecode_cache=_CompiledTemplates(str(user_cache() / "templates"), f"{jinja2.__version__}-%s"),
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
        auto_reload=False,
    )
    templates.filters.update(
        card=_card_markup,
        has_replay=_has_replay,
        points=_points,
        prose=_prose_markup,
        score=_score,
        seed_of=seed_of,
        stage_points=_stage_points,
        total=_total,
        written=_written_markup,
    )
    templates.globals["style"] = Markup(Path(__file__).with_suffix(".css").read_text("utf-8"))
    return templates
