"""Provide the base class for checks of RPC code. The learner's code can be either the server or the client.

    def drive(given, tell, check):
        # This runs in the child. `check` is the peer through which it calls the check's methods.
        ...given.Greeter(check.function("phrase"))...

    class Greetings(RpcStage):
        passed = "the server handled concurrent calls independently"
        gives = ("phrase",)  # The learner's code may call this method of the check.

        def phrase(self, language: str) -> str: ...

        @situation("two callers at the same time")
        def keeps_calls_apart(self) -> None:
            held = self.wire.stop_at(self.calling("phrase"))  # The first call blocks inside `phrase`.
            ...                                               # A second call must complete in the meantime.
            held.release()

The calls in both directions and their results are recorded in the wiretap's history, in the order in which the check
saw them, and verdicts are based on that history. Use the child's own reports, such as "a method was entered", only to
decide when to inspect something, never as proof.
"""

from __future__ import annotations

import dataclasses
import functools
import re
import reprlib
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any, TypeVar

from labsupport.checks.stage import Stage
from labsupport.observe.child.failures import ChildEnded
from labsupport.observe.child.peer import Peer
from labsupport.observe.child.returned import Returned
from labsupport.observe.wiretap import Caption, Stop, WireEvent, Wiretap, one_line

T = TypeVar("T")
LEARNER = "your code"


@dataclasses.dataclass(frozen=True)
class Called(WireEvent):
    """A recorded function call between the check and the learner's process, or the result of such a call.

    `words` holds its description.
    """

    arguments: tuple[Any, ...] = ()


class ShownCall(Future):
    """The future of a call to the learner's code. `reply` is the event that shows its outcome, once there is one."""

    reply: WireEvent | None = None


class RpcStage(Stage):
    """The base class of checks that exchange function calls with the learner's process.

    Attributes:
        gives: The names that the learner's code may call. Each call is recorded, and then passed to the check's method
            of the same name if there is one.
        party: The name of the party that the check plays in those calls, such as "ledger".
        who: The name of the learner's process. It must differ between the stages of one check.
        last_reply: The latest result or response of the learner's code, for `must`.
    """

    gives: tuple[str, ...] = ()
    party = "check"
    who = LEARNER
    last_reply: WireEvent | None = None

    def start(self, driver: Callable[..., Any], *, path: Sequence[str] = (), **args: Any) -> None:
        """Start the learner's process as `self.worker`, and store the connection for remote calls in `self.peer`."""
        self.worker, self.peer = self.launch_peer(self.who, driver, path=path, **args)
        self._open.enter_context(self.worker)
        self.peer.offer({name: self._recorded(name) for name in self.gives} | self.signals())

    def signals(self) -> dict[str, Callable[..., Any]]:
        """Return extra functions that the child process may call, by name. Calls to them are not recorded."""
        return {}

    def _recorded(self, name: str) -> Callable[..., Any]:
        """Return a wrapper for the method `name`. It records each call in the wiretap, which can delay the call."""
        method = getattr(self, name, lambda *arguments: None)

        def call(*arguments: Any) -> Any:
            self.passes(self.describe_call(name, arguments), name, *arguments, peer=self.party)
            try:
                result = method(*arguments)
            except Exception as error:
                self.responds(self.party, type(error).__name__, f"{name} raises {error!r}")
                raise
            if result is not None:
                self.responds(self.party, "result", f"{name} returns {result!r}")
            return result

        return call

    def describe_call(self, function: str, arguments: Sequence[Any]) -> str:
        """Return the text of a call in either direction. Override this if a driver's function hides the learner's."""
        return format_call(function, arguments)

    # ---------------------------------------------------------------- the history

    def before_each(self) -> None:
        self.story()

    def story(self, *about: str) -> None:
        """Make a failing verdict show only the events from now on that mention any of the strings in `about`.

        Without arguments, every later event is shown. See `Stage.story`.
        """
        super().story(*(about or ("",)))

    def passes(self, text: str, name: str = "", *arguments: Any, peer: str = "check") -> WireEvent:
        """Record `text`, which describes an action of the learner's code, as a message to `peer`.

        If the event matches a breakpoint (`Stop`), block until that breakpoint is released.
        """
        caption = Caption(name or re.split("[ (]", text)[0], text)
        words = (f"{self.who}: {text}",)
        event = Called(self.who, "command", True, name, words, peer=peer, caption=caption, arguments=arguments)
        self.wire.admit(event)
        return event

    def has_connected(self) -> None:
        """Record that the learner's server is listening, so that a wait now ends after `silence_s` without traffic."""
        self.wire.admit(Called(self.who, "command", True, "", is_own=True))

    def responds(self, peer: str, label: str, text: str) -> None:
        """Show the response of `peer`, a party that the check plays, to a call from the learner's code."""
        self.wire.show_message(self.who, peer, Caption(label, text), sent=False)

    def exchanges(self, peer: str, label: str, text: str, *, sent: bool) -> WireEvent:
        """Record a request that the check sends as `peer` or, if `sent` is true, the response of the learner's code.

        Like a note, this resets the timeout of a wait.
        """
        message = self.wire.show_message(self.who, peer, Caption(label, text), sent=sent)
        self.wire.note_progress(str(message))
        if sent:
            self.last_reply = message
        return message

    def calling(self, name: str, wanted: Callable[..., bool] = lambda *_: True) -> Callable[[WireEvent], bool]:
        """Return a predicate for `Wiretap.stop_at` that selects calls to the function `name`.

        It matches only the calls for whose arguments `wanted` returns true.
        """
        return lambda event: isinstance(event, Called) and event.name == name and wanted(*event.arguments)

    def calls_of(self, name: str) -> list[tuple[Any, ...]]:
        """Return the arguments of each call that the learner's code has made to the function `name`.

        Only the calls since `story` was last called are included.
        """
        return [event.arguments for event in self.events if isinstance(event, Called) and event.name == name]

    def let_go(self, held: Stop) -> None:
        """Wait until the breakpoint `held` has caught a call from the learner's code, then let that call proceed."""
        self.until(lambda: held.reached, what="the call that the check is delaying")
        held.release()

    def attempt(self, function: str, *arguments: Any) -> Future:
        """Call a function in the child process, wait until it returns or raises, and return the completed future."""
        text = self.describe_call(function, arguments)
        # Record the call before making it, so that a verdict shows it before the events that it causes.
        self.exchanges("check", function, text, sent=False)
        asked = self.peer.ask(function, *arguments)
        self.until(asked.done, what=f"{one_line(text)} to return")
        self.last_reply = self.passes(_outcome(asked))
        return asked

    def begin_call(self, function: str, *arguments: Any) -> ShownCall:
        """Call a function in the child process without waiting, and return a future for its result."""
        text = self.describe_call(function, arguments)
        ask = functools.partial(self.peer.ask, function, *arguments)
        return shown_call(self.wire, self.who, text, ask)

    def ask(self, function: str, *arguments: Any) -> Any:
        """Call a function in the child process and return its result. If it raises, the learner's answer fails."""
        return self.value_of(self.attempt(function, *arguments), function)

    def value_of(self, asked: Future, function: str) -> Any:
        """Wait for the future `asked` of a remote call to `function`, and return its result.

        If the call raised an exception, the learner's answer fails.
        """
        self.until(asked.done, what=f"{function} to return")
        if asked.exception() and self.worker.failure:  # The process may have ended before this test case began.
            raise ChildEnded(self.worker, f"{function} to return")
        self.must(
            not asked.exception(),
            misconception="",
            sentence=f"your code raised an exception in {function}",
            expected="no exception",
            got=asked.exception(),
        )
        return asked.result()


