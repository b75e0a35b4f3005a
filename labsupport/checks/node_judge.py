"""Represent a learner's nodes in the check's simulation, while their code runs in a child process.

The *judge* is the check's process. In its simulation, a `RemoteNode` forwards each event to the child (`child.nodes`),
and then performs the actions that the learner's node took there. The simulation, its faults and its properties thus
stay out of the learner's reach: the child can only send back a node's legal actions. `child.node_protocol` defines the
events and the actions.
"""

from __future__ import annotations

import abc
import contextlib
import copy
import functools
import pickle
import re
import socket
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, TypeVar

from labsupport.checks.answer import Answer
from labsupport.checks.run import Decided
from labsupport.errors import LabBug, LearnerError
from labsupport.node.codec import body
from labsupport.node.contract import Node
from labsupport.node.letters import letter
from labsupport.node.messages import Error, Message, RequestFailed
from labsupport.node.runner import Context
from labsupport.node.verdict import Outcome
from labsupport.observe.child import ChildEnded, Failure
from labsupport.observe.child import node_protocol as protocol
from labsupport.observe.child import nodes as child_nodes
from labsupport.observe.child.failures import Gone, Interrupted
from labsupport.observe.child.process import MAX_REPORT_BYTES, POLL_INTERVAL_S
from labsupport.sim.bad_luck import BadLuck
from labsupport.sim.core import Core, Violated

# The child process must load the learner's classes within this time. Imports are slow on a busy machine.
LOAD_TIMEOUT_S = 60.0
HANDLER_S = 20.0  # A node's handler that runs longer than this is considered stuck. It normally takes microseconds.
_is_wire_type = functools.lru_cache(maxsize=100)(re.compile(r"[a-z0-9_]{1,200}").fullmatch)
RECEIVE_BYTES = 65_536  # A much larger buffer would be mapped and unmapped for each response.

T = TypeVar("T")
Perform = Callable[[protocol.Action], None]


class Raised(Exception):
    """One of the learner's handlers raised an exception in the child process. `failure` describes it."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(failure.message)
        self.failure = failure


class BaseSession(contextlib.AbstractContextManager["BaseSession"]):
    """The judge's connection to a host of the learner's node classes. Use it as a context manager.

    Args:
        handlers: The message types that each of the learner's classes handles, by the name of the class.

    Attributes:
        kinds: Maps the name of each of the learner's classes to its proxy class.
        raised: The exceptions of the learner's handlers.
    """

    _world: Core | None = None
    _received_bytes = 0  # This counter is reset at the start of each simulation.

    def __init__(self, handlers: Mapping[str, Sequence[str]]) -> None:
        self.kinds: dict[str, type[Node]] = {name: self._proxy_class(name, types) for name, types in handlers.items()}
        self.raised: list[Failure] = []

    @abc.abstractmethod
    def ask(self, waiting_for: str, request: protocol.Request) -> list[protocol.Action]:
        """Send one request to the host, and return the actions with which it responds."""

    def deliver(self, waiting_for: str, event: protocol.Event, perform: Perform) -> None:
        """Deliver an event to a node, and call `perform` with each action that the node takes."""
        actions = self.ask(waiting_for, event)
        while actions:
            last = actions.pop()
            for action in actions:
                perform(action)
            if type(last) is not protocol.Save:
                perform(last)
                return
            # The handler is waiting in `ctx.save`, where the simulator may crash its node.
            try:
                perform(last)
            except BaseException:
                self.ask("a node to stop", protocol.SaveFinished(succeeded=False))
                raise
            actions = self.ask(waiting_for, protocol.SaveFinished(succeeded=True))

    def enter(self, world: Core, name: str, seed_offset: int = 0) -> BaseSession:
        """Announce the simulation `world` to the child process, unless it is already the current one. Return `self`.

        One `Session` hosts all nodes, so the result does not depend on `name`.
        """
        if world is not self._world:
            self._world = world
            self._received_bytes = 0
            hosts = world.hosts.values()
            request = protocol.OpenSimulation(
                seed=world.seed + seed_offset,
                names=list(world.hosts),
                peers=[host.name for host in hosts if not host.client],
                class_names={host.name: host.kind.class_name for host in hosts if issubclass(host.kind, RemoteNode)},
                is_colliding=issubclass(world._Random, BadLuck),
            )
            self.ask("the simulation to start", request)
        return self

    def _proxy_class(self, name: str, types: Sequence[str]) -> type[Node]:
        """Return a subclass of `RemoteNode` that has handlers for the same message types as the learner's class."""
        handlers = {wire_type: RemoteNode.forward_message for wire_type in types if wire_type not in ("start", "timer")}
        methods = {f"on_{wire_type}": handler for wire_type, handler in handlers.items()}
        members = {**methods, "session": self, "class_name": name, "__handlers__": lambda: handlers}
        return type(name, (RemoteNode,), members)

    def _count_bytes(self, count: int) -> None:
        """Add to the amount of data that the nodes have produced in this simulation, and fail if it is too much."""
        self._received_bytes += count
        if self._received_bytes > MAX_REPORT_BYTES:
            sentence = f"your nodes sent, saved and noted more than {MAX_REPORT_BYTES // 10**6} MB in a single run"
            raise Gone(Decided(Outcome.FAIL, sentence))


