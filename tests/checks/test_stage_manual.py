"""Run the two examples in the docstring of checks/stage.py exactly as they are printed there."""

import contextlib
import importlib
import re
import sys
import textwrap

import pytest

from labsupport.checks import stage
from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check
from labsupport.node.verdict import Outcome
from labsupport.services import RabbitMQ
from tests.checks.own_exercises import once_known

MODULE = "stage_manual_examples"
# The second example leaves out this import and its driver.
OMITTED = """
from labsupport.checks.rabbitmq import Queues

def run_worker(given, tell, url):
    given.worker(url)
"""
WORKER = """
import pika

def worker(url):
    channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
    for method, _, _ in channel.consume("greetings", auto_ack={auto_ack}):
        channel.basic_ack(method.delivery_tag)
"""


@pytest.fixture
def judge(tmp_path, monkeypatch):
    """Make the examples importable, and return a function that judges an answer with one of them."""
    blocks = re.findall(r":\n\n((?:    .*\n|\n)+)", stage.__doc__)
    assert len(blocks) == 2
    (tmp_path / f"{MODULE}.py").write_text(textwrap.dedent("".join(blocks)) + OMITTED)
    monkeypatch.syspath_prepend(tmp_path)
    importlib.import_module(MODULE)

    def verdict_on(check, takes, source, **options):
        misconceptions = {"remembers_only_the_last": "Remember every ID.", "auto_ack": "Acknowledge manually."}
        exercise = Exercise("99.1", "Example", 1, (takes,), f"{MODULE}:{check}", misconceptions, ("a", "b", "c"))
        return once_known(lambda: run_check(exercise, Answer([takes], "source", source.encode()), seed=1, **options))

    yield verdict_on
    del sys.modules[MODULE]


@pytest.mark.parametrize(
    ("body", "outcome", "misconception"),
    [
        ("return list(dict.fromkeys(ids))", Outcome.PASS, ""),
        ("return [key for key, _ in itertools.groupby(ids)]", Outcome.FAIL, "remembers_only_the_last"),
        ("return []", Outcome.FAIL, ""),
        ("return ids[99]", Outcome.FAIL, ""),
        ("raise NotImplementedError", Outcome.NOT_STARTED, ""),
    ],
)
def test_the_example_without_servers_judges_an_ordinary_function(judge, body, outcome, misconception):
    verdict = judge("DedupeCheck", "dedupe", f"import itertools\ndef dedupe(ids):\n    {body}\n")
    assert (verdict.outcome, verdict.misconception) == (outcome, misconception), verdict.summary


@pytest.mark.long
def test_the_example_with_a_broker_detects_automatic_acknowledgements(judge):
    with RabbitMQ() as broker:

        def lend(kind):
            return contextlib.nullcontext(broker)

        manual = judge("GreetingCheck", "worker", WORKER.format(auto_ack=False), lend=lend)
        automatic = judge("GreetingCheck", "worker", WORKER.format(auto_ack=True), lend=lend)
    assert manual.outcome is Outcome.PASS, manual.summary
    assert (automatic.outcome, automatic.misconception) == (Outcome.FAIL, "auto_ack"), automatic.summary