def format_call(function: str, arguments: Sequence[Any]) -> str:
    return f"{function}({', '.join(map(repr, arguments))})"


def shown_call(wire: Wiretap, who: str, text: str, ask: Callable[[], Future]) -> ShownCall:
    """Call `ask`, which calls a function in the process `who`, and show that call as `text` and later its outcome.

    The returned future completes only after the outcome is in `wire.shown`, so that a verdict on it includes it.
    """
    name = text.partition("(")[0]
    outcome = ShownCall()

    def finish(asked: Future) -> None:
        result = _outcome(asked)
        outcome.reply = wire.show_message(who, "check", Caption(result.split()[0], f"{name} {result}"), sent=True)
        if error := asked.exception():
            outcome.set_exception(error)
        else:
            outcome.set_result(asked.result())

    wire.show_message(who, "check", Caption(name, text), sent=False)
    ask().add_done_callback(finish)
    return outcome


def _outcome(asked: Future) -> str:
    if asked.exception():
        return f"raises {asked.exception()}"
    result = asked.result()
    if result is None:  # This was a step of the driver. A None of the learner's arrives in a `Returned`.
        return "done"
    value = result.value if isinstance(result, Returned) else result
    is_long_list = isinstance(value, list) and len(value) > 2  # The end of its text may be cut off.
    return f"returns {f'{len(value)} items: ' if is_long_list else ''}{result!r}"


def beside(function: Callable[..., Any], *arguments: Any) -> Future:
    """Call a function in a daemon thread, and return a future for its result. The function may block forever."""
    outcome = Future[Any]()

    def run() -> None:
        try:
            outcome.set_result(function(*arguments))
        except Exception as error:
            outcome.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return outcome


def once(load: Callable[..., T]) -> Callable[..., T]:
    """Cache a function like `functools.cache`, with a lock so that concurrent callers get the same object."""
    cached = functools.cache(load)
    lock = threading.Lock()

    @functools.wraps(load)
    def one_at_a_time(*arguments: Any) -> T:
        with lock:
            return cached(*arguments)

    one_at_a_time.cache_clear = cached.cache_clear  # type: ignore[attr-defined]
    return one_at_a_time


# -------------------------------------------------------------------------------------------------- in the child


def report(tell: Any, error: Exception) -> None:
    """Report an exception in the learner's code from the child process to the check, so that a verdict can show it.

    Use this for exceptions that do not end the process.
    """
    if isinstance(error, NotImplementedError):
        tell.failed(error)
    tell.noticed(error)


def describe_value(value: object) -> str:
    """Name a value of the wrong type for a verdict, as in "the str 'Hello'"."""
    if value is None:
        return "None"
    if isinstance(value, type):
        return f"the class {value.__name__} itself"
    if type(value) in (str, bytes, int, float, bool):
        return f"the {type(value).__name__} {reprlib.repr(value)}"
    return f"a value of the type {type(value).__name__}"


def obey(tell: Any, check: Peer, *functions: Callable[..., Any]) -> None:
    """In the child process, let the check call these functions by name. Block until the check disconnects."""

    def reported(function: Callable[..., Any]) -> Callable[..., Any]:
        def call(*arguments: Any) -> Any:
            try:
                return function(*arguments)
            except Exception as error:
                # A C extension that ignores a pending exception causes a SystemError, which hides the real one.
                if isinstance(error, SystemError) and isinstance(error.__cause__, Exception):
                    error = error.__cause__.with_traceback(error.__traceback__)
                report(tell, error)
                raise error

        return call

    check.offer({function.__name__: reported(function) for function in functions})
    check.over.wait()
