"""What an executed lesson shows: its checks' verdicts, what is red in it, and whether its text is true.

A notebook's code cells are given as dictionaries with `id` and `outputs`, as both `nbformat` and JupyterLab have them.
"""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.view.cards import VERDICT_MIME

# What the text around a cell says that it shows, by lesson and cell; figures that differ from run to run are not here.
CLAIMS = {
    "00_start_here": {
        "kill-read": ["written while all were alive"],
        "kill-two": ["no answer"],
        "world": ["pinger counted total=1"],
        "unlucky": ["lost on the way"],
        "same-seed": ["True"],
        "again-run": ["in 1,000 of 1,000 worlds"],
        "twice-run": ["counted 1: in", "counted 2: in"],
        "doubled": ["counted total=2"],
        "sliders": ["loss 0, delay_ms 1, seed 1", "pinger counted total=1"],
        "replay": ["it has counted 2"],
        "real-run": ["ponger crashes", "(receiver is down)", "ponger restarts", "pinger counted total=1"],
    },
    "01_why_distributed": {
        "count-run-saw": ["less than 1000"],
        "count-once": ["1000"],
        "silent-run": ["nothing came in"],
        "kill-run-saw": ["300 were answered"],
        "ok-run-saw": ["on 1 of 2 replicas then, and on 2"],
        "wait-run": ["1,917    33.9 ms"],
        "wait-run-saw": ["83 of 2,000"],
        "wait-table": ["200 ms     84 of 2,000"],
        "apart-run": ["nothing  {'n2': 8, 'n3': 8, 'n4': 8, 'n5': 8}"],
        "parted-run": ["n3 [10, 30]"],
        "storm": ["messages in 0.0"],
    },
    "02_grpc": {
        "document-run": ["No module named 'github'"],
        "bytes": ["08 96 01", "0a 03 41 64 61"],
        "numbers-run": ["9", "[1, 2, 3]", "6", "[3, 4, 6]"],
        "raise-run": ["1 UNKNOWN", "2 OUT_OF_RANGE"],
        "wire": ["PRI * HTTP/2.0", "/greeter.Greeter/SayHello", "00 00 00 00 05"],
        "gone-run": ["CANCELLED", "caller gone"],
        "interceptor-run": ["lines in the log: 1"],
        "half-run": ["UNAVAILABLE, then", "DEADLINE_EXCEEDED, then DEADLINE_EXCEEDED", "still waiting"],
        "retry-run": ["OK, balance 30"],
        "ways-run": ["UNAVAILABLE    UNAVAILABLE    20", "OK             40", "OK             30"],
        "hops-run": ["back no limit"],
    },
    "03_thrift": {
        "shop": ["Item(sku='book', quantity=300)"],
        "undeclared-run": ["7.0", "CannotCalculate: I can only add", "Internal error", "11.0"],
        "bytes": ["19 bytes", "10 bytes", "36 bytes"],
        "type-run": ["quantity=None", "pieces=300", "Item(title='book', quantity=None)"],
        "late-run": ["find('third') -> second", "done? True"],
        "gone-run": ["DEADLINE_EXCEEDED"],
    },
    "04_nats": {
        "document-run": ["no attribute 'channel'"],
        "late-run": ["['four', 'five']"],
        "drain": ["unsubscribe: 0 of 20", "drain:       20 of 20"],
        "request-run": ["NoRespondersError", "TimeoutError"],
        "dedupe": ["messages in the stream: 4"],
        "again-run": ["order 1 · delivery 2"],
        "clerks-run": ["in the till: 110"],
    },
    "05_kafka": {
        "groups-run": ["{'audit': ['Hello, world!'], 'billing': []}"],
        "hand-run": ["died with: job 1 · the next one got: job 2"],
        "hand-again": ["died with: job 1 · the next one got: job 1 job 2"],
        "moved-run": ["21 of 30"],
        "acks-run": ["acks=1: 11 confirmed, 10 of them lost"],
        "acks-all": ["acks=all: 1 confirmed, 0 of them lost"],
        "long-run": ["its commit is refused: UNKNOWN_MEMBER_ID"],
        "long-run-saw": ["again and again"],
        "rebalance-run-saw": ["it stands still until the first is done"],
        "transactions": ["offset 0", "offset 2", "['+ 100']"],
    },
    "06_rabbitmq": {
        "first": ["[b'rain at noon', b'rain at noon']"],
        "star-run-saw": ["the queue does not get it"],
        "nowhere-run": ["acknowledged · None"],
        "mandatory": ["UnroutableError"],
        "many-run-saw": ["far fewer, or none"],
        "queues-run-saw": ["the quorum queue"],
        "publisher-run-saw": ["a message comes twice"],
        "consumer-run-saw": ["in RabbitMQ and NATS"],
        "frozen-run-saw": ["twice in all three"],
    },
    "07_key_value": {
        "document-run-saw": ["nothing found"],
        "modulo-run-saw": ["three quarters"],
        "stale-run": ["stale read"],
        "stale-run-saw": ["1"],
        "clocks-run-saw": ["the old one"],
        "twice-run": ["(6, 3)"],
        "real-run": ["kept"],
    },
    "08_stores": {
        "failover-run-saw": ["none"],
        "lock-run-saw": ["9"],
        "watch-run-saw": ["no"],
        "compact": ["compacted up to revision"],
        "clock-run-saw": ["Paris"],
        "condition-run-saw": ["not applied"],
        "add-run-saw": ["2"],
    },
    "09_leader_election": {
        "document-run-saw": ["nobody"],
        "repair": ["Node 4 elected as the leader"],
        "dead-run-saw": ["nobody"],
        "link-run-saw": ["three name n4, and one n3"],
        "real-run": ["cut in two:"],
        "frozen-run-saw": ["Ann's"],
        "etcd-dies-run-saw": ["she keeps it"],
        "herd-run": ["all watch the leader: 9 · each watches its neighbour: 1"],
    },
    "10_raft": {
        "timeout-run": ["timed out new", "timed out old"],
        "stale-run": ["serializable: old", "linearizable: nothing"],
        "figure-run-saw": ["yes, if n1 falls silent now"],
        "figure-by-hand": ["n1 ★ leader · term 4 · commit 1"],
        "forget-run-saw": ["two leaders in one term"],
        "whole": ["No violation"],
        "real-run": ["x is 'kept'"],
        "again": ["cut for a moment: new", "cut for 3 s:      old"],
        "mine-run": ["peek: old", "read: nothing"],
    },
    "11_paxos_zab": {
        "blocked-run-saw": ["still locked"],
        "chosen-run": ["first: red · then: blue"],
        "epoch-run-saw": ["the epoch goes up, the counter begins again"],
        "past-run": ["at once: old · after sync:"],
        "past-run-saw": ["the old price"],
        "real-run": ["the first client is told red", "the second one is told  red"],
    },
    "12_work_queues": {
        "confirm": ["without: None", "with: 1 unroutable message"],
        "durable-run": ["jobs: 1 ready", "no queue 'plain'"],
        "kill-table": [
            "ack first   killed before the effect   total  0",
            "ack first   killed after the effect    total  5",
            "ack last    killed before the effect   total  5",
            "ack last    killed after the effect    total 10",
        ],
        "prefetch-run": ["[60, 0]"],
        "gearman-send": ["CREATED"],
        "gearman-run": ["0"],
    },
    "13_task_frameworks": {
        "first": ["10"],
        "child-run": [
            "plain         lost           lost",
            "late          lost           done",
            "again         done           done",
        ],
        "real": ["100 booked, total 5050"],
        "idle-run-saw": ["about half"],
        "mean-run": ["(6, 4)"],
        "straggler-run": ["(20, 14)"],
        "overload-run-saw": ["never"],
        "copy-run": ["(100, 0)"],
        "total": ["wants a result: 0", "after one result: 100", "after two: 200"],
        "lineage": ["True"],
        "lineage-run-saw": ["four other numbers"],
    },
    "14_order_system": {
        "save-run": ["✗ 1 ×   every order that is paid is packed", "✓ its schedule is refused"],
        "tell-run": ["✗ 1 ×   nothing is packed that nobody has paid"],
        "night-run-saw": ["some seconds"],
    },
}


