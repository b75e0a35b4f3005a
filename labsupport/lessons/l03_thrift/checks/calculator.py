"""Check exercise 03.1 by calling the learner's Calculator with valid and invalid calculations."""

from __future__ import annotations

import contextlib
import functools
import itertools
import math
import sys
import threading
from collections.abc import Callable, Sequence
from types import FrameType
from typing import Any

from labsupport.checks.rpc import RpcStage, beside, describe_value, report
from labsupport.checks.run import situation
from labsupport.checks.stage import PATIENCE_S
from labsupport.lessons.l03_thrift.checks.thrift_calls import ThriftServer, client_of, definition

OPERATION_NAMES = {1: "ADD", 2: "SUBTRACT", 3: "MULTIPLY", 4: "DIVIDE"}
# With this left operand, the server runs other calls between the lines of the learner's method.
INTERLEAVING_OPERAND = 20_000_000
# Each such operand maps to the arguments of the other calls, of which the last two are refused.
OTHER_CALLS = {INTERLEAVING_OPERAND: (1, 1, 2), 30_000_000: (4, 1, 0), 40_000_000: (77, 1, 2)}
# A single `print` runs hundreds of lines in these packages, and a call before each of them would take seconds.
UNTRACED_PACKAGES = {"labsupport", *sys.stdlib_module_names}
MAX_I64 = 2**63 - 1
SMALL_OPERANDS = (-2, -1, 1, 2)
LOCK_TIMEOUT_S = 0.05  # A call takes microseconds, so one that takes this long is waiting for a lock.


def format_calculation(operation: int, left: int, right: int) -> str:
    return f"calculate({OPERATION_NAMES.get(operation, operation)}, {left}, {right})"


def serve_calculator(given: Any, tell: Any, check: Any) -> None:
    """Serve the learner's Calculator in the child process, and report what each call returns or raises."""
    api = definition("calculator")
    calculator = given.Calculator(api)

    def call_beside(arguments: tuple[int, ...]) -> None:
        with contextlib.suppress(api.CannotCalculate):
            calculator.calculate(*arguments)

    def interleave_calls(arguments: tuple[int, ...], frame: FrameType, event: str, argument: object) -> Any:
        """Run a complete call in another thread before each traced line, to expose shared state."""
        if frame.f_globals.get("__name__", "").partition(".")[0] in UNTRACED_PACKAGES:
            return None
        if event == "line":
            other = threading.Thread(target=call_beside, args=(arguments,), daemon=True)
            other.start()
            other.join(LOCK_TIMEOUT_S)
        return functools.partial(interleave_calls, arguments)

    class Handler:
        def calculate(self, operation: int, left: int, right: int) -> Any:
            sys.settrace(functools.partial(interleave_calls, OTHER_CALLS[left]) if left in OTHER_CALLS else None)
            try:
                value = calculator.calculate(operation, left, right)
            except Exception as error:
                sys.settrace(None)
                report(tell, error)
                check.function("ends")(type(error).__name__, type(getattr(error, "operation", None)).__name__)
                raise
            sys.settrace(None)
            if not isinstance(value, int | float):
                check.function("wrong_type")(describe_value(value))
            check.function("ends")("returns", type(value).__name__)
            return value

    with ThriftServer(api.Calculator.Processor(Handler())) as server:
        tell("ready", port=server.port)
        threading.Event().wait()


