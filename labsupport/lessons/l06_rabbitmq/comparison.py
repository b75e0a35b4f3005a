"""The same deaths for RabbitMQ, NATS and Kafka: what is lost, comes twice or late, and how long somebody waits.

Each death is played on a cluster of three, with a queue of its own, one publisher and two consumers (`parties`), all of
them processes. What they say is merged by the machine's clock, and the rules of exercise 06.3 make the books.
"""

from __future__ import annotations

import asyncio
import dataclasses
import itertools
import json
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from typing import Any

from labsupport.errors import ServiceError
from labsupport.lessons.l06_rabbitmq.books import Sent, right_books
from labsupport.lessons.l06_rabbitmq.parties import FATAL_S
from labsupport.processes.owned import OwnedProcess
from labsupport.services.base import Service
from labsupport.services.node import ServiceNode

MESSAGES, FATAL = [f"m{number}" for number in range(1, 21)], "m5"
SILENT_S = 3  # then NATS takes a consumer for dead; by its default after 30
LIMIT_S = 60.0


@dataclasses.dataclass(frozen=True)
class Said:
    """A line of a party."""

    at: float
    party: OwnedProcess
    word: str
    message: str


def _rabbitmq(service: Any, queue: str) -> list[str]:
    import pika

    with pika.BlockingConnection(pika.URLParameters(service.url)) as connection:
        connection.channel().queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
    return [f"{url}?heartbeat=1" for url in service.urls]


def _nats(service: Any, queue: str) -> list[str]:
    import nats

    async def make() -> None:
        connection = await nats.connect(service.urls)
        jetstream = connection.jetstream()
        await jetstream.add_stream(name=queue, subjects=[queue], num_replicas=service.size)
        await jetstream.add_consumer(queue, durable_name=queue, ack_policy="explicit", ack_wait=SILENT_S)
        await connection.close()

    with ThreadPoolExecutor(1) as apart:  # a notebook has an event loop of its own
        apart.submit(asyncio.run, make()).result()
    return service.urls


def _kafka(service: Any, queue: str) -> dict[str, Any]:
    service.create_topic(queue, min_insync_replicas="2")
    return service.options