def verdicts(cells: Sequence[dict]) -> dict[str, str]:
    """The outcome that each check cell shows, by the cell's id."""
    found = {}
    for cell in cells:
        shown = [output["data"][VERDICT_MIME] for output in cell["outputs"] if VERDICT_MIME in output.get("data", {})]
        if cell["id"].startswith("check-"):
            found[cell["id"]] = " and ".join(verdict["outcome"] for verdict in shown)
    return found


def complaints(cells: Sequence[dict]) -> list[str]:
    """What a learner would see in red: errors, and text on the error stream."""
    found = []
    for cell in cells:
        for output in cell["outputs"]:
            if output["output_type"] == "error":
                found.append(f"{cell['id']}: {output['ename']}: {output['evalue']}")
            elif output.get("name") == "stderr":
                found += [f"{cell['id']}: {line}" for line in output["text"].splitlines()]
    return found


UNSOLVED = "solve exercise "  # what a cell says that runs the learner's own answer, where there is none
# The cells of later parts that run it, too, or something of ours in its place.
RUN_ANSWERS = {"07_key_value": ["real-run"], "10_raft": ["whole", "leader"], "11_paxos_zab": ["real-run"]}


def contradictions(cells: Sequence[dict], lesson: str, *, solved: bool) -> list[str]:
    """The claims of the lesson's text that its cells did not bear out."""
    found = [f"{cell['id']} has found no answer" for cell in cells if solved and UNSOLVED in _text(cell)]
    for cell_id, claims in CLAIMS[lesson].items():
        (shown,) = [_text(cell) for cell in cells if cell["id"] == cell_id]
        if not solved and UNSOLVED in shown:
            continue
        found += [f"{cell_id} shows no {claim!r}: {shown}" for claim in claims if claim not in shown]
    return found


def _text(cell: dict) -> str:
    """What a cell shows, as text."""
    texts = [output.get("text") or output.get("data", {}).get("text/plain", "") for output in cell["outputs"]]
    return "".join("".join(text) for text in texts)  # a text may be a list of lines
