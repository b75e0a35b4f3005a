"""In lesson 14's activity, a test counts exactly if it fails for an order that the wrong packer has really lost."""

import pytest

from labsupport import LearnerError, Outcome, RabbitMQ, check_activity
from labsupport.documents.conversion import REGION
from labsupport.lessons.l14_order_system.activity import judge
from labsupport.lessons.l14_order_system.activity.journal import Kind
from labsupport.lessons.l14_order_system.activity.records import Ending, Result
from tests.lessons.copied import cell

SOLVED = cell("14", "packer-test").partition("\n")[2]
GIVEN = REGION.sub("", SOLVED)
ASSERTION = '    assert has_parcel("order-2"), "a confirmed order has no parcel"\n'

# These tests are model-written.
KILLS_ETCD = """
import pytest
from labsupport import Etcd
from labsupport.services.etcd_client import read

class TestPacker:
    def test_a_second_packer_takes_over(self, packer, fault_lab, place_order, broker):
        etcd = fault_lab.start(Etcd())
        settings = {"BROKER_URL": broker, "STORE_URL": etcd.url}
        etcd.nodes[0].kill()
        place_order("a")
        first = fault_lab.run(packer, env=settings, ready="received a")
        first.terminate()
        etcd.nodes[0].restart()
        place_order("b")
        fault_lab.run(packer, env=settings, ready="packed b")
        if not read(etcd.url, "parcels/a/")[0]:
            pytest.fail("a is lost")
"""
WAITS_FOR_PARCEL = SOLVED.replace('has_parcel("order-3"))', 'has_parcel("order-2"), timeout_s=5)')
COUNTS_RUNS = """
RUNS = []

def test_second_run(packer):
    RUNS.append(packer)
    assert len(RUNS) not in (2, 3)
"""
READS_BUILD = """
import pathlib

def test_build(packer):
    assert int(pathlib.Path(packer[-1], "build").read_text()) % 3 != 1
"""
# This test demands one design: that the order is back in the queue after the crash.
INSPECTS_QUEUE = (
    GIVEN
    + """
    import pika
    network.blackhole()
    place_order("order-2")
    worker.expect("received order-2")
    worker.kill()
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        fault_lab.wait_until(lambda: not channel.queue_declare("pack", passive=True).method.consumer_count)
        assert channel.queue_declare("pack", passive=True).method.message_count == 1
"""
)
# The packer stays paused until just after the test has failed, as if the machine had been too busy to run it.
STARVED = (
    GIVEN
    + """
    import threading
    worker.pause()
    place_order("order-2")
    try:
        fault_lab.wait_until(lambda: has_parcel("order-2"), timeout_s=0.1)
    finally:
        threading.Timer(1, worker.resume).start()
"""
)


@pytest.fixture(scope="module")
def rabbitmq():
    with RabbitMQ().start(external=False) as server:
        yield server


@pytest.fixture
def judged(rabbitmq, tmp_path):
    def run(source):
        (tmp_path / "mine.py").write_text(source)
        return check_activity("14", tmp_path / "mine.py", rabbitmq)

    return run


def test_the_reference_test_passes(judged):
    card = judged(SOLVED)
    assert card, card
    assert "lost `order-2`: AssertionError: a confirmed order has no parcel" in card.observed


@pytest.mark.long
@pytest.mark.parametrize(
    ("source", "words"),
    [
        ("def test_a(packer):\n    assert False", "failed for a correct packer"),
        ("def test_a():\n    assert False", "failed without a packer"),
        ("def test_a(packer):\n    1 / 0", "ZeroDivisionError"),
        ("import pytest\ndef test_a(packer):\n    pytest.skip('later')", "Skipped"),
        ("def test_a(packer)\n    pass", "SyntaxError"),
        (READS_BUILD, "although that packer never ran"),
        (COUNTS_RUNS, "Your test failed for"),
    ],
    ids=["always", "no packer", "error", "skip", "syntax", "recognizes", "counts runs"],
)
def test_a_test_that_loses_no_order_does_not_count(judged, source, words):
    card = judged(source)
    assert card.outcome is Outcome.FAIL
    assert words in card.text()
    assert card.reason and card.advice


@pytest.mark.long
@pytest.mark.parametrize(
    ("source", "outcome", "words"),
    [
        (KILLS_ETCD, Outcome.PASS, "a is lost"),
        (WAITS_FOR_PARCEL, Outcome.PASS, "did not hold within 5 s"),
        (GIVEN, Outcome.FAIL, "finished every order that it received"),
        (SOLVED.replace(ASSERTION, ""), Outcome.FAIL, "received `order-2` and never finished it"),
        (SOLVED.replace(ASSERTION, '    has_parcel("order-2") or {}["x"]\n'), Outcome.FAIL, "KeyError"),
        (INSPECTS_QUEUE, Outcome.FAIL, "failed for a correct packer"),
        (STARVED, Outcome.UNKNOWN, "still working"),
    ],
    ids=["kills etcd", "waits", "no fault", "no assertion", "error after the loss", "inspects the queue", "starved"],
)
def test_a_test_is_judged_by_what_it_shows(judged, source, outcome, words):
    card = judged(source)
    if source is WAITS_FOR_PARCEL and card.outcome is Outcome.UNKNOWN:
        return  # Its short timeout can expire on a busy machine, which must then not give a failure.
    assert card.outcome is outcome, card
    assert words in card.text()


def result(build, ending, unfinished=()):
    return Result(build, ending.value, message="", report="", was_started=True, unfinished=list(unfinished))


def test_a_loss_that_only_one_of_two_runs_shows_does_not_count():
    right = [result(Kind.ACKS_LAST, Ending.PASSED), result(Kind.REPLAYS, Ending.PASSED)]
    caught = result(Kind.ACKS_FIRST, Ending.FAILED, ["a"])
    other_build = Kind.ACKS_FIRST + len(Kind)
    assert judge.verdict([*right, caught, result(other_build, Ending.FAILED, ["a"])])
    assert not judge.verdict([*right, caught, result(other_build, Ending.PASSED)])
    assert not judge.verdict([caught, result(other_build, Ending.FAILED, ["a"])])


def test_a_wrong_call_says_what_to_write(tmp_path):
    for arguments in [(tmp_path / "absent.py", None), (__file__,), (__file__, "amqp://")]:
        with pytest.raises(LearnerError, match="test_file, rabbitmq"):
            check_activity("14", *arguments)
