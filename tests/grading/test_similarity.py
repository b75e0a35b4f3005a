"""Disguised copies are reported. Independent model-written answers and the code that a lesson provides are not."""

from __future__ import annotations

import ast
import itertools
import pathlib
import random
import re

import grading_course
import pytest
from grading_course import RIGHT, STUBS

from labsupport.instructor.edition import release
from labsupport.instructor.grading.assembly import similarity
from labsupport.instructor.grading.journal import Journal
from labsupport.lessons import catalogue
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.checksums import packed, runs
from labsupport.submissions.notebooks import read
from tests.lessons.edited_solution import full_source

SMALL = Pristine.of(grading_course.LESSON, grading_course.FOLDER)
RING = RIGHT["99.5"]
RENAMED = re.sub(r"\bkey\b", "item", re.sub(r"\bplace\b", "where", re.sub(r"\bring\b", "circle", RING)))
RENAMED = RENAMED.replace("    ring", "    # I thought of this\n\n    ring").replace("import bisect, hashlib\n", "")
# Stored answers of which one is an edited copy of the other. The search is right to report them.
VARIANTS = {
    ("ack_wait_of_an_hour", "longer_ack_wait"),
    ("backoff_capped_at_20_ms", "capped_backoff"),
    ("in_a_transaction", "transaction_in_small_batches"),
    ("keeps_ids_for_a_day", "lock_for_an_hour"),
    ("decision_only_on_inquiry", "sequential_rpc"),
    ("ids_by_hand", "nested_carrier"),
    ("last_ten_replies", "last_thousand_replies"),
    ("look_up_afterwards", "one_transaction_too"),
    ("backup_sends_the_result", "ignores_commands_while_busy", "window_with_cumulative_acks"),
    ("cache_shortens_the_term", "durable_two_second_leases", "fetch_waits_for_writers"),
    ("changes_on_pings_only", "numbers_in_tens", "periodic_sweep", "timer_per_server"),
    ("cut_message_lists_sent_amounts", "markers_sent_lazily", "one_initiator_after_a_pause", "slices_of_channel_logs"),
    ("diskless_queue_at_startup", "group_commit", "maximum_of_successors", "reserves_counter_blocks"),
    ("durable_promise_single_sleep", "volatile_promise_quiet_start"),
    ("farthest_first_list_token", "inserts_at_all_suitable", "known_versions_skip_probe"),
    ("first_free_timestamp_per_key", "saves_before_every_reply"),
    ("head_answers_after_ack", "periodic_tail_acks"),
    ("one_pass_per_tick", "queue_keyed_by_number", "relays_and_polls"),
    ("polls_predecessor", "pushes_log_on_timer"),
    ("queue_for_each_delay", "renews_expiring_queues", "renews_queues_passively"),
}
# These short answers were written independently and have the same design. docs/grading.md warns of such matches.
FALSE_MATCHES = {("history_in_batches", "whole_history")}
APART = '''from hashlib import sha256

def owner(key, nodes):
    """The node that follows the key."""
    wanted = int(sha256(key.encode()).hexdigest()[:16], 16)
    best = first = None
    for node in nodes:
        at = int(sha256(node.encode()).hexdigest()[:16], 16)
        if first is None or at < first[0]:
            first = at, node
        if at >= wanted and (best is None or at < best[0]):
            best = at, node
    return (best or first)[1]'''


def checksums(source):
    return packed(runs(source))


def found(pristine=SMALL, exercise="99.5", **answers):
    return similarity.groups((learner, pristine, {exercise: checksums(source)}) for learner, source in answers.items())


def test_a_copy_with_other_names_and_comments_is_found():
    (group,) = found(ann=RING, bob=RENAMED, cy=APART)
    assert (group.exercise, group.learners) == ("99.5", ("ann", "bob")) and group.share > 0.9


def test_a_copy_with_reordered_methods_is_found():
    clock = RIGHT["99.1"].split("    def ")
    (group,) = found(
        exercise="99.1", ann="    def ".join(clock), bob="    def ".join([clock[0], clock[3], *clock[1:3]])
    )
    assert group.learners == ("ann", "bob")


