"""Run the handlers of a learner's nodes in a child process, and report their actions to the check's process.

The check's process, called the *judge* (see `node_judge`), sends one event at a time. The child runs the handler and
responds with the node's actions, which the simulator's own code validates. `node_protocol` defines these messages.

Each start of a node reloads the learner's code, so nodes share no state except in Python's own modules.
`node_judge.Apart` separates that state too.
"""

from __future__ import annotations

import contextlib
import functools
import os
import pickle
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from labsupport.errors import LabError, LearnerError
from labsupport.node import contract
from labsupport.node.codec import from_body
from labsupport.node.contract import Node
from labsupport.node.messages import Message
from labsupport.node.runner import Host, Wait
from labsupport.observe.child import node_protocol as protocol
from labsupport.observe.child.reporting import Tell, learner_frames
from labsupport.observe.child.reports import Failed
from labsupport.sim import watchdog
from labsupport.sim.bad_luck import BadLuck
from labsupport.sim.core import Core, CrashNow
from labsupport.sim.failures import exception_violation
from labsupport.sim.provided import outside
from labsupport.sim.watchdog import Endless

MAX_ACTIONS = 10_000  # A handler call that performs more actions than this is assumed to be in an endless loop.

# A function of this type sends actions to the judge. It returns the judge's next request, or None if the judge has
# closed the connection.
Exchange = Callable[[list[protocol.Action]], protocol.Request | None]


class HostedNodes(Core):
    """A host for the learner's nodes in the child process. It records their actions instead of executing them.

    One instance serves one simulation.

    The check's process (the judge) executes the actions.

    Args:
        kinds: Maps each node's name to the learner's class.
        names: The names of all nodes in the judge's simulation, including clients.
        peers: The names of the nodes that are not clients.
        seed: The seed of the judge's simulation.
        exchange: Sends a list of actions to the judge and returns the judge's next message.
    """

    def __init__(
        self, kinds: Mapping[str, type[Node]], names: list[str], peers: list[str], seed: int, exchange: Exchange
    ) -> None:
        super().__init__(kinds, 0, {}, seed, ())
        self.names = frozenset(names)
        self._exchange = exchange
        self.actions: list[protocol.Action] = []
        self._log = lambda record: None  # Logging is disabled, because the check's process records the trace.
        for host in self.hosts.values():
            host.peers = tuple(name for name in peers if name != host.name)

    def record_action(self, action: protocol.Action) -> None:
        """Append an action, such as sending a message, to the list that will be sent to the check's process."""
        self.actions.append(action)
        if len(self.actions) > MAX_ACTIONS:
            raise LearnerError(
                f"A single handler call performed more than {MAX_ACTIONS:,} actions.",
                cause="an endless loop that sends messages or sets timers",
                do="send only what is new, then return from the handler and use a timer for retries",
            )

    @watchdog.driver
    def handle(self, event: protocol.Event) -> list[protocol.Action]:
        """Deliver an event to its node, and return the node's actions."""
        host = self._acting = self.hosts[event.node]
        host.offset = event.now_s  # The node's clock does not advance while a handler runs.
        try:
            self._dispatch(host, event)
        except CrashNow:
            self._silence(host)
            host.forget()
        except (Exception, Endless) as error:
            self._spawned.clear()
            self.actions.append(_handler_failed(self, error))
        actions = self.actions
        self.actions = []
        return actions

    # -------------------------------------------------------------------------------------------- events

    def _dispatch(self, host: Host, event: protocol.Event) -> None:
        """Call the handler for `event`, or resume the handler that is waiting for it."""
        match event:
            case protocol.MessageReceived():
                self._hear(host, from_body(event.body, event.sender), event.sender)
            case protocol.TimerFired():
                name = protocol.restore_tuple(event.name)
                host.timers.pop(name, None)
                self._fire(host, name)
            case protocol.ResponseReceived():
                wait = host.waits.pop(event.token)
                self._answer(wait, from_body(event.body, wait.wait_peer))
            case protocol.WaitExpired():
                self._expire(host, host.waits.pop(event.token))
            case protocol.NodeStarted():
                self._silence(host)
                host.disk = event.disk
                self._start(host)

    # -------------------------------------------------------------------------------------------- actions

    def _answered_again(self, host: Host, message: Message) -> None:
        """Do nothing when a node replies twice to one request. The exercise's check decides if that is a mistake."""

    def _link(self, host: Host, dest: str) -> str:
        if not isinstance(dest, str) or dest not in self.names:
            raise contract.unknown_node(host.name, dest, sorted(self.names))
        host.links[dest] = dest
        return dest

    def _transmit(self, link: str, envelope: tuple) -> None:
        _, _, dest, kind, parts, msg_id, in_reply_to = envelope
        fields = dict(zip(kind.wire_names, parts, strict=True))
        if msg_id is None:
            self.record_action(protocol.Send(dest, kind.wire_type, fields, in_reply_to))
        else:
            # This message is an RPC request. Save it, so that `_after` can record the request together with its
            # timeout.
            self._request = (dest, kind.wire_type, fields)

    def _after(self, host: Host, seconds: float, wait: Wait, call: str) -> None:
        if call == "rpc":
            dest, wire_type, fields = self._request
            self.record_action(protocol.Rpc(wait.wait_id, dest, wire_type, fields, timeout_s=seconds))
        else:
            self.record_action(protocol.Sleep(wait.wait_id, seconds))

    def _arm(self, host: Host, name: str, seconds: float) -> None:
        host.timers[name] = 0
        self.record_action(protocol.SetTimer(name, seconds))

    def _cancel(self, host: Host, name: str) -> None:
        label = host.label_of(name)
        if label in host.timers:
            self.record_action(protocol.CancelTimer(label))
        super()._cancel(host, name)

    def _save(self, host: Host, values: dict[str, Any]) -> None:
        super()._save(host, values)
        actions = self.actions
        self.actions = []
        outcome = self._exchange([*actions, protocol.Save(values)])
        if not (isinstance(outcome, protocol.SaveFinished) and outcome.succeeded):
            raise CrashNow

    def _note(self, host: Host, what: str, facts: dict[str, Any]) -> dict[str, Any]:
        facts = super()._note(host, what, facts)
        self.record_action(protocol.Note(host.label_of(what), facts))
        return facts