class Session(BaseSession):
    """A session whose host is a child process."""

    def __init__(self, answer: Answer, driver: Callable[..., None] = child_nodes.serve_nodes) -> None:
        self._socket, theirs = socket.socketpair()
        with theirs:
            fd = theirs.fileno()
            self._child = answer.start(driver, fds=[fd], fd=fd, names=answer.takes)
        self._socket.settimeout(POLL_INTERVAL_S)
        self._interrupted = answer.interrupted
        try:
            ready = self._exchange(None, _decode_ready, "your class to be loaded", LOAD_TIMEOUT_S)
        except Gone:
            self._socket.close()
            raise
        super().__init__(ready.handlers)
        self.raised = answer.raised

    def __exit__(self, *_: object) -> None:
        self._socket.close()
        self._child.close()
        self._child.told.clear()  # Free the memory, because one check may open hundreds of sessions.

    def ask(self, waiting_for: str, request: protocol.Request) -> list[protocol.Action]:
        """Send one request to the child process, and return the actions with which it responds.

        If no response arrives, the verdict says that the check was waiting for `waiting_for`.

        Raises:
            Gone: The child cannot continue. The reason is `ChildEnded`, `Stuck`, `TimeoutError`, `Interrupted`,
                `Decided` or `LabBug`.
        """
        return self._exchange(protocol.encode(request), _decode_actions, waiting_for, HANDLER_S)

    def _exchange(self, request: object, decode: Callable[[str], T], waiting_for: str, timeout_s: float) -> T:
        """Send `request` to the child process, unless it is None, and return the child's one-line response.

        `decode` validates the line and converts it to records. No data follows the line, because the child only
        responds to requests.
        """
        data = pickle.dumps(request)
        self._unsent = b"" if request is None else len(data).to_bytes(protocol.SIZE_BYTES, "big") + data
        self._line = bytearray()
        try:
            # Nearly every response arrives at the first attempt, which needs no supervision of the child.
            if self._interrupted.is_set() or not self._poll(waiting_for):
                self._child.until(functools.partial(self._poll, waiting_for), timeout_s=timeout_s, what=waiting_for)
            return decode(self._line.decode().removesuffix("\n"))
        except (ChildEnded, TimeoutError, Interrupted) as reason:
            raise Gone(reason) from None
        except (ValueError, RecursionError) as error:
            raise Gone(_protocol_error(str(error))) from None

    def _poll(self, waiting_for: str) -> bool | None:
        """Continue the current exchange. Return True when the response is complete, and None until then."""
        try:
            while self._unsent:
                self._unsent = self._unsent[self._socket.send(self._unsent) :]
            data = self._socket.recv(RECEIVE_BYTES)
        except TimeoutError:
            return None
        except OSError:
            data = b""
        if not data:
            self._child.wait(5)
            raise ChildEnded(self._child, waiting_for)
        self._count_bytes(len(data))
        self._line += data
        return b"\n" in data or None


class Apart(contextlib.ExitStack):
    """An alternative to `Session` that runs each node in its own child process.

    After its first restart, a node moves to a second process.

    This exposes nodes that share state outside of messages, for example through a Python module or a file.

    Attributes:
        keeps_processes: Whether a node uses the same processes in each simulation, which still separates the nodes.
    """

    keeps_processes = True

    def __init__(self, answer: Answer, kinds: Mapping[str, type[Node]]) -> None:
        super().__init__()
        self._answer = answer
        self._world: Core | None = None
        self._sessions: dict[tuple[str, bool], BaseSession] = {}
        self._started: set[str] = set()
        self.kinds: dict[str, type[Node]] = {name: type(name, (one,), {"session": self}) for name, one in kinds.items()}

    def enter(self, world: Core, name: str) -> BaseSession:
        """Return the `Session` whose child process will run the node `name`. Call this whenever the node (re)starts."""
        if world is not self._world:
            self._world = world
            self._started = set()
            if not self.keeps_processes:
                self.close()
                self._sessions = {}
        is_restart = name in self._started
        self._started.add(name)
        if (name, is_restart) not in self._sessions:
            isolated = copy.copy(self._answer)
            isolated.launch = self.enter_context(self._answer.apart())
            self._sessions[name, is_restart] = self.enter_context(Session(isolated))
        # Offset the seed in a node's second process, so that the restarted node does not repeat its random numbers.
        return self._sessions[name, is_restart].enter(world, name, seed_offset=int(is_restart))


