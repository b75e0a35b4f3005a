"""A repair is resolved only if it keeps the invariant and survives the faults, and no verdict spoils the next one.

The mistakes and the repairs are model-written.
"""

import contextlib
import re

import psutil
import pytest

from labsupport import Outcome
from labsupport.incidents import faults
from labsupport.incidents.deployment import Program
from tests.incidents.repairs import REPAIRS, alerting, amqp_channel, verdict
from tests.support.waiting import until

LOST = r"the system lost order-\d+"
STALLED = r"Work did not resume: order-\d+"
ACK = "channel.basic_ack(method.delivery_tag)"
LAST_ACK = r"\n    channel.basic_ack.*"
TOKEN_FILE = '__file__.replace("scheduler.py", "highest_token.txt")'
WORK = r"backend.complete\(backend.prepare\(job\)\)"

# Each mistake is made on top of the right repair. It has the expected harm, and then (file, pattern, replacement)s.
MISTAKES = {
    ("02", "deadline too short"): {
        "no deadline": (f"hung.*{STALLED}", ("settings.py", "SHIP_TIMEOUT_S = .*", "SHIP_TIMEOUT_S = None")),
        "huge deadline": (f"hung.*{STALLED}", ("settings.py", "SHIP_TIMEOUT_S = .*", "SHIP_TIMEOUT_S = 3600")),
        "no retry": (f"hung.*{LOST}", ("checkout.py", r"time.sleep\(settings.RETRY_DELAY_S\)", "return")),
        "no cancellation": ("kept working", ("depot.py", ", keep_going=context.is_active", "")),
        "ID stored first": (f"killed.*{LOST}", ("depot.py", r"( +backend.complete.*\n)(.*\n)", r"\2\1")),
    },
    ("02", "thread pool exhausted"): {
        "no deduplication": ("twice.*2 times", ("depot.py", r"not backend.was_handled.*:", "True:")),
        "IDs in memory": (
            "after its restart.*2 times",
            ("depot.py", "class Depot", "seen = set()\nclass Depot"),
            ("depot.py", r"not backend.was_handled.*:", "request.request_id not in seen:"),
            ("depot.py", "backend.remember", "seen.add"),
        ),
        "new ID for a retry": ("its retry had", ("checkout.py", r"depot.Ship\(", r'request.request_id += "+"; \g<0>')),
        "fewer products": ("no stock for", ("settings.py", "PRODUCTS = .*", r"\g<0>[:2]")),
    },
    ("05", "open transaction"): {
        "a group each": ("billing-2 in `billing-2`", ("billing.py", '"client.id"', r'"group.id": sys.argv[1], \g<0>')),
        "no commit": ("committed offset of `billing`", ("billing.py", "consumer.commit.*", "pass")),
    },
    ("09", "lease expires during work"): {
        "a key each": ("did not exist", ("scheduler.py", "me = .*", r"\g<0>; settings.LEADER_KEY += me")),
        "eviction at the start": (
            "restarted once, the leader lost",
            ("scheduler.py", "known_leader = None", r"\g<0>; delete(url, settings.LEADER_KEY)"),
        ),
        "expiry ignored": (
            "the leader lost",
            ("settings.py", "LEASE_TTL_S = .*", "LEASE_TTL_S = 2"),
            ("scheduler.py", "if not keep_alive.*", "if False:"),
        ),
        "token reset by each leader": (
            "highest token fell",
            ("settings.py", "LEASE_TTL_S = .*", "LEASE_TTL_S = 7"),
            ("scheduler.py", r"def lead.*\n", rf'\g<0>    open({TOKEN_FILE}, "w").close()\n'),
        ),
    },
    ("12", "blocked delay queue"): {
        "ack before the retry": (
            "after it had acknowledged",
            ("worker.py", r"retry_later\(channel, body, error.*", rf"{ACK}; \g<0>; return"),
        ),
    },
    ("05", "rebalance loop"): {
        "commit first": (
            f"machine.*{LOST}",
            ("billing.py", r"( +)order = json", r"\1consumer.commit(message=message, asynchronous=False)\n\g<0>"),
        ),
        "large orders in a thread": (
            f"machine.*{LOST}",
            (
                "billing.py",
                r"backend.complete.*",
                r'work = lambda: \g<0>; threading.Thread(target=work).start() if order["items"] > 300 else work()',
            ),
        ),
        "automatic commits": (f"machine.*{LOST}", ("settings.py", 'commit": False', 'commit": True')),
        "huge session timeout": (STALLED, ("settings.py", 'session.timeout.ms": 2000', 'session.timeout.ms": 300000')),
        "skip after any error": (f"ConnectionError.*{LOST}", ("billing.py", r"consumer.seek.*", "pass")),
    },
    ("09", "tokens went backward"): {
        "huge lease": (STALLED, ("settings.py", "LEASE_TTL_S = .*", "LEASE_TTL_S = 86400")),
        "delete first": (LOST, ("scheduler.py", r"( +backend.complete.*\n)(.*\n)", r"\2\1")),
        "constant token": ("accepted its write", ("scheduler.py", "parcel, token", "parcel, 10**7")),
        "token from the backend": (
            "held the same token",
            ("scheduler.py", "parcel, token", f"parcel, 1 + int(open({TOKEN_FILE}).read())"),
        ),
        "token from the clock": ("a timestamp", ("scheduler.py", "parcel, token", "parcel, int(time.time())")),
        "no fencing": ("accepted its write", ("highest_token.txt", None, None)),
    },
    ("12", "missing acknowledgement"): {
        "auto_ack": (f"killed.*{LOST}", ("worker.py", LAST_ACK, ""), ("worker.py", ", on_job", ", on_job, True")),
        "ack first": (f"killed.*{LOST}", ("worker.py", LAST_ACK, ""), ("worker.py", "try:", f"{ACK}\n    try:")),
        "ack before the write": (
            f"killed.*{LOST}",
            ("worker.py", WORK, f"parcel = backend.prepare(job); {ACK}; backend.complete(parcel); return"),
        ),
        "ack after any error": (f"ConnectionError.*{LOST}", ("worker.py", "channel.basic_reject.*", ACK)),
    },
}


