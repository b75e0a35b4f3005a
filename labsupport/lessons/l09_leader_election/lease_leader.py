"""The check of exercise 09.2: Ann, who runs the learner's code, leads by a lease, and leaves alone what is Bob's.

Bob is the check's own, and leads by the same rules. Where a lease is to end, the check ends it, as etcd would do.

What a lease cannot do: M. Kleppmann, *How to do distributed locking*, 2016,
https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html.
"""

from __future__ import annotations

import functools
import itertools
import time
from typing import Any

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.peer import Peer
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.l08_stores import etcd
from labsupport.lessons.l09_leader_election import leases
from labsupport.services import Etcd

TTL_S = 2
WORK_S, STALL_S, LOOK_S, NEXT_LOOK_S = 0.1, 1.0, 0.05, 15.0
WELL = 70  # looks: a lease of 2 s that nobody keeps alive is gone after 2.5
WAITS = 110  # looks: by then a dead leader would have been replaced
HELD_S = 60  # who is held has no dead store
BOBS_S = 3600  # Bob shows no sign of life, and it is the check that ends his lease
FEW, MANY = 2, 10_000  # texts before work returns None; the second is empty
BOBS = "bob's text"
TRIES = 4  # commands after which she has surely found out that the place is taken


def run_lead(given: Any, tell: Tell, check: Peer, url: str, texts: int) -> None:
    """In the child: the learner's function, with so many texts for the schedule."""
    etcd.PATIENCE_S = HELD_S
    numbers = itertools.count(1)

    def work() -> str | None:
        number = next(numbers)
        check.function("works")(time.monotonic())  # heard before anything can come of it
        time.sleep(WORK_S)
        return None if number > texts else "" if number == FEW else f"ann's text {number}"

    given.lead(url, "ann", work)
    tell("returned")


