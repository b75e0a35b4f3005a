"""Find the submitted files that get a feedback file in reply, and the learners who can read each reply."""

from __future__ import annotations

import collections
from collections.abc import Mapping

from labsupport.checks.exercise import Lesson
from labsupport.instructor.grading.intake.submissions import HandIn
from labsupport.instructor.grading.results import Learner, Paper, Results

Replies = list[tuple[HandIn, list[tuple[Learner, Paper]]]]


def of(results: Results, lesson: Lesson) -> Replies:
    """Return each submitted file that gets a reply, with the learners who can read that reply."""
    papers = results.papers(lesson)
    # Canvas names a group's file after one member, and only that member's copy of it may have the name for a reply.
    in_canvas = {file.id: file for _, paper in papers for file in paper.files if file.reply and file.canvas_file_id}
    answered: dict[str, HandIn] = {}
    readers: dict[str, dict[str, tuple[Learner, Paper]]] = collections.defaultdict(dict)
    for learner, paper in papers:
        if own := next((file for file in paper.files if file.reply), None):
            file = _latest_attempt(own, paper, in_canvas)
            answered[file.reply] = file
            readers[file.reply][learner.name] = learner, paper
    for learner, paper in papers:
        for file in paper.files:
            if file.id in in_canvas and in_canvas[file.id].reply in answered:
                readers[in_canvas[file.id].reply][learner.name] = learner, paper
    return [(file, list(readers[reply].values())) for reply, file in answered.items()]


def _latest_attempt(own: HandIn, paper: Paper, in_canvas: Mapping[str, HandIn]) -> HandIn:
    """Return `own`, or a later file that the learner's group has submitted under the same ID in Canvas."""
    shared = [in_canvas[file.id] for file in paper.files if file.is_shared and file.id in in_canvas]
    attempts = [file for file in shared if file.lms and own.lms and file.lms.id == own.lms.id]
    return max([own, *attempts], key=lambda file: file.canvas_file_id)
