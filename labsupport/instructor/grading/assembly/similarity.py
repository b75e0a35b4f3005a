"""Find clusters of similar answers for the instructor to review. Similarity alone does not prove copying.

The method uses token fingerprints, as MOSS does (Schleimer, Wilkerson and Aiken, *Winnowing*, 2003). An answer is
represented by the set of its *runs*, which are sequences of `RUN` consecutive tokens. Comments are dropped, and all
identifiers and all strings are treated as equal, so renaming, reordering and commenting do not hide a copy. Runs that
occur in the stub or the reference solution are ignored, and an answer with few other runs is never reported.

No library fits: copydetect is unmaintained, and compare50 is a separate program under the GPL. The regular expression
`TOKEN` is much faster than Pygments's lexer and is accurate enough for this purpose, even for invalid Python.
"""

from __future__ import annotations

import collections
import dataclasses
import functools
import json
import pathlib
from collections.abc import Iterable, Mapping, Sequence

from labsupport import build
from labsupport.instructor.grading.journal import Journal
from labsupport.lessons import catalogue
from labsupport.submissions import checksums as method
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.checksums import runs, unpacked

# An answer is compared with other answers only if it has at least this many token sequences of its own, which occur in
# neither the starter code nor the reference solution. Shorter answers are often alike by chance.
MIN_OWN_RUNS = 30
# Two answers are similar if this fraction of the shorter answer's token sequences also occurs in the longer answer. The
# threshold was tested only on model-written answers, not on the work of a real class.
SIMILARITY_THRESHOLD = 0.8
# This file holds, for each exercise, the checksums of the token sequences in the stubs and reference solutions of
# earlier releases. Learners who worked in an older notebook share that code without having copied it. `python -m
# tests.releases.fingerprints` writes the file.
RELEASED_RUNS = pathlib.Path(__file__).with_name("released_runs.json")


@dataclasses.dataclass(frozen=True)
class Group:
    """A cluster of learners whose answers to one exercise are similar.

    Each answer is linked to another answer in the cluster by a similarity of at least `share`.
    """

    exercise: str
    learners: tuple[str, ...]
    share: float


def groups(
    notebooks: Iterable[tuple[str, Pristine, Mapping[str, bytes]]], journal: Journal | None = None
) -> tuple[Group, ...]:
    """Return the clusters of similar answers in a class.

    Args:
        notebooks: For each notebook, the learner's name, the lesson, and each answer's `packed` token checksums by
            exercise ID.
        journal: Stores the reference solutions' checksums, because assembling a lesson's solutions is slow.
    """
    answers: dict[str, dict[str, bytes]] = {}
    lessons: dict[str, Pristine] = {}
    for learner, pristine, written in notebooks:
        for exercise, found in written.items():
            if not found:  # A written answer has no code to compare.
                continue
            lessons[exercise] = pristine
            answers.setdefault(exercise, {})[learner] = found
    compared = sorted(exercise for exercise in answers if len(answers[exercise]) > 1)
    given = {exercise: _stored_given(lessons[exercise], exercise, journal) for exercise in compared}
    return tuple(one for exercise in compared for one in _alike(exercise, answers[exercise], given[exercise]))


def _alike(exercise: str, answers: Mapping[str, bytes], given: frozenset[int]) -> list[Group]:
    """Group the learners whose answers to one exercise are similar, either directly or through other answers."""
    authors: dict[frozenset[int], list[str]] = {}
    for learner, found in sorted(answers.items()):
        if len(own := frozenset(unpacked(found)) - given) >= MIN_OWN_RUNS:
            authors.setdefault(own, []).append(learner)
    distinct = sorted(authors, key=len, reverse=True)
    groups = []
    for members, share in _clusters(distinct):
        learners = sorted(learner for member in members for learner in authors[distinct[member]])
        if len(learners) > 1:
            groups.append(Group(exercise, tuple(learners), share))
    return sorted(groups, key=lambda group: group.learners)


def _clusters(answers: Sequence[frozenset[int]]) -> list[tuple[set[int], float]]:
    """Cluster similar answers. Return, for each cluster, the indexes of its answers and its lowest similarity.

    `answers` must be sorted from longest to shortest.

    Comparing all pairs takes quadratic time. Prefix filtering avoids that: an answer that shares 80% of its runs with a
    longer one must share at least one of its rarest 20%, so only the answers that have one of those are compared.
    """
    frequency = collections.Counter(run for answer in answers for run in answer)
    holders: dict[int, set[int]] = collections.defaultdict(set)
    cluster_of: list[set[int]] = []
    weakest: dict[int, float] = {}
    for index, answer in enumerate(answers):
        cluster = {index}
        cluster_of.append(cluster)
        rarest = sorted(answer, key=lambda run: (frequency[run], run))[
            : int(len(answer) * (1 - SIMILARITY_THRESHOLD)) + 2
        ]
        candidates = set().union(*(holders[run] for run in rarest))
        while candidates:
            other = candidates.pop()
            share = len(answer & answers[other]) / len(answer)
            if share >= SIMILARITY_THRESHOLD:
                weakest[index] = min(share, weakest.get(index, 1.0))
                smaller, cluster = sorted([cluster, cluster_of[other]], key=len)
                cluster |= smaller
                for member in smaller:
                    cluster_of[member] = cluster
                candidates -= cluster
        for run in answer:
            holders[run].add(index)
    clusters = {id(cluster): cluster for cluster in cluster_of}.values()
    return [(cluster, min(weakest.get(member, 1.0) for member in cluster)) for cluster in clusters]


def _stored_given(pristine: Pristine, exercise: str, journal: Journal | None) -> frozenset[int]:
    """Return the result of `_given`, from the journal if the lesson and this module are unchanged."""
    solved = catalogue.solved_notebook(pristine.lesson)
    if journal is None or not solved.is_file():
        return _given(pristine, exercise)
    code = {"method": pathlib.Path(__file__), "tokens": pathlib.Path(method.__file__)}
    version = build.digest({"lesson": solved, "releases": RELEASED_RUNS, **code})
    key = f"given code of {exercise}, version {version}"
    found = journal.get(key, tuple[int, ...])
    if found is None:
        found = tuple(sorted(_given(pristine, exercise)))
        journal.put(key, found)
    return frozenset(found)


def _given(pristine: Pristine, exercise: str) -> frozenset[int]:
    """Return the checksums of the token sequences in an exercise's starter code and reference solution.

    The result covers earlier releases of the course too.
    """
    reference = pristine.references.get(exercise)
    sources = [pristine.answers[exercise].source, *(part.source for part in (reference.parts if reference else ()))]
    return frozenset(_released_runs().get(exercise, ())).union(*map(runs, sources))


@functools.cache
def _released_runs() -> dict[str, list[int]]:
    return json.loads(RELEASED_RUNS.read_text("utf-8"))
