"""Script how the recording of each live experiment meets its challenges.

A scene follows the challenge and the explanation in its notebook. It takes a frame only after it has seen what the
caption says, so a busy machine changes how long a scene takes, and not what it shows.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.instructor.site.reader import Reader

# ------------------------------------------------------------------------------------------------------------- the tour


def _keep_up_with_the_orders(reader: Reader) -> None:
    reader.until(lambda: reader.reading("waiting") >= 13, "the list to grow")
    reader.show("One worker cannot keep up with three orders per second, so the list grows.")

    reader.press("Add a worker")
    reader.press("Add a worker")
    reader.until_met(1)
    reader.until(lambda: reader.reading("waiting") == 0, "an empty list")
    reader.show("We add two workers. The three of them empty the list, and keep it empty.", is_brief=True)

    def printed() -> int:
        return sum(reader.output(name).count("printed") for name in ("worker-2", "worker-3"))

    reader.click("kill", "worker-1")
    wanted = printed() + 6
    reader.until(lambda: printed() >= wanted and reader.reading("waiting") == 0, "two workers to keep up")
    reader.show("We kill worker-1. The other two still keep up.", is_brief=True)


def _greet_twice(reader: Reader) -> None:
    reader.until_shown("client", "Hello, customer 2")
    reader.show("On a fast network, each customer is greeted once.")

    reader.turn("Delay each way (s)", 1)
    reader.until_met(1)
    reader.until(lambda: reader.reading("repeated greetings") > 0, "a repeated greeting")
    reader.until_shown("client", "DEADLINE_EXCEEDED")
    reader.show("We delay each message by 1 s. The reply misses the deadline, and the retry repeats the greeting.")

    reader.turn("Deadline (s)", 3)
    reader.until_shown("client", r"Hello, customer \d+$")
    reader.show("With a deadline of 3 s, the reply arrives in time, and the client moves on.")


def _reach_all_and_skip_a_card(reader: Reader) -> None:
    def publish(number: int, *receivers: str) -> None:
        reader.press("Publish")
        for name in receivers:
            reader.until_shown(name, rf"{number}\]")

    for name in ("designer", "auditor"):
        reader.until_shown(name, r"got \[1\]")
    reader.show("Card 1, on cards.paris.ordered, reaches the designer and the auditor, but not the manager.")

    reader.turn("Subject", "cards.lima.ordered")
    publish(2, "manager", "designer", "auditor")
    reader.until_met(1)
    reader.show("Card 2, on cards.lima.ordered, matches all three subscriptions.")

    reader.click("pause", "auditor")
    publish(3, "manager", "designer")
    reader.show("We pause the auditor, and publish card 3.")
    reader.click("resume", "auditor")
    reader.until_shown("auditor", r"3\]")
    reader.show("We resume the auditor. Card 3 has waited for it, so a pause is not enough.")

    reader.click("kill", "auditor")
    publish(4, "manager", "designer")
    reader.show("We kill the auditor, and publish card 4.")
    reader.click("restart", "auditor")
    reader.until(lambda: reader.output("auditor").count("subscribed") > 1, "the new subscription")
    publish(5, "manager", "designer", "auditor")
    reader.until_met(2)
    reader.until(lambda: reader.reading("auditor skipped") > 0, "the skipped card")
    reader.show("We restart the auditor, and publish card 5. The auditor never gets card 4.")


def _go_back_in_time(reader: Reader) -> None:
    def version(name: str) -> int:
        return int(reader.until_shown(name, r"has version (\d+)")[1])

    reader.until(lambda: reader.reading("last version read") >= 2 and version("redis-2") >= 2, "the first versions")
    reader.show("The writer writes to the primary, and both replicas follow. The reader reads from redis-1.")

    reader.cut("redis-0 – redis-2")
    reader.until(lambda: reader.reading("last version read") >= version("redis-2") + 2, "newer versions")
    reader.show("We cut the link between the primary and redis-2, which stays at its last version.")

    reader.turn("Read from", "redis-2")
    reader.until_met(1)
    reader.until(lambda: reader.reading("last version read") == version("redis-2"), "the older version")
    reader.show("The reader switches to redis-2, and reads an older version than before.")

    reader.cut("redis-0 – redis-1")
    reader.until(lambda: version("redis-0") >= version("redis-1") + 2, "writes that reach no replica")
    reader.click("kill", "redis-0")
    reader.show("We cut the primary's other link, let it confirm more writes, and kill it.")
    reader.until(lambda: reader.reading("lost writes") > 0, "the failover")
    reader.show("Redis promotes a replica. The versions that never reached it are lost.")


def _have_two_leaders(reader: Reader) -> None:
    def leads(name: str) -> bool:
        return reader.reading(f"{name} acts as leader") == 1 and reader.box(name).endswith("I am the leader")

    leader = reader.until_shown("Redis", "(ann|bob) has the lease")[1]
    rival = "bob" if leader == "ann" else "ann"
    reader.until(lambda: leads(leader), "a leader")
    reader.show(f"The lease lasts 3 s. {leader.title()} has it, and {rival.title()} waits.")

    reader.click("kill", leader)
    reader.until_shown("Redis", f"{rival} has the lease")
    reader.until(lambda: leads(rival), "the failover")
    reader.show(f"We kill {leader.title()}. There is no leader until the lease expires, and {rival.title()} takes it.")

    reader.click("restart", leader)
    reader.turn("Lease (s)", 0.6)
    reader.until_met(1)
    reader.until(lambda: leads(leader) and leads(rival), "two leaders")
    caption = f"We restart {leader.title()}, and set the lease to 0.6 s. It expires during a report, so both lead."
    reader.show(caption, is_brief=True)


def _lose_and_duplicate_a_card(reader: Reader) -> None:
    def crash(moment: str, step: str, caption: str) -> int:
        """Kill the printer at a step of a job, restart it, and return how often it has then stored that card."""
        reader.turn("Acknowledge", moment)
        status = "already" if moment == "first" else "not yet"
        card = reader.until_shown("printer", rf"{status} acknowledged\ncard (\d+): {step}$")[1]
        reader.click("kill", "printer")
        reader.show(caption.format(card=card))
        reader.turn("Acknowledge", "last")
        stored = reader.output("printer").count("stored")
        reader.click("restart", "printer")
        reader.until(lambda: reader.output("printer").count("stored") > stored, "the next card")
        return reader.output("printer").count(f"card {card}: stored")

    early = "The printer acknowledges first. We kill it while it prints card {card}."
    reader.retry(lambda: crash("first", "printing", early) == 0, "a lost card")
    reader.until_met(1)
    reader.until(lambda: reader.reading("lost") > 0, "the loss")
    reader.show("After its restart, the printer goes on with the next job. The broker has deleted the one before it.")

    late = "The printer now acknowledges last. We kill it after it has stored card {card}."
    reader.retry(lambda: crash("last", "stored", late) > 1, "a duplicate")
    reader.until_met(2)
    reader.until(lambda: reader.reading("duplicates") > 0, "the duplicate")
    reader.show("The broker redelivers that job, and the restarted printer stores the card again.")


def _store_a_card_twice(reader: Reader) -> None:
    def is_redelivered_after_crash() -> bool:
        saved = reader.output("worker").count("saved")
        reader.until(lambda: reader.output("worker").count("saved") > saved, "the next order")
        reader.click("kill", "worker")
        reader.until(lambda: reader.reading("waiting") >= 4 and reader.reading("lost") == 0, "more orders")
        reader.show("We kill the worker just after it has saved a card. The orders wait, and none is lost.")
        handled = reader.output("worker").count("order-")
        reader.click("restart", "worker")
        reader.until(lambda: reader.output("worker").count("order-") > handled, "the restarted worker")
        redelivered = re.findall(r"redelivered (\S+)", reader.output("worker"))
        return any(f"saved {order}\n" in reader.output("worker") for order in redelivered)

    reader.until(lambda: reader.output("worker").count("saved") >= 3 and reader.reading("lost") == 0, "some cards")
    reader.show("All parts are running, and each order becomes one card.")
    reader.retry(is_redelivered_after_crash, "a redelivery")
    reader.until_met(1)
    reader.until(lambda: reader.reading("duplicates") > 0 and reader.reading("redelivered") > 0, "the duplicate")
    reader.show("We restart the worker. RabbitMQ redelivers the unacknowledged order, and its card is stored twice.")


# ---------------------------------------------------------------------------------------------- lessons on real servers


def _waste_no_work(reader: Reader) -> None:
    reader.until(lambda: reader.reading("wasted steps") == 10, "the waste")
    reader.show("The backend finishes every call, even one that the client has abandoned.")

    reader.turn("Propagate the deadline", True)
    reader.turn("Backend checks is_active()", True)
    reader.until_met(1)
    reader.until(lambda: reader.reading("stopped early") > 0, "a stopped call")
    reader.show("We select both checkboxes. The backend now stops an abandoned call, and wastes fewer steps.")

    reader.turn("Refuse below (s)", 1)
    reader.until_met(2)
    reader.until(lambda: reader.reading("served") > 0 and reader.reading("wasted steps") == 0, "no waste")
    reader.show("The backend refuses a call that has less than 1 s left, and wastes nothing.")


def _scale_the_group(reader: Reader) -> None:
    def shows(report: str) -> bool:
        return any(reader.box(f"consumer {number}") == report for number in range(1, 5))

    reader.until(lambda: reader.reading("partition 0: lag") + reader.reading("partition 1: lag") >= 15, "a lag")
    reader.show("One consumer cannot keep up, so the lag grows.")

    reader.press("Add a consumer")
    reader.press("Add a consumer")
    reader.until(lambda: shows("partitions [2]\n0.0 events/s") and reader.reading("busy consumers") == 2, "a rebalance")
    reader.show("We add two consumers. No key hashes to partition 2, so its owner is idle.")

    reader.turn("Customers (keys)", 9)
    reader.until_met(1)
    reader.until(lambda: reader.reading("busy consumers") == 3, "three busy consumers")
    reader.show("With nine keys, all three consumers have work.")

    reader.press("Add a consumer")
    reader.until(lambda: shows("partitions []\n0.0 events/s"), "a consumer without a partition")
    reader.show("We add a fourth consumer. Each partition has one owner, so one consumer gets none.")


def _outwit_a_leader(reader: Reader) -> None:
    outcomes = ("gave up", "wrote", "rejected")  # These are in the order of the challenges.

    def at_moment(moment: str) -> str | None:
        return next((name for name in ("ann", "bob") if reader.box(name).endswith(moment)), None)

    def pause(moment: str, outcome: str, caption: str) -> bool:
        """Pause the leader until its rival has written, and return whether its turn then has this outcome."""
        leader = reader.until(lambda: at_moment(moment), f"a leader that is {moment}")
        reader.click("pause", leader)
        rival = "bob" if leader == "ann" else "ann"
        own_token = re.findall(r"elected with token (\d+)", reader.output(leader))[-1]
        reader.until(lambda: _latest_token(reader.output(rival)) > int(own_token), "the rival's schedule")
        before = len(reader.output(leader))
        reader.click("resume", leader)
        ending = reader.until(lambda: re.search("|".join(outcomes), reader.output(leader)[before:]), "the outcome")
        if ending[0] != outcome:
            return False
        reader.until_met(outcomes.index(outcome) + 1)
        reader.show(caption.format(leader=leader.title(), rival=rival.title()))
        return True

    reader.until(lambda: at_moment("planning") and "leader: None" not in reader.box("etcd"), "a leader")
    reader.show("Ann and Bob take turns as the leader, which checks its own lease before it writes.")

    caught = "We pause {leader} during the planning, until {rival} has written. {leader} checks, and gives up."
    reader.retry(lambda: pause("planning", "gave up", caught), "a leader that gives up")
    missed = "We pause {leader} after the check, until {rival} has written. {leader} overwrites the newer schedule."
    reader.retry(lambda: pause("about to write", "wrote", missed), "an overwritten schedule")
    reader.turn("Checked by", "etcd")
    fenced = "We let etcd check, and pause {leader} at the same moment. etcd rejects the late write."
    reader.retry(lambda: pause("about to write", "rejected", fenced), "a rejected write")


def _latest_token(output: str) -> int:
    return max(map(int, re.findall(r"wrote with token (\d+)", output)), default=0)


def _choose_the_prefetch_count(reader: Reader) -> None:
    def run_batch(count: int) -> None:
        reader.turn("Prefetch count", count)
        reader.press("Run a batch")
        reader.until(lambda: reader.reading("held by workers") > 0, "the batch to begin")
        reader.until(lambda: reader.reading("held by workers") == reader.reading("in the queue") == 0, "its end")
        reader.until(lambda: f"prefetch {count}" in reader.panel.readings, "its time")

    def is_faster() -> bool:
        run_batch(5)
        if reader.panel.readings.get("most saved (%)", 0) >= 30:
            return True
        run_batch(1)  # The machine's load has changed since the first batch.
        return False

    reader.until(lambda: reader.reading("time saved (%)") == 0, "the first batch")
    reader.show("With a prefetch count of 1, each worker idles for a round trip after every job.")

    reader.retry(is_faster, "a faster batch")
    reader.until_met(1)
    reader.until(lambda: reader.reading("time saved (%)") >= 30, "the saved time")
    reader.show("With a count of 5, the fast worker always has its next job, and the batch ends sooner.")

    run_batch(20)
    reader.until_met(2)
    reader.show("With a count of 20, the slow worker holds half of the batch, while the fast one runs out of jobs.")


def _lose_a_paid_order(reader: Reader) -> None:
    def await_payment() -> None:
        paid = reader.until(lambda: reader.panel.readings.get("paid"), "the number of payments")
        reader.until(lambda: reader.panel.readings.get("paid", 0) > paid, "the next payment")

    def is_lost_in_crash() -> bool:
        await_payment()  # This one may have begun before the delay.
        await_payment()
        reader.click("kill", "api")
        reader.until(lambda: reader.reading("lost orders") > 0 or is_all_packed(), "the audit")
        if not is_all_packed():
            return True
        reader.click("restart", "api")
        return False

    def is_all_packed() -> bool:
        return reader.reading("packed") == reader.panel.readings.get("paid")

    reader.until(lambda: reader.reading("packed") >= 2 and reader.reading("lost orders") == 0, "the first parcels")
    reader.show("All parts are running, and the paid orders are packed.")
    reader.turn("Delay of etcd's replies (ms)", 1500)
    reader.retry(is_lost_in_crash, "a lost order")
    reader.until_met(1)
    reader.show("We delay etcd's replies, and kill the API service during a payment. That paid order is never packed.")


# ---------------------------------------------------------------------------------------------------------- simulations

# For each challenge of a lesson's sliders in turn, a setting that meets it. The folded explanations name these.
SETTINGS: dict[str, list[dict[str, int]]] = {
    "01": [{"timeout_ms": 150, "misses": 3}, {"delay_ms": 60, "timeout_ms": 350}],
    "07": [{"w": 2}, {"n": 5, "r": 3, "w": 3}],
    "16": [{"rate": 15, "attempts": 4}, {"rate": 30, "attempts": 3, "blocked_percent": 70}],
}
# The same for Raft, as the buttons' labels below the caption of the frame that follows them. A role stands for the
# first server that has it in the latest term.
RAFT_CLICKS = [
    {
        "We cut off the leader, and write to it. The write times out.": ["Cut off|leader", "Write to|leader"],
        "We heal the network at once, and the timed-out write commits.": ["Heal", "Run 1 s"],
    },
    {
        "We cut off the leader, and write to it again. This time, the others elect a leader and commit a write.": [
            "Cut off|leader",
            "Write to|leader",
            "Run 1 s",
            "Run 1 s",
            "Write to|leader",
        ],
        "We heal the network. The new leader's entry overwrites the timed-out write.": ["Heal", "Run 1 s"],
    },
    {
        "We cut off a follower, commit a write, and kill the leader.": [
            "Cut off|follower",
            "Write to|leader",
            "Kill|leader",
        ],
        "We heal the network. The server that has the committed entry wins the election.": ["Heal", *["Run 1 s"] * 3],
    },
]


def server_with(role: str, rows: Sequence[Sequence[Any]]) -> str:
    """Return the name of the first server that has `role` in the latest term. `rows` are those of a panel."""
    return max((row for row in rows if row[2] == role), key=lambda row: int(row[3].split()[1]))[0]


def click_in_raft(reader: Reader, step: str) -> None:
    """Perform one step of `RAFT_CLICKS`, which may also name a server."""
    label, _, server = step.partition("|")
    if server in ("leader", "follower"):
        server = server_with(server, reader.panel.rows())
    if label == "Write to":
        reader.press(f"{label} {server}")
    else:
        reader.click(label.lower(), server)


def _attack_raft(reader: Reader) -> None:
    reader.show("Three servers run Raft, and have committed a first write.")
    for frames in RAFT_CLICKS:
        for caption, steps in frames.items():
            for step in steps:
                click_in_raft(reader, step)
            reader.show(caption)


# The scene of the experiment that has challenges, by lesson.
SCENES: dict[str, Callable[[Reader], None]] = {
    "tour/1": _keep_up_with_the_orders,
    "tour/2": _greet_twice,
    "tour/3": _reach_all_and_skip_a_card,
    "tour/4": _go_back_in_time,
    "tour/5": _have_two_leaders,
    "tour/6": _lose_and_duplicate_a_card,
    "tour/7": _store_a_card_twice,
    "02": _waste_no_work,
    "05": _scale_the_group,
    "09": _outwit_a_leader,
    "10": _attack_raft,
    "12": _choose_the_prefetch_count,
    "14": _lose_a_paid_order,
}
