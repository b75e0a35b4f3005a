"""The check of exercise 09.3: a line of processes in ZooKeeper, whose connections break and whose first one is cut off.

The recipe and its traps: https://zookeeper.apache.org/doc/r3.9.5/recipes.html#sc_leaderElection.
"""

from __future__ import annotations

import logging
import signal
import threading
import time
from typing import Any

from kazoo.client import KazooClient

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.services import Proxy, ZooKeeper

LINE = "/line"
SESSION_S = 3.0  # a client that hears nothing knows it after two thirds of that
WORK_S = 0.1
MORE = 5  # pieces of work show who does them
MOST_ASKED = 4  # commands of somebody who waits, while a session ends
logging.getLogger("kazoo").setLevel(logging.CRITICAL)  # it would tell of each connection that we break


def run_line(given: Any, tell: Tell, hosts: str) -> None:
    """In the child: the learner's function, whose work is over after a SIGTERM."""
    over, told = threading.Event(), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: over.set())
    client = KazooClient(hosts, timeout=SESSION_S)
    client.start(60)

    def work() -> bool:
        time.sleep(WORK_S)
        tell("unasked" if told.is_set() else "worked")
        if over.is_set():
            told.set()
        return not told.is_set()

    given.stand_in_line(client, work)
    tell("returned")
    signal.pause()  # the session goes on: only who gives up a place is out of the line