class RemoteNode(Node):
    """A proxy that represents a learner's node in the check's simulation. The node's code runs in a child process."""

    session: BaseSession
    class_name: str

    def on_start(self, ctx):
        self.session = self.session.enter(ctx._world, ctx.me)
        self._forward(ctx, protocol.NodeStarted(ctx.me, ctx.now(), ctx._host.disk), handler="on_start")

    def forward_message(self, message, sender, ctx):
        """Forward a message to the learner's node in the child process.

        This method is the handler for every message type that the learner's class handles.
        """
        # The values need no copy, because they are serialized at once.
        encoded = {"type": message.wire_type, "msg_id": message._msg_id}
        encoded.update(zip(message.wire_names, message._pack()))  # noqa: B905
        event = protocol.MessageReceived(ctx.me, ctx.now(), sender, encoded)
        self._forward(ctx, event, handler=f"on_{message.wire_type}")

    def on_timer(self, name, ctx):
        self._forward(ctx, protocol.TimerFired(ctx.me, ctx.now(), name), handler="on_timer")

    async def _await(self, ctx: Context, token: int, awaited: Awaitable) -> None:
        """Wait for an RPC or a sleep that the learner's node has started, and send the outcome to the child process."""
        try:
            response = await awaited
        except RequestFailed as refused:
            response = Error(refused.code, refused.text)
        except TimeoutError:
            response = None
        event: protocol.Event
        if response is None:
            event = protocol.WaitExpired(ctx.me, ctx.now(), token)
        else:
            encoded = body(response, getattr(response, "_msg_id", None))
            event = protocol.ResponseReceived(ctx.me, ctx.now(), token, encoded)
        self._forward(ctx, event, handler="an `async def` handler")

    def _forward(self, ctx: Context, event: protocol.Event, *, handler: str) -> None:
        """Send an event to the learner's node, and perform the actions with which it responds.

        If the node does not respond, the verdict names `handler`.
        """
        waiting_for = f"{handler} of {ctx.me} to return"
        self.session.deliver(waiting_for, event, functools.partial(self._perform, ctx))

    def _perform(self, ctx: Context, action: protocol.Action) -> None:
        """Repeat an action of the learner's node in the judge's simulation."""
        try:
            match action:
                case protocol.Send():
                    ctx._world._send(ctx._host, action.dest, _letter(action), None, action.in_reply_to)
                case protocol.SetTimer():
                    ctx.set_timer(protocol.restore_tuple(action.name), action.seconds)
                case protocol.CancelTimer():
                    ctx.cancel_timer(protocol.restore_tuple(action.name))
                case protocol.Save():
                    ctx.save(**action.values)
                case protocol.Note():
                    ctx.note(protocol.restore_tuple(action.what), **action.facts)
                case protocol.Rpc():
                    response = ctx.rpc(action.dest, _letter(action), action.timeout_s)
                    self._begin(self._await(ctx, action.token, response))
                case protocol.Sleep():
                    self._begin(self._await(ctx, action.token, ctx.sleep(action.seconds)))
                case protocol.HandlerFailed():
                    self.session.raised.append(Failure.of(action.kind, action.message, action.frames))
                    raise _violation(action)
        except (KeyError, TypeError, IndexError, ValueError, AttributeError) as error:
            # The fields have the right types, but a value is unusable, such as a timer name that is not hashable.
            raise Gone(_protocol_error(f"{str(action)[:100]}, {error!r}")) from error

    @staticmethod
    def _begin(coroutine: Any) -> None:
        # Start the coroutine immediately. `ctx.spawn` would start it only after the handler's remaining actions, and
        # messages would then be sent out of order.
        wait = coroutine.send(None)
        wait.coro = coroutine


def _decode_ready(line: str) -> protocol.Ready:
    return protocol.decode_ready(protocol.parse(line))


def _decode_actions(line: str) -> list[protocol.Action]:
    return protocol.decode_actions(protocol.parse(line))


def _violation(failed: protocol.HandlerFailed) -> Violated:
    """Return the exception that ends the simulation because one of the learner's handlers has failed."""
    failure = Failure.of(failed.kind, failed.message, failed.frames)
    if failed.cause or failed.do:
        return Violated(failed.violation, failed.what, LearnerError(failed.what, cause=failed.cause, do=failed.do))
    place = "".join(f" in {frame.function}, line {frame.line}: {frame.source}" for frame in failure.frames[-1:])
    return Violated(failed.violation, f"{failed.what}{place}", Raised(failure))


def _letter(action: protocol.Send | protocol.Rpc) -> Message:
    """Return the message that an action sends."""
    if not _is_wire_type(action.wire_type):
        raise _protocol_error(f"a message of type {action.wire_type!r}")
    return letter(action.wire_type, action.fields)


def _protocol_error(what: str) -> LabBug:
    """Return the exception to raise when the child process has sent invalid data.

    This happens only if code in the child writes directly to the socket.
    """
    return LabBug(f"The process that runs your nodes sent data that no node can produce: {what}.")