def change(outage, file, pattern, replacement):
    """Replace the one match of a pattern in a file, or delete the file if the pattern is None."""
    path = outage.folder / file
    if pattern is None:
        path.unlink()
        return
    text, count = re.subn(pattern, replacement, path.read_text())
    assert count == 1, (file, pattern)
    path.write_text(text)


@contextlib.contextmanager
def running_with(outage, edits):
    """Run the programs with some edits, and then stop them and restore the files."""
    outage.stop_programs()
    before = {path: path.read_text() for path in outage.folder.iterdir() if path.suffix in (".py", ".txt")}
    for edit in edits:
        change(outage, *edit)
    outage.restart()
    yield
    outage.stop_programs()
    for path, text in before.items():
        path.write_text(text)


def assert_undisturbed(outage):
    for program in outage._system.nodes:
        assert program.state == "running"
        assert psutil.Process(program.pid).status() != psutil.STATUS_STOPPED
    assert not [path for path in outage._system.traffic.state.iterdir() if path.name.startswith(("trap", "held"))]


def assert_mitigated(outage, cause, harm):
    result = verdict(outage, cause)
    print(result)
    assert result.is_mitigated and result.outcome is Outcome.FAIL and not result
    assert "Mitigated" in result.html() and "Cause:" not in repr(result)
    assert re.search(f"✗ .*({harm})", repr(result))
    assert_undisturbed(outage)


def assert_resolved(outage, cause):
    outage.restart()
    result = verdict(outage, cause)
    print(result)
    assert result
    assert_undisturbed(outage)


def test_request_ids_that_repeat_after_a_restart_are_only_a_mitigation():
    cause = "reused request ids"
    with alerting("02", cause) as outage:
        # After an unknown verdict, the IDs may already be repeating, so each attempt needs a new release.
        for _ in range(6):
            change(outage, "settings.py", 'RELEASE = "', 'RELEASE = "new-')
            outage.restart("checkout")
            result = outage.resolve(cause)
            if result.outcome is not Outcome.UNKNOWN:
                break
        assert result.is_mitigated and not result, result
        assert re.search(f"✗ checkout was killed.*{STALLED}", repr(result))
        assert_undisturbed(outage)
        REPAIRS["02"][cause](outage)
        assert_resolved(outage, cause)


@pytest.mark.long
@pytest.mark.parametrize(("lesson", "cause"), MISTAKES)
def test_each_mistake_is_mitigated_and_the_right_repair_is_then_resolved(lesson, cause, monkeypatch):
    # Only the mistakes run with a shorter limit, which the deadline must then fit.
    shorter = [("settings.py", "SHIP_TIMEOUT_S = .*", "SHIP_TIMEOUT_S = 6")] if lesson == "02" else []
    with alerting(lesson, cause) as outage:
        REPAIRS[lesson][cause](outage)
        for name, (harm, *edits) in MISTAKES[lesson, cause].items():
            print(f"Mistake: {name}")
            with running_with(outage, shorter + edits), monkeypatch.context() as patch:
                patch.setattr(faults, "FAILOVER_S", 8)
                assert_mitigated(outage, cause, harm)
        assert_resolved(outage, cause)


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "cause"),
    [(lesson, cause) for lesson in REPAIRS for cause in REPAIRS[lesson] if (lesson, cause) not in MISTAKES],
)
def test_the_right_repair_alone_survives_the_faults(lesson, cause):
    with alerting(lesson, cause) as outage:
        REPAIRS[lesson][cause](outage)
        assert_resolved(outage, cause)


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "cause", "method"), [("09", "tokens went backward", "pause"), ("02", "thread pool exhausted", "kill")]
)
def test_the_stop_button_leaves_every_program_running(lesson, cause, method, monkeypatch):
    inject = getattr(Program, method)

    def inject_and_press_stop(program):
        inject(program)
        raise KeyboardInterrupt

    with alerting(lesson, cause) as outage:
        REPAIRS[lesson][cause](outage)
        outage.restart()
        with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
            patch.setattr(Program, method, inject_and_press_stop)
            verdict(outage, cause)
        assert_undisturbed(outage)
        assert "Your diagnosis is right. Your repair passed" in repr(verdict(outage, cause))


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "cause"), [("05", "rebalance loop"), ("09", "lease expires during work"), ("12", "poison message")]
)
def test_more_time_does_not_rescue_an_endless_loop(lesson, cause):
    with alerting(lesson, cause) as outage:
        assert "The system is not repaired." in repr(verdict(outage, cause))