class CalculatorStage(RpcStage):
    """The test cases of exercise 03.1, which all use one connection."""

    passed = (
        "your handler returned correct results and raised CannotCalculate for division by zero and unknown operations"
    )
    gives = ("ends",)  # The server reports what the handler returned or raised, which explains a client's error.
    keeps_fractions = False

    def begin(self) -> None:
        # Loading the IDL first keeps a failed installation from being blamed on the answer.
        api = definition("calculator")
        self.start(serve_calculator)
        port = self.worker.expect("ready", what="the server for your Calculator to start")["port"]
        self.client = self._open.enter_context(client_of(api.Calculator, port, PATIENCE_S))

    def signals(self) -> dict[str, Callable[..., Any]]:
        return {"wrong_type": self._on_wrong_type}

    def _on_wrong_type(self, description: str) -> None:
        self.wrong_type = description

    def naming_wrong_type(self, sentence: str, remedy: str) -> str:
        """Extend a verdict's sentence if the latest call returned something other than a number."""
        return f"{sentence}: your code returned {self.wrong_type}, but {remedy}" if self.wrong_type else sentence

    def call(self, operation: int, left: int, right: int) -> Any:
        """Make a call and return the value or the exception that the client receives."""
        self.story()
        self.wrong_type = ""
        if left in OTHER_CALLS:
            other = format_calculation(*OTHER_CALLS[left])
            self.wire.show(f"check: before each line of the next call, another thread runs {other}")
        self.exchanges("client", "calculate", format_calculation(operation, left, right), sent=False)
        future = beside(self.client.calculate, operation, left, right)
        self.until(future.done, what="your calculate method to return")
        got = future.exception() or future.result()
        if isinstance(got, Exception) and got.args == (None,):
            got.args = (str(got),)  # The repr of Thrift's own exceptions omits the received message.
        self.exchanges("client", type(got).__name__ if isinstance(got, Exception) else "reply", repr(got), sent=True)
        return got

    def describe_call(self, function: str, arguments: Sequence[Any]) -> str:
        outcome, type_name = arguments
        if outcome == "returns":
            return f"calculate returns a value of the type {type_name}"
        operation = "" if type_name == "NoneType" else f", whose field `operation` has the type {type_name}"
        return f"calculate raises {outcome}{operation}"

    def must_calculate(
        self, operation: int, left: int, right: int, if_error: str = "", if_wrong_value: str = ""
    ) -> None:
        """Require the correct result. `if_error` and `if_wrong_value` are the misconceptions to report otherwise."""
        expected = {1: left + right, 2: left - right, 3: left * right, 4: left / (right or 1)}[operation]
        got = self.call(operation, left, right)
        description = f"{OPERATION_NAMES[operation]} of {left} and {right}"
        self.must(
            isinstance(got, float),
            misconception=if_error,
            sentence=self.naming_wrong_type(
                f"the client received an error for the valid calculation {description}",
                remedy="the IDL's double needs a float or an int",
            ),
            expected=expected,
            got=repr(got),
            at=self.last_reply,
            requirement=1,
        )
        self.keeps_fractions |= math.isfinite(got) and not got.is_integer()
        is_rounded = operation == 4 and got in (math.floor(expected), math.ceil(expected))
        misconceptions = {"integer_division": is_rounded and not self.keeps_fractions}
        self.must(
            math.isclose(got, expected),
            misconception=if_wrong_value or misconceptions,
            sentence=f"{description} returned the wrong result",
            expected=expected,
            got=got,
            at=self.last_reply,
            requirement=1,
        )

    @situation("the example: 7 divided by 2", requirement=1)
    def example(self) -> None:
        self.must_calculate(4, 7, 2)

    @situation("the four arithmetic operations", requirement=1)
    def arithmetic_operations(self) -> None:
        right = self.run.random.choice([3, 7, 11, 13])
        left = right * self.run.random.randrange(3, 60) + 1  # This makes the division leave a remainder.
        for operation in OPERATION_NAMES:
            self.must_calculate(operation, left, right)
            self.must_calculate(operation, -left, right)
        self.must_calculate(2, 2**53 + 1, 2**53)  # A double can represent the difference, but not the first operand.
        large = self.run.random.randrange(2**40, 2**62)
        for operands in ((left, -right), (right, large), (MAX_I64, large), (-MAX_I64, MAX_I64 - 1), (-left, -1)):
            for operation in OPERATION_NAMES:
                self.must_calculate(operation, *operands)

    @situation("zero as an operand or a result", requirement=1)
    def zero_operand_or_result(self) -> None:
        operand = self.run.random.randrange(2, 99)
        for operation, left, right in (
            (1, operand, 0),
            (1, 0, operand),
            (2, operand, operand),
            (3, operand, 0),
            (4, 0, operand),
        ):
            self.must_calculate(operation, left, right, if_error="zero_taken_for_nothing")
        for operation, left, right in ((2, operand, 0), (2, 0, operand), (3, 0, operand), (1, 0, 0), (3, 0, 0)):
            self.must_calculate(operation, left, right, if_error="zero_taken_for_nothing")
        # Such similar calls expose a shortcut for a special operand, or a result that is remembered for another.
        for operation, left in itertools.product(OPERATION_NAMES, SMALL_OPERANDS):
            self.must_calculate(operation, left, 1)

    @situation("a division by zero", requirement=2)
    def zero_divisor(self) -> None:
        for left in (7, 0, -1):
            self.must_reject(4, left, 0, description="a division by zero")

    @situation("concurrent calls", requirement=5)
    def concurrent_calls(self) -> None:
        shared = "state_shared_between_calls"
        for operation in OPERATION_NAMES:
            self.must_calculate(operation, INTERLEAVING_OPERAND, 3, if_error=shared, if_wrong_value=shared)
        for left in list(OTHER_CALLS)[1:]:
            self.must_calculate(self.run.random.randint(1, 4), left, 3, if_error=shared, if_wrong_value=shared)

    @situation("a division by zero during concurrent calls", requirement=2)
    def division_by_zero(self) -> None:
        for left in (INTERLEAVING_OPERAND, max(OTHER_CALLS)):
            self.must_reject(4, left, 0, description="a division by zero")

    @situation("operations that are not in the enum", requirement=3)
    def unknown_operations(self) -> None:
        for operation in (self.run.random.randrange(5, 99), 0, -1):
            self.must_reject(operation, 6, 3, description=f"the unknown operation {operation}")
        for operation, left, right in ((5, 6, 0), (-4, 0, 0), (2**31 - 1, 0, 3), (9, INTERLEAVING_OPERAND, 3)):
            self.must_reject(operation, left, right, description=f"the unknown operation {operation}")
        self.must_calculate(1, 6, 3)

    def failed_to_refuse(self) -> bool:
        """Return whether the latest exception came from a line that was about to raise the declared one."""
        self.worker.sync()
        frames = self.worker.noticed[-1].frames if self.worker.noticed else ()
        return any("api.CannotCalculate(" in frame.source for frame in frames)

    def must_reject(self, operation: int, left: int, right: int, description: str) -> None:
        """Require the client to receive CannotCalculate with the right operation and a reason."""
        from thrift.Thrift import TApplicationException

        got = self.call(operation, left, right)
        outcomes = self.calls_of("ends")
        results = [] if right == 0 else [left + right, left - right, left * right, left / right]
        is_declared_error = isinstance(got, definition("calculator").CannotCalculate)
        other_operations = OTHER_CALLS.get(left, ())[:1]  # Only an interleaved call has sent this operation.
        misconceptions = {
            "returns_the_exception": ("returns", "CannotCalculate") in outcomes,
            "text_in_the_first_field": ("CannotCalculate", "str") in outcomes,
            "returns_null_for_errors": isinstance(got, TApplicationException) and got.type == got.MISSING_RESULT,
            "undeclared_exception": isinstance(got, TApplicationException) and not self.failed_to_refuse(),
            "unknown_operation_calculated": got in results,
            "returns_a_number_for_errors": isinstance(got, float),
            "state_shared_between_calls": is_declared_error and got.operation in other_operations,
            "exception_without_its_fields": is_declared_error and None in (got.operation, got.reason),
        }
        is_complete = is_declared_error and got.operation == operation and got.reason
        self.must(
            is_complete,
            misconception=misconceptions,
            sentence=self.naming_wrong_type(
                f"the client did not receive a complete CannotCalculate for {description}",
                remedy="it must raise the exception",
            ),
            expected=f"CannotCalculate(operation={operation}, reason='…')",
            got=repr(got),
            at=self.last_reply,
            requirement=4 if is_declared_error else "",
        )