class Queueing(Stage):
    """Seven people, each of whom comes once. Cid's connection is one that can be broken."""

    passed = "one worked at a time, in the order of the line, whatever broke"

    def begin(self) -> None:
        self.server = self._open.enter_context(self.run.lend(ZooKeeper))
        self.proxy = self._open.enter_context(Proxy(self.server.hosts))
        self.keeper = KazooClient(self.server.hosts)
        self.keeper.start(60)
        self._open.callback(self.keeper.stop)
        self.keeper.delete(LINE, recursive=True)
        self.keeper.ensure_path(LINE)
        self.people: dict[str, Child] = {}

    def before_each(self) -> None:
        self.story(f"{LINE}/", "changed")
        self.before = {who: len(child.heard("worked")) for who, child in self.people.items()}

    def facts(self) -> list[str]:
        return [f"ZooKeeper: {LINE} has {', '.join(self.line()) or 'nobody'}"]

    # ---------------------------------------------------------------- the situations

    @situation("four come, one after the other")
    def come(self) -> None:
        for who in ("ann", "bob", "cid", "dot"):
            self.enters(who)
        time.sleep(2 * WORK_S)  # who sees only now that another one is first has a piece of work in hand
        self.before_each()
        self.must_work("ann")

    @situation("the connection of one who waits breaks")
    def waiter_torn(self) -> None:
        self.wire.note("check: cid's connection breaks")
        self.proxy.reset()
        self.until(lambda: self.proxy.links, "cid's next connection", by=self.people["cid"])
        self.must_work("ann", "takes_waking_for_its_turn")

    @situation("one who waits is killed")
    def waiter_killed(self) -> None:
        place = self.line()[1]
        lasts = not self.keeper.exists(f"{LINE}/{place}").ephemeralOwner
        self.kill(self.people["bob"], None, "his session ends soon")
        self.must(not lasts, "outlives_its_owner", "bob is dead, and nothing will take his place out of the line")
        self.settles(lambda: place not in self.line(), "the end of bob's session")
        self.must_work("ann", "takes_waking_for_its_turn")
        asked = len(self.said(self.people["dot"], "command"))
        self.must(asked <= MOST_ASKED, "", f"dot waits behind cid, and has asked ZooKeeper {asked} times meanwhile")

    @situation("the first one leaves")
    def leave(self) -> None:
        self.leaves("ann")
        self.must_work("cid")
        woken = [event for event in self.events if (event.who, event.name) == ("dot", "changed")]
        wrote = any(event.concerns(self.line()[:1]) for event in woken)  # cid's place is still there
        self.must(not wrote, "", "cid writes into his place, and that wakes dot, who watches it", "dot is not woken")
        self.must(not woken, "wakes_the_herd", "ann left, cid is next, and dot was woken as well")

    @situation("the first one is cut off while it works")
    def cut_off(self) -> None:
        cid, dot = self.people["cid"], self.people["dot"]
        place = self.line()[0]
        self.wire.note("check: nothing gets from cid to ZooKeeper or back any more")
        self.proxy.blackhole()
        self.settles(lambda: place not in self.line(), "the end of cid's session")
        self.until(lambda: self.works("dot") > 1, "dot to work", by=dot)
        before = self.works("cid")
        self.until(lambda: self.works("dot") > 10, "dot to go on", by=dot)
        late = self.works("cid") - before
        what = f"dot has the lead and works, and cid has worked {late} times since"
        self.must(late <= 2, "works_without_a_word", what, "cid stops when he hears nothing")
        self.before_each()
        self.wire.note("check: cid is connected again")
        self.proxy.heal()
        self.until(lambda: len(self.line()) > 1 or self.works("cid"), "cid to stand in line again", by=cid)
        self.must_work("dot", "works_without_a_word" if self.works("cid") else "")
        self.leaves("dot", is_told=False)
        self.must_work("cid")

    @situation("connections break while a place is taken, and given up")
    def torn(self) -> None:
        (old,) = self.line()
        answer = self.wire.stop_at(lambda event: (event.who, event.name, event.kind) == ("eve", "create", "reply"))
        goodbye = self.wire.stop_at(lambda event: (event.who, event.name) == ("cid", "delete"))
        self.enters("eve")
        self.until(lambda: answer.reached, "eve to take a place", by=self.people["eve"])
        self.wire.note("check: eve has a place, and her connection breaks before she hears of it")
        answer.cut()
        self.people["cid"].terminate()
        self.until(lambda: self.is_held(goodbye, self.people["cid"]), "cid to give up his place", by=self.people["cid"])
        self.wire.note("check: cid's connection breaks, and ZooKeeper does not hear that")
        goodbye.cut()
        self.must_leave("cid", old)
        self.must(not self.people["cid"].heard("unasked"), "", "work has returned False, and was called again")
        self.happens(lambda: self.works("eve"), by=self.people["eve"])
        places = self.line()
        self.must(len(places) == 1, "takes_a_second_place", "eve is alone in the line", "one place", len(places))
        self.must_work("eve")

    @situation("the second one leaves while the third one looks at it")
    def gap(self) -> None:
        self.enters("gus")
        first, second = self.line()
        looks = self.wire.stop_at(
            lambda event: (event.who, event.kind) == ("fay", "command") and event.concerns([second])
        )
        self.enters("fay")
        self.until(lambda: looks.reached, "fay to watch gus", by=self.people["fay"])
        self.wire.note("check: holds that back; gus's place goes first, and then eve's")
        self.keeper.delete(f"{LINE}/{second}")  # he would take longer to leave, and fay's client gives up after 1.2 s
        looks.release()
        self.must_work("eve")
        self.keeper.delete(f"{LINE}/{first}")
        works = self.happens(lambda: self.works("fay"), by=self.people["fay"])
        self.must(works, "waits_for_who_is_gone", "gus had left when fay began to watch him, and fay waits for ever")

    # ---------------------------------------------------------------- people in the line

    def enters(self, who: str) -> None:
        """Somebody comes, and takes a place."""
        before, hosts = self.line(), self.proxy.url if who == "cid" else self.server.hosts
        tapped = self.wire.relay(f"zookeeper://{hosts}", who).rpartition("@")[2]
        self.people[who] = self.launch(who, run_line, hosts=tapped)
        self.until(lambda: set(self.line()) - set(before), f"{who} to take a place", by=self.people[who])

    def leaves(self, who: str, is_told: bool = True) -> None:
        """Somebody's work is over; who is not told that the place is gone loses the connection instead."""
        self.before_each()
        place, gone = self.line()[0], (who, "delete", "reply")
        self.wire.note(f"check: work returns False to {who}{'' if is_told else ', and an answer gets lost'}")
        answer = self.wire.stop_at(lambda event: not is_told and (event.who, event.name, event.kind) == gone)
        self.people[who].terminate()
        self.until(lambda: self.is_held(answer, self.people[who]), f"{who} to give up the place", by=self.people[who])
        answer.cut()
        self.must_leave(who, place)

    def must_leave(self, who: str, place: str) -> None:
        """Wait until somebody has returned; the place must be free then."""
        self.must_return(self.people[who], "stand_in_line")
        self.must(place not in self.line(), "", f"{who} has returned, and the place {place} is still in the line")

    def line(self) -> list[str]:
        """The names of the places, in their order."""
        return sorted(self.keeper.get_children(LINE), key=lambda name: name[-10:])

    def works(self, who: str) -> int:
        """How often somebody has worked since the story began."""
        return len(self.people[who].heard("worked")) - self.before.get(who, 0)

    def must_work(self, who: str, misconception: str = "") -> None:
        """Wait until there is more work done; since the story began it has to be this one's, but for who has left."""
        before = {name: self.works(name) for name in self.people}
        enough = sum(before.values()) + MORE
        self.until(lambda: sum(map(self.works, self.people)) >= enough, f"{who} to work", by=self.people[who])
        found = [name for name, child in self.people.items() if self.works(name) and not child.returned]
        lowest = min(self.line(), default="?")  # the first one, if whole names count
        owners = {event.who for event in self.wire.events if event.name == "create" and event.concerns([lowest])}
        proved = self.works(who) < before[who] + 2 if misconception else len(found) < len(self.line())
        if proved and owners & {*found} - {who}:
            misconception = "compares_whole_names"  # the right one has seen it, and stopped; or others wait for it
        self.must(found == [who], misconception, f"it is {who}'s turn, and somebody else works", who, found)