OTHER_REPAIRS = {
    "one spare thread": ("02", "thread pool exhausted", ("settings.py", r"WORKERS = \d+", r"\g<0> + 1")),
    "random client ID": ("02", "reused request ids", ("checkout.py", "settings.RELEASE", "__import__('uuid').uuid4()")),
    "growing deadline": (
        "02",
        "deadline too short",
        ("checkout.py", "    while True:", "    for attempt in itertools.count(1):"),
        ("checkout.py", "timeout=", "timeout=attempt * "),
    ),
    "immediate retry": (
        "02",
        "deadline too short",
        ("settings.py", r"SHIP_TIMEOUT_S = .*\n.*", "SHIP_TIMEOUT_S = 6\nRETRY_DELAY_S = 0.01"),
    ),
    "default timeouts": ("05", "rebalance loop", ("settings.py", r' +"session.timeout.ms.*\n.*\n', "")),
    "token offset": ("09", "tokens went backward", ("scheduler.py", "parcel, token", "parcel, token + 10**7")),
    "renewal thread": (
        "09",
        "lease expires during work",
        ("scheduler.py", "import time", "import threading\nimport time"),
        (
            "scheduler.py",
            r"def lead.*\n",
            "def renew(lease):\n    while keep_alive(url, lease):\n        time.sleep(0.4)\n"
            "\\g<0>    threading.Thread(target=renew, args=[lease], daemon=True).start()\n",
        ),
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("name", OTHER_REPAIRS)
def test_another_valid_repair_survives_the_faults(name):
    lesson, cause, *edits = OTHER_REPAIRS[name]
    with alerting(lesson, cause) as outage:
        for edit in edits:
            change(outage, *edit)
        assert_resolved(outage, cause)


@pytest.mark.long
def test_a_dead_letter_topic_loses_no_order():
    with alerting("05", "poison message") as outage:
        outage.server.create_topic("orders.dead", 1)
        save = 'dead = Producer(settings.CONNECTION); dead.produce("orders.dead", message.value()); dead.flush()'
        change(outage, "billing.py", "import Consumer", "import Producer, Consumer")
        change(outage, "billing.py", "consumer.seek.*", save)
        assert_resolved(outage, "poison message")


@pytest.mark.long
def test_a_queue_that_is_not_durable_and_a_dropped_report_are_only_mitigations():
    cause = "unlimited prefetch"
    with alerting("12", cause) as outage:
        REPAIRS["12"][cause](outage)
        with amqp_channel(outage) as channel:
            channel.queue_delete("invoices.dead")
            channel.queue_declare("invoices.dead")
        assert_mitigated(outage, cause, "`invoices.dead` is not durable")
        change(outage, "worker.py", "backend.build_report.*", "pass")
        assert_mitigated(outage, cause, "no work queue holds it")


@pytest.mark.long
def test_an_exit_after_a_temporary_error_is_blamed_on_that_error():
    cause = "poison message"
    with alerting("12", cause) as outage:
        edits = [("worker.py", "except Exception", "except ValueError"), ("worker.py", "requeue=True", "requeue=False")]
        with running_with(outage, edits):
            assert re.search(r"✗ .*ConnectionError.*worker-\d is stopped", repr(verdict(outage, cause)))
        REPAIRS["12"][cause](outage)
        assert_resolved(outage, cause)


@pytest.mark.long
def test_a_slow_move_to_a_queue_with_a_delivery_limit_is_resolved():
    arguments = {"x-queue-type": "quorum", "x-delivery-limit": 20}
    arguments |= {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "invoices.dead"}
    with alerting("12", "poison message") as outage:
        traffic = outage._system.traffic
        outage.stop_programs()
        burst = traffic.burst(1)  # This postpones the next order, which could arrive just before the deletion.
        until(lambda: burst.is_submitted, "an order")
        with amqp_channel(outage) as channel:
            bodies = list(iter(lambda: channel.basic_get("invoices", auto_ack=True)[2], None))
            channel.queue_delete("invoices")
            traffic.burst(1)
            for _ in range(2):
                traffic.error = ""
                until(lambda: traffic.error, "the shop to miss the queue")
            channel.queue_declare("invoices", durable=True, arguments=arguments)
            for body in bodies:
                channel.basic_publish("", "invoices", body)
        assert_resolved(outage, "poison message")