def test_all_copies_of_one_answer_form_one_group():
    (group,) = found(dan=RING, ann=RENAMED, cy=APART, bob=f"{RING}\n")
    assert group.learners == ("ann", "bob", "dan")


def test_the_provided_stub_does_not_count_as_copying():
    assert found(exercise="99.1", ann=STUBS["99.1"], bob=f"{STUBS['99.1']}\nx = 1") == ()


def test_the_reference_solution_does_not_count_as_copying():
    for lesson in catalogue.lessons():
        pristine = Pristine.of(lesson)
        solved = pristine.assemble(read((release.SOLUTIONS / f"{lesson.notebook}.ipynb").read_bytes())[0])
        runs = {one.exercise: checksums(one.code) for one in solved}
        assert similarity.groups([("ann", pristine, runs), ("bob", pristine, runs)]) == ()


def without_given_code(source, pristine):
    """Remove the definitions that a stored answer repeats from the lesson's other cells, such as message classes."""
    given = pristine.given - {name for exercise in pristine.lesson.exercises for name in exercise.takes}
    lines = source.split("\n")
    for node in reversed(ast.parse(source).body):
        if getattr(node, "name", None) in given:
            first = min(part.lineno for part in [node, *node.decorator_list])
            del lines[first - 1 : node.end_lineno]
    return "\n".join(lines)


@pytest.mark.parametrize("exercise", [one.id for lesson in catalogue.lessons() for one in lesson.exercises])
def test_independently_written_right_answers_are_not_reported_as_similar(exercise):
    folder = pathlib.Path(__file__).parents[1] / "exercises" / exercise / "right"
    pristine = Pristine.of(catalogue.lesson(exercise[:2]))
    answers = {path.stem: without_given_code(full_source(path), pristine) for path in folder.glob("*.py")}
    groups = found(pristine, exercise, **answers)
    assert {group.learners for group in groups} <= VARIANTS | FALSE_MATCHES


@pytest.mark.parametrize("source", ["", "def broken(:", "'''" * 30_000, "((" * 30_000, "\0", "x " * 90_000])
def test_unparsable_code_is_never_grouped_with_a_different_answer(source):
    groups = found(ann=source, bob=source, cy=RING)
    assert {group.learners for group in groups} <= {("ann", "bob")}


@pytest.mark.parametrize("seed", range(10))
def test_the_clusters_match_a_brute_force_comparison_of_all_pairs(seed):
    chance = random.Random(seed)
    originals = [chance.sample(range(2000), chance.randrange(40, 120)) for _ in range(6)]
    answers = {}
    for number in range(60):
        original = chance.choice(originals)
        kept = chance.sample(original, int(len(original) * chance.uniform(0.75, 1)))
        answers[f"{number:02}"] = frozenset([*kept, *chance.sample(range(2000), 12)])
    clusters = {name: {name} for name in answers}
    for one, other in itertools.combinations(answers, 2):
        shorter = min(len(answers[one]), len(answers[other]))
        if len(answers[one] & answers[other]) / shorter >= similarity.SIMILARITY_THRESHOLD:
            merged = clusters[one] | clusters[other]
            clusters.update(dict.fromkeys(merged, merged))
    expected = sorted({tuple(sorted(cluster)) for cluster in clusters.values() if len(cluster) > 1})
    assert expected
    by_learner = {name: packed(one) for name, one in answers.items()}
    assert [group.learners for group in similarity._alike("99.1", by_learner, frozenset())] == expected


def test_the_references_are_assembled_again_only_after_they_change(tmp_path, monkeypatch):
    lesson = catalogue.lesson("00")
    solved = tmp_path / "solved.ipynb"
    solved.write_bytes(catalogue.solved_notebook(lesson).read_bytes())
    monkeypatch.setattr(catalogue, "solved_notebook", lambda _: solved)
    code = {"00.1": checksums(RING), "00.2": checksums(Pristine.of(lesson).references["00.2"].code)}

    def assembles() -> bool:
        pristine = Pristine.of(lesson)
        found = similarity.groups([("ann", pristine, code), ("bob", pristine, code)], Journal(tmp_path))
        assert [group.exercise for group in found] == ["00.1"]
        return "references" in vars(pristine)

    assert assembles()
    assert not assembles()
    solved.write_bytes(solved.read_bytes() + b"\n")
    assert assembles()
