"""Check exercise 03.2 by exchanging orders between clients and servers of the old and the new schema."""

from __future__ import annotations

import itertools
import re
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.l03_thrift.checks.thrift_calls import definition
from labsupport.lessons.l03_thrift.checks.versions import exchange_orders
from labsupport.observe.child.returned import Returned, capture

# Each field ID that must be kept maps to the field's old name, its new name and its type.
KEPT_FIELDS = {1: ("item", "item", "string"), 2: ("quantity", "pieces", "i32"), 4: ("customer", "customer", "i32")}
COUPON_ID = 3
EXAMPLE = {"item": "rope", "quantity": 5, "coupon": "SALE", "customer": 42}
# Each field of version 2 maps to the requirement that demands it.
FIELDS = {"item": 6, "pieces": 1, "customer": 5, "note": 4, "customer_name": 5}
# In Python, a default value satisfies `required`, so the check also inspects the IDL text.
REQUIRED_NEW = re.compile(r"\brequired\s+[\w.]+\s+(?:note|customer_name)\b")
REQUIRED_OLD = re.compile(r"\brequired\s+[\w.]+\s+(?:item|pieces|customer)\b")
COMMENT = re.compile(r"//[^\n]*|#[^\n]*|/\*.*?\*/", re.S)
NUMBER = re.compile(r"(?<!\w)(?<!\d\.)\d+(?!\w|\.\d)")  # This matches a standalone number, but not a part of "03.2".


def get_new_schema(given: Any, tell: Any) -> Returned:
    """Return the learner's IDL from the child process."""
    return capture(given.new_version(), lambda text: text if isinstance(text, str) else None)


