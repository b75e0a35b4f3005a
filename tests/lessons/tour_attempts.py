"""Attempts at the tour's challenges, which run in a notebook's kernel and take its variables as arguments.

Each one first comes close and must earn nothing, and then meets the challenge in the obvious way.
"""

import asyncio
import threading

import pytest

from tests.support.waiting import until

# The cells that each live cell of the tour builds on.
NEEDS = {
    1: "setup worker",
    2: "setup protoc program live-helpers",
    3: "setup subscribers fan-out live-helpers",
    4: "setup connect live-helpers",
    5: "setup candidates live-helpers",
    6: "setup producer live-helpers",
    7: "setup protoc api worker reporter open live-helpers audit",
}


def ticks(panel):
    return [challenge.is_met for challenge in panel._experiment.challenges]


def expect_ticks(panel, *expected):
    """Wait for these ticks, and see that the panel's next polls add none."""
    until(lambda: ticks(panel), f"the ticks {expected}", holds=lambda met: met == list(expected))
    polls = []
    panel.challenge("Count the polls", polls.append)
    until(lambda: len(polls) > 4, "further polls")
    panel._experiment.challenges.pop()
    assert ticks(panel) == list(expected)


def expect_reading(panel, name, holds=bool):
    until(lambda: panel.readings[name], f"the reading {name}", holds=holds, errors=(KeyError,))


def click(panel, action, name):
    with panel._lock:
        panel.notes.clear()
    panel.act(f"{action}|{name}", None)
    until(lambda: any(note.startswith(f"{action} {name}:") for note in panel.notes), f"{action} {name}")
    assert not panel._failure


def stop_calling(panel, client):
    """Stop a client, and wait until its last call has returned."""
    panel.repeat(client, per_second=0)
    is_idle = threading.Event()
    panel._client(client).submit(is_idle.set)
    until(is_idle.is_set, "the last call")


def more_workers_keep_up_but_a_break_in_the_orders_does_not(panel, rate, add, **_):
    rate.value = 0
    expect_reading(panel, "waiting", lambda count: count == 0)
    expect_ticks(panel, False)
    rate.value = 3
    expect_reading(panel, "waiting", lambda count: count >= 3)
    expect_ticks(panel, False)

    add.click()
    expect_ticks(panel, True)


def a_late_reply_repeats_a_greeting_but_a_refused_call_does_not(panel, client, replies, delay, deadline, **_):
    deadline.value = deadline.max
    stop_calling(panel, client)
    click(panel, "kill", "server")
    panel.repeat(client)
    until(lambda: "UNAVAILABLE" in panel.text(), "a refused call")
    before = len(replies)
    click(panel, "restart", "server")
    until(lambda: len(replies) > before, "a successful retry")
    expect_ticks(panel, False)

    deadline.value = 1.5
    delay.value = delay.max
    expect_ticks(panel, True)


def a_killed_auditor_skips_a_card_but_a_paused_one_does_not(panel, staff, subject, send, cards_of, **_):
    manager, designer, auditor = staff
    default = subject.value

    def publish(text, receiver):
        before = cards_of(receiver)
        subject.value = text
        send.click()
        until(lambda: cards_of(receiver) - before, f"a card on {text}")

    until(lambda: cards_of(designer), "the first card")
    click(panel, "pause", "auditor")
    publish(default, designer)
    publish("cards.lima.#1", manager)  # All three now have a card, but not the same one.
    click(panel, "resume", "auditor")
    until(lambda: cards_of(auditor) == {1, 2, 3}, "the late cards")
    expect_ticks(panel, False, False)

    click(panel, "kill", "auditor")
    publish(default, designer)
    click(panel, "restart", "auditor")
    auditor.expect("subscribed")
    expect_ticks(panel, False, False)
    publish(default, auditor)
    expect_ticks(panel, False, True)
    publish("cards.lima.ordered", auditor)
    expect_ticks(panel, True, True)


def the_numbers_on_a_readers_own_cards_earn_nothing(panel, staff, send, publish, cards_of, **_):
    _, designer, auditor = staff

    def publish_own(subject, card):
        threading.Thread(target=asyncio.run, args=[publish(subject, card)]).start()
        auditor.expect(f"{subject} {card}")

    publish_own("cards.lima.printed", "#99")
    publish_own("cards.paris.ordered", "#99")
    click(panel, "pause", "auditor")
    send.click()
    until(lambda: 2 in cards_of(designer), "a card that waits for the auditor")
    expect_ticks(panel, False, False)

    click(panel, "resume", "auditor")
    publish_own("cards.lima.ordered", "Ada")
    expect_ticks(panel, True, False)


