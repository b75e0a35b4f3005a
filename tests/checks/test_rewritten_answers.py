"""Rewrite stored answers with other import styles and client options, and require their outcomes to stay the same."""

import ast
import random
import re

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons.edited_solution import full_source
from tests.support import judging
from tests.support.exercise_folders import FOLDERS, folder_name

judge = judging.judge

SEED = 1
SAMPLE = {"02.3", "08.1", "12.1"}  # The second tier rewrites a wrong answer to each of these.
KEYWORDS = {
    "from_url": [{"protocol": 2}, {"protocol": 3}, {"client_name": "mine"}, {"health_check_interval": 30}],
    "psycopg.connect": [{"prepare_threshold": 0}, {"application_name": "mine"}],
    "Celery": [{"task_compression": "gzip"}],
    "jetstream": [{"timeout": 10}],
}
SETTINGS = {
    "Producer": [{"compression.type": codec} for codec in ("gzip", "snappy", "lz4", "zstd")],
    "Consumer": [{"partition.assignment.strategy": "cooperative-sticky"}, {"client.rack": "mine"}],
}
AMQP_QUERIES = ["heartbeat=0", "frame_max=8192", "channel_max=16"]
READS_THE_CLOCK = re.compile(r"\btime\.(time|monotonic)\(")
IS_REWRITTEN = re.compile(rf"\b(time\.\w+|URLParameters|{'|'.join([*KEYWORDS, *SETTINGS])})\(")


def expression(source):
    return ast.parse(source, mode="eval").body


class Rewriter(ast.NodeTransformer):
    """Choose one other spelling for each function of `time`, and an option for each client."""

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.spellings = {}
        self.imports = ["import time as clocks", "import threading", "from datetime import datetime as Moment"]

    def rewrite(self, source):
        body = ast.unparse(self.visit(ast.parse(source.replace("from __future__ import annotations", ""))))
        return "\n".join([*self.imports, body])

    def spelling(self, name):
        if name not in self.spellings:
            self.imports.append(f"from time import {name} as own_{name}")
            others = {"sleep": ["threading.Event().wait"], "time": ["lambda: Moment.now().timestamp()"]}
            styles = [f"clocks.{name}", f"own_{name}", f"__import__('time').{name}", *others.get(name, [])]
            self.spellings[name] = self.chance.choice(styles)
        return expression(self.spellings[name])

    def visit_Call(self, call):
        self.generic_visit(call)
        name = ast.unparse(call.func)
        last = name.rpartition(".")[2]
        if name == f"time.{last}":
            call.func = self.spelling(last)
        elif choices := KEYWORDS.get(name) or KEYWORDS.get(last):
            ((key, value),) = self.chance.choice(choices).items()
            if key not in [keyword.arg for keyword in call.keywords]:
                call.keywords.append(ast.keyword(key, ast.Constant(value)))
        elif name in SETTINGS and call.args:
            call.args[0] = expression(f"{self.chance.choice(SETTINGS[name])} | ({ast.unparse(call.args[0])})")
        elif last == "URLParameters":
            url = ast.unparse(call.args[0])
            call.args[0] = expression(f"{url} + ('' if '?' in {url} else '?{self.chance.choice(AMQP_QUERIES)}')")
        return call


def chosen_answer(exercise_id, kind):
    """Return a stored answer that the rewriter changes, preferably one whose behavior depends on the time."""
    paths = sorted(FOLDERS.glob(f"{exercise_id}/{kind}/*.py"))
    random.Random(f"{SEED}/{exercise_id}").shuffle(paths)
    patterns = (READS_THE_CLOCK, IS_REWRITTEN)
    return next((path for pattern in patterns for path in paths if pattern.search(full_source(path))), None)


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(
            path,
            id=f"{exercise.id}-{kind}",
            marks=[
                pytest.mark.xdist_group(exercise.id),
                *([] if exercise.id in SAMPLE and kind == "wrong" else [pytest.mark.long]),
            ],
        )
        for lesson in catalogue.lessons()
        for exercise in lesson.exercises
        for kind in ("right", "wrong")
        if exercise.needs_servers and (path := chosen_answer(exercise.id, kind))
    ],
)
def test_a_rewritten_answer_keeps_its_verdict(path, judge):
    exercise = catalogue.find(folder_name(path))
    original = full_source(path)
    source = Rewriter(f"{SEED}/{path.name}").rewrite(original)
    assert not source.endswith(ast.unparse(ast.parse(original)))
    verdict = once_known(lambda: judge.verdict(exercise, Answer(exercise.takes, "source", source.encode()), seed=2))
    assert judging.is_right(verdict, judging.misconception(path)), f"{path}\n{source}\n{VerdictCard(verdict).text()}"