class EvolutionStage(Stage):
    """The test cases of exercise 03.2. The first case places all orders, and the others inspect the results."""

    passed = "your schema is backward and forward compatible, and it records the ID of the removed field"

    def begin(self) -> None:
        definition("orders")  # Loading the IDL first keeps a failed installation from being blamed on the answer.
        with self.launch("your code", get_new_schema) as child:
            returned = child.result(what="new_version to return")
        self.must(
            returned.value is not None,
            misconception="",
            sentence="new_version did not return a string",
            expected="the IDL as a string",
            got=returned,
            at=" from new_version()",
        )
        self.text = str(returned.value)

    def compile_and_exchange(self, text: str) -> dict[str, Any]:
        """Compile the IDL and place the test orders in a process that does not contain the learner's code."""
        randrange = self.run.random.randrange
        new = {"item": f"item-{randrange(1000)}", "pieces": randrange(2, 99), "customer": randrange(1000, 9999)}
        coupon = {"coupon": f"coupon-{randrange(1000)}"}
        old = {old: new[name] for old, name, _ in KEPT_FIELDS.values()} | coupon
        new |= {"note": f"note-{randrange(1000)}", "customer_name": f"name-{randrange(1000)}"}
        orders = [("old", "new", old), ("old", "new", coupon), ("new", "old", new), ("new", "new", new)]
        orders.append(("old", "new", EXAMPLE))
        with self.answer.bare().start(exchange_orders, text=text, orders=orders) as child:
            child.name = "the check's test program"
            return child.result(what="your schema to be compiled and tested")

    @situation("the example: a new server reads an old client's quantity as pieces", requirement=6)
    def example(self) -> None:
        self.must_compile()
        self.must_have_fields({"item": 6, "pieces": 1, "customer": 6})
        self.must_arrive(self.order_result(4, "old", "new"), old_client=True)
        self.must_lack_field("quantity", requirement=1)

    @situation("an old client that still sends a coupon", requirement=2)
    def old_coupon(self) -> None:
        result = self.order_result(4, "old", "new")
        self.must_lack_field("coupon", requirement=2)
        for name, value in result["read"].items():
            misconception = "reused_field_number" if name in FIELDS else ""
            self.must(
                value != result["sent"]["coupon"],
                misconception=misconception,
                sentence=f"the new server read an old client's coupon as {name}",
                expected="the coupon is ignored",
                got=value,
                at=" server reads ",
                requirement=2,
            )

    @situation("a schema that compiles and has the fields of version 2", requirement=6)
    def has_all_fields(self) -> None:
        self.must_have_fields(FIELDS)

    def must_compile(self) -> None:
        """Require a valid schema, and store its fields and the results of all orders."""
        report = self.compile_and_exchange(self.text)
        if error := report.get("refused"):
            without_reserved = re.sub(r"^\s*reserved\b.*$", "", self.text, flags=re.M)
            misconceptions = {
                "reserved_as_in_protobuf": without_reserved != self.text
                and "fields" in self.compile_and_exchange(without_reserved)
            }
            self.must(
                False,
                misconception=misconceptions,
                sentence=f"your schema {'is incomplete' if 'there is no' in error else 'does not compile'}",
                expected="a valid Order struct and Orders service",
                got=error,
                evidence=[error],
                at=" from new_version()",
            )
        self.fields = report["fields"]
        self.results = report["met"]
        self.field_list = ", ".join(f"{number}: {kind} {name}" for name, (number, kind) in self.fields.items())
        self.wire.note(f"the IDs, types and names of your Order's fields are {self.field_list}")

    def must_lack_field(self, name: str, requirement: int) -> None:
        self.must(
            name not in self.fields,
            misconception="",
            sentence=f"your Order struct still has the field {name}",
            expected=f"no field {name}",
            got=self.field_list,
            at=" from new_version()",
            requirement=requirement,
        )

    def must_have_fields(self, requirements: dict[str, int]) -> None:
        """Require the fields in `requirements`, which maps each name to the requirement that demands it."""
        missing = [name for name in requirements if name not in self.fields]
        changed = [4, "string"] in list(self.fields.values())  # The numeric customer field was turned into a string.
        self.must(
            not missing,
            misconception={"changed_type": changed},
            sentence=f"your Order struct is missing these fields: {', '.join(missing)}",
            expected=", ".join(requirements),
            got=self.field_list,
            at=" from new_version()",
            requirement=requirements[missing[0]] if missing else "",
        )

    def blamed_requirement(self) -> int:
        """Return the requirement that a failed exchange breaks: that of a new field of the wrong type, if any."""
        return next((FIELDS[name] for name in ("note", "customer_name") if self.fields[name][1] != "string"), 6)

    def order_result(self, number: int, client: str, server: str) -> dict[str, Any]:
        """Return the result of one test order, and start the evidence with it."""
        self.story()
        result = self.results[number]
        self.wire.note(f"{client} client sends {_format_order(result['sent'])}")
        self.wire.note(f"{server} server reads {_format_order(result['read'])}")
        if error := result["refused"] or result["error"]:
            self.wire.note(f"{client} client <- {error}")
        return result

    def must_arrive(self, result: dict[str, Any], old_client: bool) -> None:
        """Require the fields that both versions share to arrive intact between an old and a new program."""
        misconceptions = {"renamed_method": "Unknown function" in result["error"], "renumbering": result["refused"]}
        self.must(
            result["read"],
            misconception=misconceptions,
            sentence="the server did not receive the order that the client placed",
            expected="an order",
            got="none",
            at=" client <- ",
            requirement=6 if old_client else self.blamed_requirement(),
        )
        for field_id, (old, new, kind) in KEPT_FIELDS.items():
            sent = old if old_client else new
            read = new if old_client else old
            new_id, new_kind = self.fields[new]
            name_at_id = next((name for name, (other, _) in self.fields.items() if other == field_id), old)
            if_moved = "renamed_as_a_new_field" if name_at_id == old and old != new else "renumbering"
            misconception = "changed_type" if new_id == field_id else if_moved
            self.must(
                result["read"].get(read) == result["sent"][sent],
                misconception=misconception,
                sentence=f"the {old} field of version 1 is not compatible with your {new} field",
                expected=f"{field_id}: {kind} {new}",
                got=f"{new_id}: {new_kind} {new}",
                at=" server reads ",
            )

    @situation("an old client and a new server", requirement=6)
    def old_client_new_server(self) -> None:
        result = self.order_result(0, "old", "new")
        required_field = REQUIRED_NEW.search(COMMENT.sub("", self.text))
        rejection = result["refused"] or (
            required_field and f"servers in other languages enforce '{required_field[0]}'"
        )
        self.must(
            not (result["read"] and rejection),
            misconception="new_required_field",
            sentence="an old client's order is rejected because it lacks a new required field",
            expected="the order is accepted",
            got=rejection,
            at=" client <- ",
        )
        self.must_arrive(result, old_client=True)
        note = result["read"]["note"]
        self.must(
            note == "",
            misconception={"no_default": note is None},
            sentence="an old client sent no note, and the new server did not read it as an empty string",
            expected="''",
            got=repr(note),
            at=" server reads ",
            requirement=4,
        )

    @situation("an old client that omits fields", requirement=7)
    def old_client_omits_fields(self) -> None:
        result = self.order_result(1, "old", "new")
        required_field = REQUIRED_OLD.search(COMMENT.sub("", self.text))
        rejection = result["refused"] or (
            required_field and f"servers in other languages enforce '{required_field[0]}'"
        )
        self.must(
            not rejection,
            misconception="old_field_made_required",
            sentence="an old client's order was rejected for omitting a field that version 1 did not require",
            expected="the order is accepted",
            got=rejection,
            at=" client <- ",
        )
        invented = {name: value for name, value in result["read"].items() if value not in (None, "")}
        self.must(
            not invented,
            misconception="",
            sentence="the new server read values for fields that the old client did not send",
            expected="None or an empty string",
            got=_format_order(invented),
            at=" server reads ",
        )

    @situation("a new client and an old server", requirement=6)
    def new_client_old_server(self) -> None:
        result = self.order_result(2, "new", "old")
        self.must_arrive(result, old_client=False)
        self.must(
            result["read"]["coupon"] is None,
            misconception="reused_field_number",
            sentence="an old server read one of your new fields as the coupon",
            expected="no coupon",
            got=result["read"]["coupon"],
            at=" server reads ",
        )
        shared = {name: result["sent"][name] for _, name, _ in KEPT_FIELDS.values()}
        self.must(
            shared.items() <= result["back"].items(),
            misconception="",
            sentence="the order that an old server returned did not reach the new client intact",
            expected=_format_order(shared),
            got=_format_order(result["back"]),
        )

    @situation("a new client and a new server", requirement=6)
    def new_client_new_server(self) -> None:
        result = self.order_result(3, "new", "new")
        self.must(
            result["back"] == result["sent"],
            misconception="",
            sentence="an order changed on its way between a new client and a new server",
            expected=_format_order(result["sent"]),
            got=result["back"],
            requirement=self.blamed_requirement(),
        )

    @situation("a developer who adds another field later", requirement=3)
    def field_added_later(self) -> None:
        self.story()
        comments = " ".join(COMMENT.findall(self.text)).lower().replace("three", str(COUPON_ID))
        mentioned = list(map(int, NUMBER.findall(comments)))
        taken = [*mentioned, *(number for number, _ in self.fields.values())]
        free = next(number for number in itertools.count(1) if number not in taken)
        self.wire.note(f"check: a developer picks the lowest ID that is in neither Order nor an IDL comment: {free}")
        self.must(
            free != COUPON_ID,
            misconception="removed_without_reserving",
            sentence="field ID 3 looks unused in your schema, although old clients still send the coupon with it",
            expected="a comment that mentions ID 3",
            got="no such comment",
            at=self.events[-1],
        )
        self.must(
            COUPON_ID in mentioned,
            misconception="",
            sentence="no comment in your schema mentions the coupon's field ID",
            expected="a comment that mentions ID 3",
            got=self.field_list,
            at=" from new_version()",
        )


def _format_order(order: dict[str, Any]) -> str:
    return ", ".join(f"{name}={value!r}" for name, value in order.items()) or "nothing"
