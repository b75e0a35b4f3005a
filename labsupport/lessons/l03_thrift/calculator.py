"""Check of 03.1: a client calls the learner's Calculator, with what can be calculated and what cannot."""

from __future__ import annotations

import math
import sys
import threading
from types import FrameType
from typing import Any

from labsupport.checks.rpc import RpcStage, beside, report
from labsupport.checks.run import situation
from labsupport.checks.stage import PATIENCE_S
from labsupport.lessons.l03_thrift.thrift_calls import ThriftServer, client_of, definition

NAMES = {1: "ADD", 2: "SUBTRACT", 3: "MULTIPLY", 4: "DIVIDE"}
MARK = 20_000_000  # as a left operand it says that other calls are to come in the middle of this one
LOCKED_S = 0.05  # a call takes microseconds; one that takes longer waits for the one in whose middle it has come


def serve_calculator(given: Any, tell: Any, check: Any) -> None:
    """In the child: the learner's Calculator; what each of its calls returns or raises is told."""
    api = definition("calculator")
    calculator = given.Calculator(api)

    def others(frame: FrameType, event: str, argument: object) -> Any:
        """Before each line of a call another thread makes a whole one, as it may happen to any method of a server."""
        if event == "line":
            other = threading.Thread(target=calculator.calculate, args=(api.Operation.ADD, 1, 2), daemon=True)
            other.start()
            other.join(LOCKED_S)
        return others

    class Handler:
        def calculate(self, operation: int, left: int, right: int) -> Any:
            sys.settrace(others if left == MARK else None)
            try:
                value = calculator.calculate(operation, left, right)
            except Exception as error:
                sys.settrace(None)
                report(tell, check, error)
                check.function("ends")(type(error).__name__, type(getattr(error, "operation", None)).__name__)
                raise
            sys.settrace(None)
            check.function("ends")("returns", type(value).__name__)
            return value

    with ThriftServer(api.Calculator.Processor(Handler())) as server:
        tell("ready", port=server.port)
        threading.Event().wait()


class CalculatorStage(RpcStage):
    """The situations of 03.1, all on one connection."""

    passed = "operations, zeros, division by zero, unknown operations, calls side by side"
    gives = ("ends",)  # what a call of the method did: by that a mistake is named which the client has met

    def begin(self) -> None:
        api = definition("calculator")  # before any child: a library that cannot be brought is not the answer's fault
        self.start(serve_calculator)
        port = self.worker.expect("ready", what="your Calculator to be served")["port"]
        self.client = self._open.enter_context(client_of(api.Calculator, port, PATIENCE_S))

    def call(self, operation: int, left: int, right: int) -> Any:
        """What the client gets: a value, or the exception that it meets."""
        self.story()
        self.wire.note(f"client -> calculate({NAMES.get(operation, operation)}, {left}, {right})")
        asked = beside(self.client.calculate, operation, left, right)
        self.until(asked.done, "your method to come to its end")
        got = asked.exception() or asked.result()
        if isinstance(got, Exception) and got.args == (None,):
            got.args = (str(got),)  # Thrift's own exceptions do not show what came over the line
        self.wire.note(f"client <- {got!r}")
        return got

    def must_be(self, operation: int, left: int, right: int, refused: str = "", wrong: str = "") -> None:
        """The client gets the result; the names are for a call that is refused, and for another value."""
        wanted = {1: left + right, 2: left - right, 3: left * right, 4: left / (right or 1)}[operation]
        got, what = self.call(operation, left, right), f"{NAMES[operation]} of {left} and {right}"
        self.must(isinstance(got, float), refused, f"{what} has a result, and the client got none", wanted, repr(got))
        names = {"integer_division": operation == 4 and got in (math.floor(wanted), math.ceil(wanted))}
        self.must(math.isclose(got, wanted), wrong or names, f"{what} came out wrong", wanted, got)

    @situation("sums, differences, products and quotients")
    def calculates(self) -> None:
        right = self.run.random.choice([3, 7, 11, 13])
        left = right * self.run.random.randrange(3, 60) + 1  # so that the division leaves a remainder
        for operation in NAMES:
            self.must_be(operation, left, right)
            self.must_be(operation, -left, right)
        self.must_be(2, 2**53 + 1, 2**53)  # a double cannot hold the first, and can hold the difference

    @situation("numbers with a zero among them, or that make one")
    def knows_zero(self) -> None:
        some = self.run.random.randrange(2, 99)
        for operation, left, right in ((1, some, 0), (1, 0, some), (2, some, some), (3, some, 0), (4, 0, some)):
            self.must_be(operation, left, right, refused="zero_taken_for_nothing")

    @situation("calls that come in the middle of another")
    def keeps_calls_apart(self) -> None:
        shared = "state_shared_between_calls"
        for operation in NAMES:
            self.must_be(operation, MARK, 3, refused=shared, wrong=shared)

    @situation("a division by zero, and calls that come in its middle")
    def does_not_divide_by_zero(self) -> None:
        self.must_refuse(4, MARK, 0, "a division by zero")

    @situation("operations that the definition does not have")
    def knows_its_operations(self) -> None:
        for operation in (self.run.random.randrange(5, 99), 0, -1):
            self.must_refuse(operation, 6, 3, f"the unknown operation {operation}")
        self.must_be(1, 6, 3)

    def must_refuse(self, operation: int, left: int, right: int, what: str) -> None:
        """The client gets a declared exception that says what it has to say."""
        from thrift.Thrift import TApplicationException

        got, ends = self.call(operation, left, right), self.calls_of("ends")
        results = [] if right == 0 else [left + right, left - right, left * right, left / right]
        known = isinstance(got, definition("calculator").CannotCalculate)
        names = {
            "returns_the_exception": ("returns", "CannotCalculate") in ends,
            "text_in_the_first_field": ("CannotCalculate", "str") in ends,
            "returns_null_for_errors": isinstance(got, TApplicationException) and got.type == got.MISSING_RESULT,
            "undeclared_exception": isinstance(got, TApplicationException),
            "unknown_operation_calculated": got in results,
            "returns_a_number_for_errors": isinstance(got, float),
            "state_shared_between_calls": left == MARK and known and got.operation == 1,  # as the others want
            "exception_without_its_fields": known and None in (got.operation, got.reason),
        }
        right = known and got.operation == operation and got.reason
        wanted = f"CannotCalculate(operation={operation}, reason='…')"
        self.must(right, names, f"the client did not learn what was wrong with {what}", wanted, repr(got))
