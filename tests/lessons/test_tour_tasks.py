"""The tour's checks accept other designs, and explain the usual mistakes. The answers are model-written."""

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from tests.checks.own_exercises import once_known
from tests.judging import Judge, is_right

FROM_EARLIER_CELLS = """
import zlib, grpc, pika, redis
def shard_of(key, count): return zlib.crc32(key.encode()) % count
def connect(url): return pika.BlockingConnection(pika.URLParameters(url))
"""
ACK = "channel.basic_ack(delivery.delivery_tag)"
TAKE = 'store.set("leader", name, nx=True, ex=3)'
SAVE = 'store.hset("cards-by-order", order_id, card)'
COUNT = 'store.hlen("cards-by-order")'
# Each mistake has the requirement that it breaks, its diagnosis, and its replacements in the reference solution.
MISTAKES = [
    ("T.1", 1, "returns_the_silent", {"<=": ">"}),
    ("T.1", 1, "", {"<=": "<"}),
    ("T.1", 1, "", {"<= timeout": "<= 2"}),
    ("T.2", 1, "", {".message": ""}),
    ("T.2", 2, "no_deadline", {", timeout=1": ""}),
    ("T.2", 3, "", {"== 3": "== 2"}),
    ("T.2", 3, "", {"(1, 2, 3)": "iter(int, 1)"}),
    ("T.2", 4, "hides_the_failure", {"raise": "pass"}),
    ("T.3", 1, "passes_bytes", {".decode()": ""}),
    ("T.3", 1, "", {"*": "paris"}),
    ("T.3", 2, "", {"*.printed": ">"}),
    ("T.4", 1, "", {"set(key, value)": "set(key, value, nx=True)"}),
    ("T.4", 2, "", {"first + 1": "first"}),
    ("T.4", 2, "", {"shard_of(key, len(stores))": "0"}),
    ("T.4", 3, "no_fallback", {"redis.ConnectionError": "ConnectionError"}),
    ("T.5", 1, "never_expires", {", ex=3": "", 'store.expire("leader", 3)': "True"}),
    ("T.5", 2, "", {"nx=True, ": ""}),
    ("T.5", 2, "renews_a_rival", {"return False": 'store.expire("leader", 3)'}),
    ("T.5", 3, "", {'store.expire("leader", 3)': "True"}),
    ("T.5", 4, "looks_before_it_writes", {TAKE: 'store.get("leader") or store.set("leader", name, ex=3)'}),
    ("T.6", 1, "", {"body.decode()": "str(body)"}),
    ("T.6", 2, "", {ACK: ""}),
    ("T.6", 3, "acknowledges_too_early", {ACK: "", "store.rpush": f"{ACK}; store.rpush"}),
    ("T.6", 3, "acknowledges_too_early", {ACK: "", '"orders"': '"orders", auto_ack=True'}),
    ("T.7", 1, "", {SAVE: 'store.sadd("cards", card)', COUNT: 'store.scard("cards")'}),
    ("T.7", 1, "", {SAVE: 'store.sadd("cards", order_id)', COUNT: 'store.scard("cards")'}),
    ("T.7", 2, "", {SAVE: 'store.rpush("cards", card)', COUNT: 'store.llen("cards")'}),
    (
        "T.7",
        3,
        "counts_in_two_steps",
        {SAVE: 'if store.sadd("seen", order_id): store.rpush("cards", card)', COUNT: 'store.llen("cards")'},
    ),
]
OTHER_DESIGNS = [
    ("T.1", {"[": "{", "]": "}"}),
    ("T.2", {"(request, timeout=1)": ".future(request, 1).result()"}),
    ("T.3", {"*.printed": ">", "show(city": 'if message.subject.endswith(".printed"): show(city'}),
    ("T.4", {"first + 1": "first - 1"}),
    ("T.5", {TAKE: f"if {TAKE}: return True", 'expire("leader", 3)': 'set("leader", name, xx=True, px=3000)'}),
    ("T.6", {'channel.consume("orders")': 'filter(any, iter(lambda: channel.basic_get("orders"), None))'}),
    ("T.7", {SAVE: 'store.set(order_id, card); store.sadd("ids", order_id)', COUNT: 'store.scard("ids")'}),
]
TASKS = [stop.exercises[0] for stop in catalogue.TOUR]


@pytest.fixture(scope="module")
def verdict_on(tmp_path_factory):
    def judged(task, replacements):
        exercise = catalogue.find(task)
        source = catalogue.solution_of(exercise)
        for old, new in replacements.items():
            assert old in source
            source = source.replace(old, new)
        path = tmp_path_factory.mktemp("answer") / "answer.py"
        path.write_text(FROM_EARLIER_CELLS + source)
        return once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))

    with Judge(*TASKS) as judge:
        yield judged


@pytest.mark.parametrize(("task", "requirement", "misconception", "replacements"), MISTAKES)
def test_a_mistake_gets_its_diagnosis(task, requirement, misconception, replacements, verdict_on):
    verdict = verdict_on(task, replacements)
    assert is_right(verdict, misconception), verdict
    assert verdict.requirement == catalogue.find(task).cite(requirement)


@pytest.mark.parametrize(("task", "replacements"), OTHER_DESIGNS)
def test_another_design_passes(task, replacements, verdict_on):
    verdict = verdict_on(task, replacements)
    assert is_right(verdict, None), verdict


def test_a_missing_await_is_blamed_on_its_own_line_only(verdict_on):
    summary = verdict_on("T.3", {"await nc": "nc"}).summary
    assert summary.count("First fix") == 1 and "`nc.subscribe(...)` is never awaited" in summary


@pytest.mark.parametrize("task", TASKS, ids=lambda task: task.id)
def test_every_requirement_and_diagnosis_has_a_mistake(task):
    mistakes = [mistake for mistake in MISTAKES if mistake[0] == task.id]
    assert {mistake[1] for mistake in mistakes} == {one.number for one in task.requirements}
    assert {mistake[2] for mistake in mistakes} >= task.misconceptions.keys()