def switching_replicas_goes_back_in_time_but_a_stale_read_does_not(panel, source, reads, confirmed, **_):
    until(lambda: any(reads), "a first version")
    click(panel, "link", "redis-0 – redis-1")
    until(lambda: confirmed[-1] >= reads[-1] + 2, "a stale read")
    stale = reads[-1]
    source.value = "redis-2"
    until(lambda: reads[-1] > stale, "a newer version")
    expect_ticks(panel, False)

    source.value = "redis-1"
    expect_ticks(panel, True)


def a_failover_shows_the_writes_that_it_has_lost(panel, cluster, connect, writer, confirmed, **_):
    until(lambda: confirmed, "a first version")
    for replica in ("redis-1", "redis-2"):
        click(panel, "link", f"redis-0 – {replica}")
    wanted = len(confirmed) + 3
    until(lambda: len(confirmed) >= wanted, "writes that reach no replica")
    stop_calling(panel, writer)
    expect_reading(panel, "lost writes", lambda count: count == 0)

    click(panel, "kill", "redis-0")
    missing = confirmed[-1] - int(connect(cluster.leader(timeout_s=100)).get("Ada") or 0)
    assert missing >= 2
    panel.repeat(writer)
    expect_reading(panel, "lost writes", lambda count: count == missing)


def a_short_lease_gives_two_leaders_but_a_pause_does_not_count(panel, store, lease_s, **_):
    leader = until(lambda: store.get("leader"), "a leader")
    [rival] = {"ann", "bob"} - {leader}
    expect_reading(panel, f"{leader} acts as leader")
    click(panel, "pause", leader)
    expect_reading(panel, f"{rival} acts as leader")
    expect_ticks(panel, False)
    click(panel, "kill", leader)
    click(panel, "restart", leader)
    expect_ticks(panel, False)

    lease_s.value = lease_s.min
    expect_ticks(panel, True)


def only_two_of_the_four_crashes_harm_a_card(panel, producer, jobs, acknowledge, broker, produce, **_):
    printer = panel._system.parts["printer"].subject

    def finish_a_job():
        producer()
        printer.expect(f"card {jobs[-1]}: stored")

    stop_calling(panel, producer)
    early = len(jobs) + 2
    produce("jobs", str(early))  # A job from the reader's own cell leaves a gap that is no loss.
    printer.expect(f"card {early}: stored")
    jobs.extend([early - 1, early])  # The producer's numbers catch up with it.
    for moment, step, expected in [
        ("first", "stored", (False, False)),
        ("last", "printing", (False, False)),
        ("first", "printing", (True, False)),
        ("last", "stored", (True, True)),
    ]:
        acknowledge.value = moment
        producer()
        printer.expect(f"card {jobs[-1]}: {step}")
        if (moment, step) == ("first", "printing"):
            printer.pause()  # This holds the moment until the broker has the acknowledgement.
            until(lambda: sum(broker.queue_depth("jobs")) == 0, "the acknowledgement")
        printer.kill()
        click(panel, "restart", "printer")
        finish_a_job()
        expect_ticks(panel, *expected)


def crash_until_redelivery(panel, worker):
    def crash():
        worker.expect("saved")
        worker.kill()
        click(panel, "restart", "worker")
        worker.expect("order-")
        return "redelivered" in worker.output

    until(crash, "a redelivery")
    expect_reading(panel, "redelivered")


def a_crash_counts_only_while_the_worker_has_an_order(panel, customers, waiting, worker, **_):
    stop_calling(panel, customers)
    until(lambda: waiting() == 0, "an idle worker")
    click(panel, "kill", "worker")
    customers()
    click(panel, "restart", "worker")
    worker.expect("saved")
    expect_ticks(panel, False)

    panel.repeat(customers, per_second=2)
    crash_until_redelivery(panel, worker)
    expect_ticks(panel, True)


def a_redelivery_earns_nothing(panel, worker, **_):
    until(lambda: worker.output.count("saved") >= 3, "some finished orders")
    crash_until_redelivery(panel, worker)
    expect_ticks(panel, False)


def a_readers_repeated_order_counts_but_a_mistyped_one_does_not(panel, order_card, audit, store, **_):
    with pytest.raises(TypeError):
        order_card(1, "Ada")
    with pytest.raises(TypeError):
        order_card("my-order", 1)
    order_card("my-order", "Ada")
    until(lambda: "Hello, Ada" in store.lrange("cards", 0, -1))
    assert audit()["duplicates"] == 0
    order_card("my-order", "Ada")
    expect_ticks(panel, True)
