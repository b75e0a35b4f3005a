"""The check of exercise 08.2: a dictionary follows what is in etcd, over broken connections and compactions.

What a watch promises: https://etcd.io/docs/v3.5/learning/api_guarantees/#watch-apis.
"""

from __future__ import annotations

import threading
import time
from typing import Any

from labsupport.checks.answer import ChildEnded
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.l08_stores import etcd
from labsupport.services import Etcd, Proxy

PREFIX = "stock/"
LOOK_S = 0.02
SILENT_S = 3.0  # a request gives up after 2
BREAKS = ("it returned", "Connection", "BrokenPipe", "Timeout", "OSError")  # how a mirror ends at one
AWAY_S = 6.0  # whoever doubles his pauses sleeps for longer than that after his next try, wherever he began


def run_mirror(given: Any, tell: Tell, url: str) -> None:
    """In the child: the learner's function; whatever its dictionary becomes is told from another thread."""
    table: dict[str, str] = {}

    def report() -> None:
        while True:
            tell("table", now=dict(table))
            time.sleep(LOOK_S)

    threading.Thread(target=report, daemon=True).start()
    given.mirror(url, PREFIX, table)


class Copies(Stage):
    """A store that changes, and the learner's copy of it behind a network that breaks."""

    passed = "the copy was what etcd has, after deletions, breaks and a compaction"
    has_broken = False

    def begin(self) -> None:
        self.url = self._open.enter_context(self.run.lend(Etcd)).nodes[0].url
        self.proxy = self._open.enter_context(Proxy(self.wire.relay(self.url, "the mirror")))
        etcd.put(self.url, f"{PREFIX}apples", "5")
        etcd.put(self.url, f"{PREFIX}pears", "3")

    def facts(self) -> list[str]:
        return [f"etcd has {etcd.read(self.url, PREFIX)[0]}", f"the copy has {self.copy()}"]

    # ---------------------------------------------------------------- the situations

    @situation("what was there before, and what comes while mirror begins")
    def begins(self) -> None:
        """Between its first read and its watch, if it has one, a key is written."""
        watch = self.wire.stop_at(lambda event: event.name == "watch")
        self.mirror = self.launch("the mirror", run_mirror, url=self.proxy.url)
        self.happens(lambda: self.copy() or watch.reached, by=self.mirror)
        self.within(SILENT_S, lambda: watch.reached)
        self.write("plums", "1")
        watch.release()
        name = "reads_once" if self.copy() else ""  # else it may have filled another table
        if watch.reached:
            name = "watches_from_now" if watch.event.concerns(['"start_revision": 0']) else ""
        self.must_follow(name, "two keys were there when mirror began, and a third one came before its watch")

    @situation("keys are written, and deleted")
    def changed(self) -> None:
        self.write("apples", "4")
        self.must_follow("", "apples were written anew")
        self.delete("pears")
        self.must_follow("ignores_deletes", "pears were deleted")
        self.write("peas", "9")
        self.write("peaches", "2")
        self.must_follow("", "peas and peaches were written")
        self.delete("pea")
        self.must_follow("", "peas and peaches were deleted in one step, which has one revision")

    @situation("the connection breaks, and keys change meanwhile")
    def broken(self) -> None:
        self.has_broken = True
        self.proxy.blackhole()
        self.proxy.reset()
        self.story()
        self.write("apples", "7")
        self.delete("plums")
        self.proxy.heal()
        self.must_follow("misses_what_came_meanwhile", "a key was written and one deleted during a broken connection")

    @situation("every connection breaks for a while, and all is deleted")
    def all_gone(self) -> None:
        self.proxy.cut_after(1)
        self.delete("")
        time.sleep(AWAY_S)
        tried = self.proxy.bytes["server"]  # one more for each try
        self.within(2 * AWAY_S, lambda: self.proxy.bytes["server"] > tried)
        self.proxy.heal()
        self.must_follow("", "every connection broke for some seconds, and all keys were deleted")
        self.write("pears", "")
        self.must_follow("", "a key was written whose value is an empty text")

    @situation("meanwhile etcd forgets its history")
    def compacted(self) -> None:
        """And nobody answers for some time, which is another error than a broken connection."""
        early = self.launch("an early mirror", run_mirror, url="http://127.0.0.1:1")  # there is nobody
        self.proxy.blackhole()
        self.proxy.reset()
        self.write("apples", "8")
        self.delete("pears")
        etcd.compact(self.url, self.write("plums", "1"))
        time.sleep(SILENT_S)
        watch = self.wire.stop_at(lambda event: event.name == "watch")
        self.proxy.heal()
        self.within(SILENT_S, lambda: watch.reached)  # what comes between a read and its watch is forgotten, too
        self.write("cherries", "2")
        etcd.compact(self.url, self.write("plums", "2"))
        read = self.wire.stop_at(lambda event: event.name == "kv/range")
        watch.release()
        self.within(SILENT_S, lambda: read.reached)
        self.proxy.reset()  # now that it begins anew
        read.release()
        self.must_follow("goes_on_behind_the_gap", "what had happened was compacted, and the connection broke again")
        self.must(early.running, "ends_at_a_break", "nobody answered when a mirror began, and it ended", "it goes on")

    # ---------------------------------------------------------------- the store and its copy

    def write(self, key: str, value: str) -> int:
        return etcd.put(self.url, PREFIX + key, value)

    def delete(self, beginning: str) -> None:
        etcd.ask(self.url, "kv/deleterange", **etcd.keys_with(PREFIX + beginning))

    def copy(self) -> dict[str, str]:
        told = self.mirror.heard("table")
        return told[-1]["now"] if told else {}

    def must_follow(self, misconception: str, what: str) -> None:
        """Wait until the copy is what etcd has; the answer is wrong when it does not become so."""
        wanted = etcd.read(self.url, PREFIX)[0]
        self.wire.note(f"check: {what}")
        try:
            same = self.happens(lambda: self.copy() == wanted, by=self.mirror)
        except ChildEnded as ended:
            lines = ended.child.failure.lines if ended.child.failure else ["it returned"]
            names = {"ends_at_a_break": self.has_broken and lines[-1].startswith(BREAKS)}
            self.must(False, names, f"{what}, and mirror ended", "it goes on", lines[-1], *lines)
        refusals = sum(event.concerns(['"canceled":true']) for event in self.wire.events)
        # What it had given up gets to etcd when the network heals, and may be refused as well; but not so often.
        if refusals > 5 or None in self.copy().values() or not self.said(self.mirror, "command"):
            misconception = ""  # it asks again and again for what is gone, writes a deletion down, or has not asked yet
        differs = sorted(key for key in wanted | self.copy() if wanted.get(key, ...) != self.copy().get(key, ...))
        if misconception == "goes_on_behind_the_gap" and not wanted.keys() & {*differs}:
            misconception = "misses_what_came_meanwhile"  # it has read again, and kept what is gone
        self.must(same, misconception, f"{what}; 3 s later the copy is wrong", "what etcd has", f"{differs[:5]} differ")