class Scheduling(Stage):
    """Ann, and Bob, who leads whenever she sleeps."""

    passed = "who was well kept the place, and no sleeper touched what was another's"

    def begin(self) -> None:
        self.url = self._open.enter_context(self.run.lend(Etcd)).nodes[0].url
        self.place = functools.partial(leases.holder, self.url, "leader")  # who leads, and by which lease
        self.tapped = self.wire.relay(self.url, "ann")
        for key in ("leader", "schedule"):
            leases.delete(self.url, key)

    def before_each(self) -> None:
        self.story("")

    def facts(self) -> list[str]:
        return [f"store: leader is {self.place()[0]!r}, schedule is {self.schedule()!r}"]

    # ---------------------------------------------------------------- the situations

    @situation("one leads, and resigns")
    def resigns(self) -> None:
        ann = self.starts()
        self.must_return(ann, "lead")
        name, text = self.place()[0], self.schedule()
        self.must(not name, "keeps_the_place", "lead has returned, and the place is still taken", "no leader", name)
        if text != "":
            self.must_have_run()
        self.must(text == "", "", f"work returned a text, then '', and the schedule is {text!r}", repr(""), repr(text))
        self.went_well()

    @situation("a leader sleeps, and its lease ends")
    def overtaken(self) -> None:
        """Once before each of its commands."""
        for ann, held in self.each_held("command", self.starts):
            *before, _ = [event.at for event in self.said(ann, "command")]
            asked = before and self.begun and before[-1] > self.begun[-1]
            worked = len(self.begun)
            self.bob_leads(ann)
            held.release()
            self.happens(functools.partial(self.has_said, ann, len(before) + TRIES), by=ann)
            (name, _), text = self.place(), self.schedule()
            what = "bob had taken the lead while ann slept; she woke up, and"
            self.must(name, "gives_up_a_foreign_place", f"{what} gave up the place, which was bob's", "bob leads", name)
            self.must(name == "bob", "", f"{what} took the place, which was bob's", "bob leads", name)
            self.must(worked or not self.begun, "", f"{what} called work", "bob leads, and she waits", "she works")
            misconception = "asks_then_writes" if asked else "no_fencing"
            self.must(text == BOBS, misconception, f"{what} wrote the schedule", repr(BOBS), repr(text))
            self.kill(ann, None, "ann begins anew")

    @situation("one is well for longer than its lease")
    def well(self) -> None:
        self.ann = self.starts(MANY)
        before = (None, BOBS, "", "ann's text 1")  # each text stands for a tenth of a second, and may be missed
        self.until(lambda: self.schedule() not in before, "a third schedule", by=self.ann)
        name, lease = self.place()
        if name:  # else she has lost the place meanwhile, which is seen below
            self.must(name == "ann", "", "the place does not have its leader's name", "'ann'", repr(name))
            found = etcd.ask(self.url, "lease/timetolive", ID=lease) if lease else {"grantedTTL": 0}
            ttl_s = int(found.get("grantedTTL", TTL_S))  # it may be over by now
            self.must(ttl_s == TTL_S, "", "the place has another lease than it was to have", f"{TTL_S} s", f"{ttl_s} s")
        if not self.place_stays(WELL):
            self.must_have_run()
            alive = any(event.name == "lease/keepalive" for event in self.events)
            what = "ann was well and at work, and has lost her place"
            self.must(False, "" if alive else "no_sign_of_life", what, "ann leads", self.place()[0] or "nobody")

    @situation("another one leads for a while, and dies")
    def waits(self) -> None:
        """He dies right after Ann has looked whether she can lead, if she is one who looks now and then."""
        held = self.wire.stop_at(lambda event: event.kind == "command" and "key=schedule" in event.words)
        self.until(lambda: held.reached, "ann to write", by=self.ann)
        self.bob_leads(self.ann)
        held.release()
        self.must(self.place_stays(WAITS), "", "bob was well and led, and ann has taken his place away")
        idle_s = time.monotonic() - self.begun[-1]
        self.must(idle_s > TTL_S, "", "bob has led for seconds, and ann still calls work", "she waits", "she works")
        looks = self.wire.stop_at(lambda event: event.kind == "reply" and event.name in ("kv/range", "kv/txn"))
        self.within(NEXT_LOOK_S, lambda: looks.reached or self.ann.returned)  # that the place is taken
        self.wire.note("check: bob is dead, and all leases are over")
        self.end_leases()
        looks.release()
        self.happens(lambda: self.schedule() != BOBS or self.ann.returned, by=self.ann)
        refused = any(event.name == "kv/txn" and event.concerns([leases.GONE]) for event in self.events[-4:])
        runs = any(event.name in ("kv/range", "watch") or "create_revision=0" in event.words for event in self.events)
        name = "waits_with_an_old_lease" if refused else "" if runs else "never_runs_again"
        self.must(self.schedule() != BOBS, name, "bob is dead, and ann does not write the schedule within five seconds")
        said = self.said(self.ann, "command")
        leads = max(event.at for event in said if "create_revision=0" in event.words)
        writes = min((event.at for event in said if "key=schedule" in event.words and event.at > leads), default=leads)
        what = "ann leads again, and the first text that she writes is from before that"
        worked = any(leads < at < writes for at in self.begun)
        self.must(worked or leads == writes, "", what, "first work, then a new text")

    # ---------------------------------------------------------------- Ann, Bob, and the place

    def starts(self, texts: int = FEW) -> Child:
        """Ann begins anew, and nobody leads."""
        self.end_leases()
        self.before_each()
        ann, line = self.launch_peer("ann", run_lead, url=self.tapped, texts=texts)
        self.begun = list[float]()  # the times at which she began to work
        line.offer({"works": self.begun.append})
        return ann

    def must_have_run(self) -> None:
        """Nothing can be said of a leader who neither worked nor spoke for so long that its lease may be over."""
        times = sorted([*self.begun, *(event.at for event in self.events if event.sent), time.monotonic()])
        if max((after - before for before, after in itertools.pairwise(times)), default=0.0) > STALL_S:
            self.run.unknown("your leader could not run for a second: the machine may be too busy, run it again")

    def has_said(self, ann: Child, commands: int) -> bool:
        """Whether she has said so much since the story began, or all that she had to say."""
        return len(self.said(ann, "command")) >= commands or bool(ann.returned)

    def bob_leads(self, ann: Child) -> None:
        """Ann sleeps for so long that Bob leads and writes, also if she had the place."""
        self.wire.note("check: ann sleeps, and leads no longer; bob leads, and writes the schedule; ann wakes up")
        ann.pause()
        if self.place()[0]:
            self.end_leases()
        leases.create(self.url, "leader", "bob", leases.grant(self.url, BOBS_S))
        leases.put(self.url, "schedule", BOBS)
        ann.resume()

    def end_leases(self) -> None:
        for lease in etcd.ask(self.url, "lease/leases").get("leases", ()):
            leases.revoke(self.url, int(lease["ID"]))

    def place_stays(self, looks: int) -> bool:
        """Whether the same one leads while we look so often: on a busy machine that takes longer, as all does there."""
        place, left = self.place(), iter(range(looks))
        self.run.wait_until(lambda: self.place() != place or next(left, None) is None, "time", HELD_S, LOOK_S)
        return self.place() == place

    def schedule(self) -> str | None:
        """What the schedule is; asked now and then, as each question takes a connection."""
        time.sleep(LOOK_S)
        return leases.get(self.url, "schedule")