class CollidingHostedNodes(HostedNodes):
    """A variant of `HostedNodes` whose random number generators deliberately return colliding values."""

    _Random = BadLuck


def _handler_failed(world: Core, error: Exception | Endless) -> protocol.HandlerFailed:
    """Describe an exception from a node's handler for the judge."""
    violated = exception_violation(world, error)
    reported = violated.error
    explained = reported if isinstance(reported, LabError) else LabError(repr(error))
    # The learner's code can raise a `LabError` whose parts are not strings, which the judge would not accept.
    return protocol.HandlerFailed(
        violation=violated.name,
        what=str(explained.what),
        cause=str(explained.cause or ""),
        do=str(explained.do or ""),
        kind=type(reported).__name__,
        message=str(error),
        frames=learner_frames(error),
    )


# ------------------------------------------------------------------------------------------------ the driver


# The learner's nodes may not perform these operations, because they could use them to share data without sending
# messages. The names are those of Python's `sys.audit` events.
_FORBIDDEN_EVENTS = {"os.fork", "os.forkpty", "os.link", "os.mkdir", "os.posix_spawn", "os.rename", "os.symlink"}
_FORBIDDEN_EVENTS |= {"os.system", "socket.bind", "socket.connect", "sqlite3.connect", "subprocess.Popen"}
_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT
_IMPORT_MACHINERY = "<frozen importlib._bootstrap>"


_is_forbidding = False


