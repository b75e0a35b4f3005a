"""Check of 03.2: a new version of a definition, as old and new clients and servers meet in all four pairings."""

from __future__ import annotations

import itertools
import re
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.l03_thrift.thrift_calls import definition
from labsupport.lessons.l03_thrift.versions import meet

KEPT = {1: ("item", "item", "text"), 2: ("quantity", "pieces", "i32"), 4: ("customer", "customer", "i32")}  # old, new
FIELDS = ("item", "pieces", "customer", "note", "customer_name")
COUPON = 3
REQUIRED = re.compile(r"\brequired\s+string\s+(?:note|customer_name)\b")  # Python lets a default pass for a value
COMMENT = re.compile(r"//[^\n]*|#[^\n]*|/\*.*?\*/", re.S)
NAMED = re.compile(r"(?<!\w)(?<!\d\.)\d+(?!\w|\.\d)")  # a number by itself, no part of "03.2"


def write(given: Any, tell: Any) -> Any:
    """In the child: the learner's definition."""
    return given.new_version()


class EvolutionStage(Stage):
    """The situations of 03.2. The first one places all orders, the others look at what became of them."""

    passed = "old and new client and server in all four pairings; a field that somebody adds after you"

    def begin(self) -> None:
        definition("orders")  # before any child: a library that cannot be brought is not the answer's fault
        with self.answer.start(write) as child:
            text = child.result(what="new_version to return")
        self.must(isinstance(text, str), "", "new_version returned no text", "the definition", repr(text))
        self.text = str(text)

    def pairings(self, text: str) -> dict[str, Any]:
        """What a process without the learner's code makes of the definition."""
        number = self.run.random.randrange
        new = {"item": f"item-{number(1000)}", "pieces": number(2, 99), "customer": number(1000, 9999)}
        coupon = {"coupon": f"coupon-{number(1000)}"}
        old = {old: new[name] for old, name, _ in KEPT.values()} | coupon
        new |= {"note": f"note-{number(1000)}", "customer_name": f"name-{number(1000)}"}
        orders = [("old", "new", old), ("old", "new", coupon), ("new", "old", new), ("new", "new", new)]
        with self.answer.bare().start(meet, text=text, orders=orders) as child:
            return child.result(what="your definition to be tried")

    @situation("a definition that Thrift understands, with the fields of version 2")
    def has_its_fields(self) -> None:
        found = self.pairings(self.text)
        if refused := found.get("refused"):
            without = re.sub(r"^\s*reserved\b.*$", "", self.text, flags=re.M)
            names = {"reserved_as_in_protobuf": without != self.text and "fields" in self.pairings(without)}
            said = f"your definition {'lacks a part' if 'there is no' in refused else 'is not understood by Thrift'}"
            self.must(False, names, said, "an Order, and Orders", refused, refused)
        self.fields, self.met = found["fields"], found["met"]
        self.shown = ", ".join(f"{number}: {kind} {name}" for name, (number, kind) in self.fields.items())
        missing = ", ".join(name for name in FIELDS if name not in self.fields)
        changed = [4, "text"] in list(self.fields.values())  # customer was that number, and now it is a name
        self.must(not missing, {"changed_type": changed}, f"your Order has no {missing}", ", ".join(FIELDS), self.shown)

    def order(self, number: int, client: str, server: str) -> dict[str, Any]:
        """What became of one of the orders, with which a story begins."""
        self.story()
        met = self.met[number]
        self.wire.note(f"your Order: {self.shown}")
        self.wire.note(f"{client} client sends {_shown(met['sent'])}")
        self.wire.note(f"{server} server reads {_shown(met['read'])}")
        if wrong := met["refused"] or met["error"]:
            self.wire.note(f"{client} client <- {wrong}")
        return met

    def must_arrive(self, met: dict[str, Any], old_client: bool) -> None:
        """What both versions have arrives, at an old server or from an old client."""
        names = {"renamed_method": "Unknown function" in met["error"], "renumbering": met["refused"]}
        self.must(met["read"], names, "an order is placed, and the server does not get it", "an order", "none")
        for number, (old, new, kind) in KEPT.items():
            sent, read = (old, new) if old_client else (new, old)
            now, kind_now = self.fields[new]
            there = next((name for name, (other, _) in self.fields.items() if other == number), old)
            moved = "renamed_as_a_new_field" if there == old and old != new else "renumbering"
            name = "changed_type" if now == number else moved
            said = f"{old} of the old version and your {new} are not the same any more"
            wanted, got = f"{number}: {kind} {new}", f"{now}: {kind_now} {new}"
            self.must(met["read"].get(read) == met["sent"][sent], name, said, wanted, got)

    @situation("an old client and a new server")
    def reads_old_orders(self) -> None:
        met = self.order(0, "old", "new")
        said = "an old client, which knows nothing of your new field, is refused"
        insists = REQUIRED.search(COMMENT.sub("", self.text))
        refused = met["refused"] or (insists and f"servers in other languages refuse it: {insists[0]}")
        self.must(not (met["read"] and refused), "new_required_field", said, "its order is taken", refused)
        for name, value in met["read"].items():
            reused = "reused_field_number" if name in FIELDS else ""
            said = f"an old client's coupon is read as {name}"
            self.must(value != met["sent"]["coupon"], reused, said, "nobody reads it", value)
        self.must_arrive(met, old_client=True)
        note, said = met["read"]["note"], "an old client sends no note, and your server does not read an empty one"
        self.must(note == "", {"no_default": note is None}, said, "''", repr(note))

    @situation("an old client that leaves something out")
    def reads_incomplete_orders(self) -> None:
        met = self.order(1, "old", "new")
        said = "an old client leaves out what version 1 did not require, and is refused"
        self.must(not met["refused"], "old_field_made_required", said, "its order is taken", met["refused"])
        made_up = {name: value for name, value in met["read"].items() if value not in (None, "")}
        self.must(not made_up, "", "your server reads what an old client has not sent", "nothing", _shown(made_up))

    @situation("a new client and an old server")
    def is_read_by_old_servers(self) -> None:
        met = self.order(2, "new", "old")
        self.must_arrive(met, old_client=False)
        said = "an old server takes one of your new fields for a coupon"
        self.must(met["read"]["coupon"] is None, "reused_field_number", said, "no coupon", met["read"]["coupon"])

    @situation("a new client and a new server")
    def is_read_by_new_servers(self) -> None:
        met = self.order(3, "new", "new")
        self.must(met["back"] == met["sent"], "", "something is lost between the two", _shown(met["sent"]), met["back"])

    @situation("a colleague who adds a field next year")
    def keeps_the_number(self) -> None:
        self.story()
        comments = " ".join(COMMENT.findall(self.text)).lower().replace("three", str(COUPON))
        taken = [*map(int, NAMED.findall(comments)), *(number for number, _ in self.fields.values())]
        free = next(number for number in itertools.count(1) if number not in taken)
        self.wire.note(f"your colleague takes the first number that no field has and no comment names: {free}")
        said = "the number of the removed coupon looks free, and old clients still send it"
        self.must(free != COUPON, "removed_without_reserving", said, "number 3 is named, in a comment", "3 is free")


def _shown(order: dict[str, Any]) -> str:
    return ", ".join(f"{name}={value!r}" for name, value in order.items()) or "nothing"
