"""State what the record must show for one stored wrong answer to each exercise on real servers.

Each answer is the exercise's first wrong one in default_answers.txt. The patterns hold whatever the timing: they list
only events that precede the verdict, and only in an order that one process or one connection enforces.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple

from labsupport.node.verdict import Verdict
from labsupport.observe.record.text import FAILURE, START
from labsupport.view.run.viewer import RunViewer


class Proof(NamedTuple):
    """Regular expressions for events that occur in this order, and for the opening event."""

    events: list[str]
    opening: str


PROOFS = {
    "02.1/one_code_for_every_error": Proof(
        [r"SayHello\(.*'tlh'", "phrase raises KeyError", "ends with INVALID_ARGUMENT"], r"abort\(INVALID_ARGUMENT"
    ),
    "02.2/raises_instead_of_aborting": Proof(
        ["invalid authorization metadata", "raises PermissionError"], "SayHello ends with UNKNOWN"
    ),
    "02.3/runs_every_copy": Proof(
        [r"call 3: Deposit\(.*number=1", r"ledger: add\(", r"call 4: Deposit\(.*number=1", r"ledger: add\("],
        r"your Bank -> ledger: add\(",
    ),
    "02.4/no_deadline": Proof([r"Buy\(.* timeout=60 s", r"Take\(.*no deadline"], r"Depot: Price\(.*no deadline"),
    "03.1/state_shared_between_calls": Proof(
        [r"another thread runs calculate\(ADD, 1, 2\)", r"calculate\(ADD, 20000000, 3\)"], r"-> client: 3\.0"
    ),
    "03.2/removed_without_reserving": Proof(["2: i32 pieces, 4: i32 customer", "sends .*coupon="], "lowest ID .*: 3"),
    "03.3/framed_server_with_buffered_client": Proof(
        ["calls serve with .* buffered", "0 of 1 clients succeeded", r"Item\(.*binary protocol, framed transport"],
        r"-> client: Item\(.*framed",
    ),
    "04.1/ready_before_flush": Proof(["will hold back all commands", r"ready\(\)$"], r"-> check: ready\(\)"),
    "04.2/ignores_the_timeout": Proof(
        [r"ask\(.*, 120\.0\)", r"PUB jobs\.sum", "catches TimeoutError"], r"ask returns \('unknown'"
    ),
    "04.3/ack_before_work": Proof([r"MSG orders\..* num_delivered=1", r"\+ACK", '"total": 0'], r"NATS: \+ACK"),
    "05.1/trusts_the_leader": Proof([r"send_events\(24 events", "Produce acks=1"], "Kafka: Produce acks=1"),
    "05.2/commits_before_the_work": Proof(["FetchResponse .*offset=0", r"ledger: apply\("], "OffsetCommit .*offset=1"),
    "06.1/one_queue_for_all": Proof(
        [rf"\({name}\) basic.consume queue=events" for name in ("billing", "europe", "on-call")],
        "queue.declare queue=events",
    ),
    "06.2/asks_the_return_value": Proof(
        [
            "basic.publish .*routing_key=order",
            r"basic.ack .*\(publisher confirm\)",
            r"returns \[\] from publish_orders",
        ],
        "from publish_orders",
    ),
    "08.1/keeps_the_lock": Proof(
        ["SET lock .* NX", "EVAL .*ann1;", "Redis -> ann: 1", "lock is '"], "returns None from update"
    ),
    "08.2/ends_at_a_break": Proof(["breaks the mirror's connections", r"raises \w+"], r"the mirror, line \d+ raises"),
    "08.3/last_writer_wins": Proof(
        [r"for bob .*\[applied\]=True", "INSERT INTO seats", "returns True from book"], r"'ann'\) consistency="
    ),
    "08.4/overdraws": Proof(
        ["ann's balance to 100", "TransactWriteItems", "200 OK", "returns True from move"], r"ADD balance -130\]"
    ),
    "09.2/keeps_the_place": Proof(
        ["put leader value=ann", "succeeded=true", "returns None from lead", "leader is "], "from lead"
    ),
    "09.3/compares_whole_names": Proof([r"OK \[.*, .*\] \(for getChildren"], r"(bob|cid|dot) -> check: work\(\)"),
    "12.1/unlimited_prefetch": Proof(["basic.consume", "basic.deliver", "24 of 24 jobs had been"], "basic.consume"),
    "12.2/requeues_at_once": Proof(
        [r"handle\(b'flaky-", "basic.nack .*requeue=true", "basic.deliver .*redelivered=true"],
        "basic.nack delivery_tag=2",
    ),
    "12.3/takes_accepted_for_done": Proof(
        ["SUBMIT_JOB_BG", "JOB_CREATED", r"returns \[\] from send_labels"], "from send_labels"
    ),
    "13.1/acks_early": Proof(["basic.deliver", "kills worker 1", "is missing"], "RabbitMQ: basic.ack"),
    "13.3/collects_everything": Proof(
        ["calls index with 64 lines"], r"executors -> Spark: the results of collect at .*:\d+: [\d,]+ bytes"
    ),
    "14.1/outbox_in_a_second_step": Proof(
        ["put outbox/order-", "kills api", "drops kv/txn from api", "charges = 1, parcels = 0"], "kills api"
    ),
    "15.2/inside_transaction_block": Proof(
        ["bank: BEGIN", "COMMIT PREPARED 'shop:", "ERROR 25001"], "raises ActiveSqlTransaction"
    ),
    "16.3/incomplete_context": Proof(
        ["outbox_record.*'tracestate'", r"returns \{(?!.*tracestate).*traceparent"],
        "basic.publish (?!.*tracestate).*traceparent=",
    ),
}


def opens_at_named_code(verdict: Verdict) -> bool:
    """Return whether the viewer opens at the event that the verdict names, and shows a line of a function there."""
    run = RunViewer.of(verdict).run
    step = run.steps[run.opening]
    functions = [run.functions[call[0]] for call in step.calls]
    line = step.line if verdict.record.opening.is_on_line else verdict.record.opening.place.line
    has_line = any(one.name != "<module>" and 0 <= line - one.first < len(one.lines) for one in functions)
    return has_line and not run.is_fallback


def assert_proved(verdict: Verdict, proof: Proof) -> None:
    """Require that a verdict's record and its text both show the proof."""
    record = verdict.record
    text = "\n".join(verdict.evidence)
    assert _has_in_order([*map(str, record.events), *record.findings], proof.events), text
    mark = FAILURE if "raises" in proof.opening else START
    assert _has_in_order([line.removesuffix(mark) for line in verdict.evidence], proof.events), text
    marked = [line for line in verdict.evidence if line.endswith(mark)]
    assert opens_at_named_code(verdict) and marked, text
    assert re.search(proof.opening, str(record.opening)) and re.search(proof.opening, marked[0]), text
    assert verdict.summary.startswith(("First fix", "Look at")) == ("raises" in proof.opening), verdict.summary


def _has_in_order(lines: Iterable[str], patterns: list[str]) -> bool:
    remaining = iter(lines)
    return all(any(re.search(pattern, line) for line in remaining) for pattern in patterns)