@contextlib.contextmanager
def side_effects_forbidden() -> Iterator[None]:
    """Within the `with` block, reject file writes, sockets and new processes, except during an import."""
    global _is_forbidding
    _install_audit_hook()
    outer = _is_forbidding, sys.dont_write_bytecode
    _is_forbidding = sys.dont_write_bytecode = True
    try:
        yield
    finally:
        _is_forbidding, sys.dont_write_bytecode = outer


@functools.cache
def _install_audit_hook() -> None:
    """Install the hook once, because Python offers no way to remove it."""
    sys.addaudithook(_forbid_side_effects)


def _forbid_side_effects(event: str, details: tuple) -> None:
    if not _is_forbidding:
        return
    if event not in _FORBIDDEN_EVENTS and not (event == "open" and (details[2] or 0) & _WRITE_FLAGS):
        return
    callers = (frame.f_code.co_filename for frame, _ in traceback.walk_stack(sys._getframe()))
    if _IMPORT_MACHINERY not in callers:
        raise outside(event)


class NodeServer:
    """Responds to the judge's requests, for one simulation after another.

    Args:
        classes: The learner's node classes, by name.
        tell: Reports a part of the answer that is not implemented yet.
        exchange: See `HostedNodes`.

    Attributes:
        handlers: The message types that each class handles.
    """

    def __init__(self, classes: Mapping[str, type[Node]], tell: Tell, exchange: Exchange) -> None:
        self.handlers = {name: sorted(contract.handlers_of(kind)) for name, kind in classes.items()}
        self._classes = classes
        self._tell = tell
        self._exchange = exchange
        self._world: Any = None
        self._reported_unimplemented = False

    def respond(self, request: protocol.Request) -> list[protocol.Action]:
        """Start a new simulation or deliver an event, and return the resulting actions."""
        if isinstance(request, protocol.OpenSimulation):
            self._open(request)
            return []
        actions = self._world.handle(request)
        if actions and isinstance(actions[-1], protocol.HandlerFailed):
            self._report_if_unimplemented(actions[-1])
        return actions

    def _open(self, request: protocol.OpenSimulation) -> None:
        if self._world is not None:
            self._world.discard()
        world_class = CollidingHostedNodes if request.is_colliding else HostedNodes
        classes = {node: self._classes[class_name] for node, class_name in request.class_names.items()}
        self._world = world_class(classes, request.names, request.peers, request.seed, self._exchange)

    def _report_if_unimplemented(self, failed: protocol.HandlerFailed) -> None:
        """Report the first NotImplementedError to the check, whose verdict is then *not started*."""
        if failed.kind == "NotImplementedError" and not self._reported_unimplemented:
            self._reported_unimplemented = True
            self._tell.send(Failed(failed.kind, failed.message, failed.frames))


def serve_nodes(given: Any, tell: Tell, fd: int, names: list[str]) -> None:
    """In the child process, read simulation events from the socket `fd`, and respond with the nodes' actions.

    This is the child's driver function.
    """
    classes = {name: getattr(given, name) for name in names}
    send_and_receive = connect(fd)
    as_json = protocol.json_writer()

    def respond(response: object) -> protocol.Request | None:
        request = send_and_receive(as_json(response))
        return request and protocol.decode_request(request)

    def exchange(actions: list[protocol.Action]) -> protocol.Request | None:
        return respond(protocol.encode_actions(actions))

    server = NodeServer(classes, tell, exchange)
    with side_effects_forbidden(), watchdog.watching(classes.values()):
        request = respond(protocol.encode(protocol.Ready(server.handlers)))
        while request is not None:
            request = exchange(server.respond(request))


def connect(fd: int) -> Callable[[str], Any]:
    """Return a function that sends a line to the judge, and returns its next message or None if it has disconnected."""
    incoming = os.fdopen(fd, "rb")

    def send_and_receive(line: str) -> Any:
        unsent = f"{line}\n".encode()
        while unsent:
            unsent = unsent[os.write(fd, unsent) :]
        size = int.from_bytes(incoming.read(protocol.SIZE_BYTES), "big")
        return pickle.loads(incoming.read(size)) if size else None

    return send_and_receive