class Play:
    """One queue in one of the clusters, and who uses it."""

    def __init__(self, service: Service, queue: str) -> None:
        self.service, self.queue = service, queue
        self.system = type(service).__name__.lower()
        self.said: list[Said] = []
        self.parties: list[OwnedProcess] = []
        self.listeners: list[threading.Thread] = []  # to each of them
        # Each makes a queue with three copies, and says what its users have to know of the cluster.
        make = {"rabbitmq": _rabbitmq, "nats": _nats, "kafka": _kafka}[self.system]
        self.where = json.dumps(make(service, queue))

    def start(self, role: str, *messages: str, fatal: str = FATAL) -> OwnedProcess:
        """Start a party; a thread writes down what it says."""
        module = "labsupport.lessons.l06_rabbitmq.parties"
        command = [sys.executable, "-m", module, role, self.system, self.where, self.queue, fatal, *messages]
        party = OwnedProcess(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.parties.append(party)

        def listen() -> None:
            with party.stdout:
                for line in party.stdout:
                    word, message, at = line.split()
                    self.said.append(Said(float(at), party, word, message))

        self.listeners.append(threading.Thread(target=listen, daemon=True))
        self.listeners[-1].start()
        return party

    def find(self, word: str, message: str = "", since: float = 0.0) -> list[Said]:
        return [one for one in list(self.said) if one.word == word and message in ("", one.message) and one.at > since]

    def until(self, condition: Callable[[], Any], what: str) -> Any:
        deadline = time.monotonic() + LIMIT_S
        while not (found := condition()):
            if time.monotonic() > deadline:
                told = f"{len(self.find('confirmed'))} messages are confirmed, and {len(self.find('did'))} done"
                late = f"{self.service.title}: waited {LIMIT_S:g} s for {what}; {told}"
                raise ServiceError(late, cause="the machine is too busy for three clusters", do="run the cell again")
            time.sleep(0.01)
        return found

    def leader(self) -> ServiceNode:
        """The node that leads the queue."""
        find = {"rabbitmq": "leader", "nats": "leader", "kafka": "leader_of"}[self.system]
        return getattr(self.service, find)(self.queue)

    def done(self) -> bool:
        return {one.message for one in self.find("did")} >= set(MESSAGES)

    def end(self) -> None:
        for party in self.parties:
            party.end()


def publisher_dies(play: Play) -> float:
    """A publisher dies between the broker's confirm and its own note of it; the next one goes on from the notes."""
    play.start("publisher", *MESSAGES)
    play.listeners[-1].join()  # it has ended, and all that it said is written down
    began = time.monotonic()
    noted = [one.message for one in play.find("confirmed")]
    play.start("publisher", *[message for message in MESSAGES if message not in noted], fatal="")
    play.until(lambda: len(play.find("did")) > len(MESSAGES), "both copies of the fatal message to be done")
    return play.until(lambda: play.find("confirmed", since=began), "the next publisher")[0].at - began


def leader_dies(play: Play) -> float:
    """The node that leads the queue is killed while messages come."""
    leader = play.leader()
    play.start("publisher", *MESSAGES, fatal="")
    play.until(lambda: play.find("confirmed", FATAL), FATAL)
    leader.kill()
    play.until(lambda: play.find("confirmed", MESSAGES[-1]), "all messages to be confirmed")
    leader.restart()
    times = [one.at for one in play.find("confirmed")]
    return max(after - before for before, after in itertools.pairwise(times))


def consumer_freezes(play: Play) -> float:
    """A consumer stands still with a message in hand, and wakes when another one has done it."""
    waited_s = consumer_dies(play, OwnedProcess.pause)
    play.until(play.done, "all messages to be done")
    (first, *_) = play.find("has", FATAL)
    first.party.resume()
    play.until(lambda: len(play.find("did", FATAL)) > 1, "the frozen consumer to wake")
    return waited_s


def consumer_dies(play: Play, end: Callable[[OwnedProcess], None] = OwnedProcess.end) -> float:
    """A consumer is killed with a message in hand, or ended in another way."""
    play.start("publisher", *MESSAGES, fatal="")
    victim = play.until(lambda: play.find("has", FATAL), FATAL)[0]
    others = set(MESSAGES) - {FATAL}
    later = MESSAGES[MESSAGES.index(FATAL) + 1 :]
    while not {one.message for one in play.find("did")} >= others:
        # Where one at a time is served, as in Kafka, nobody gets a later one meanwhile; else somebody has to.
        enough = play.system == "kafka" or any(one.message in later for one in play.find("has"))
        if time.monotonic() > victim.at + FATAL_S * (0.5 if enough else 0.9):
            break
        time.sleep(0.01)
    ended = time.monotonic()
    end(victim.party)
    return play.until(lambda: play.find("has", FATAL, since=ended), "somebody else to get the message")[0].at - ended


DEATHS: dict[str, Callable[[Play], float]] = {
    "the publisher, before it hears the confirm": publisher_dies,
    "the node that leads the queue": leader_dies,
    "a consumer with a message in hand": consumer_dies,
    "the same, but it only freezes": consumer_freezes,
}


def rehearse(service: Service, death: str) -> str:
    """Play one death on a running cluster of three; what was lost, came twice or late, and how long somebody waited."""
    play = Play(service, f"q{uuid.uuid4().hex[:8]}")
    try:
        for _ in range(2):
            play.start("consumer")
        waited_s = DEATHS[death](play)
        play.until(play.done, "all messages to be done")
        sent: list[Sent] = [("", message, True) for message in MESSAGES]
        books = right_books(sent, [one.message for one in sorted(play.find("did"), key=lambda one: one.at)])
        found = [f"{len(books[name])} {name}" for name in ("lost", "repeated", "late") if books[name]]
        return f"{', '.join(found) or 'all in order'} · {waited_s:.1f} s"
    finally:
        play.end()


def compare(services: Sequence[Service], death: str) -> dict[str, str]:
    """Play a death on several clusters side by side, and print what each shows as soon as it has."""
    print(f"killed: {death}")
    found = {}
    with ThreadPoolExecutor(len(services)) as side_by_side:
        plays = {side_by_side.submit(rehearse, service, death): service for service in services}
        for play in as_completed(plays):
            found[plays[play].title] = play.result()
            print(f"  {plays[play].title:9} {play.result()}")
    return found
