"""Run a learner's telethon as several processes, and play the bank, the screen and a subscriber for them."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import inspect
import math
import socket
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Literal, NamedTuple, NoReturn, TypeVar

import grpc
import redis

from labsupport.checks.answer import Answer
from labsupport.checks.rabbitmq import Queues
from labsupport.checks.rpc import Called
from labsupport.checks.run import Decided, Run
from labsupport.checks.stage import PATIENCE_S, SERVERS_S, SLOW_SERVER_S, Stage
from labsupport.lessons.l21_telethon import outside
from labsupport.lessons.l21_telethon.outside import brief, idl
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.wiretap import Caption, Stop, WireEvent
from labsupport.services import Nats, Redis
from labsupport.services.network import ports

T = TypeVar("T")
BankFault = Literal["", "down", "loses the response", "hangs"]

LEASE_S = 1.0
SOON_S = 6 * LEASE_S  # The statement allows five leases, and the sixth is a margin.
STEADY_S = 2 * LEASE_S  # Every reporter that acts as the leader calls `Show` within this time.
MIN_USABLE_SHARE = 0.75  # A process that has had less of the real time has waited too long for a processor.
MAX_WAITS_FOR_SERVERS = 3
MAX_REPORTER_EXITS = 3  # A test case restarts this many reporters. More exits are a mistake in the code.
NEXT_STEP_S = 0.4  # A process that is not waiting for anything takes its next step within this time.
POLL_INTERVAL_S = 0.02
NO_DEADLINE_S = 10**8  # gRPC reports more time than this for a call without a deadline.


class ShowCall(NamedTuple):
    """A call of `Show` that has reached the screen."""

    who: str
    cents: int
    token: int
    is_accepted: bool
    event: WireEvent


class Announcement(NamedTuple):
    """A message on the subject for paid pledges, with the IDs of the pledges that had been charged on its arrival."""

    payload: bytes
    charged: frozenset[str]


def run_role(given: Any, tell: Any, role: str, env: dict[str, str]) -> None:
    """Run the learner's program in the child process."""
    tell("running")
    result = given.run_telethon(role, env)
    if inspect.iscoroutine(result):
        asyncio.run(result)


class Processes(Stage):
    """The base of the telethon's checks. A process is named after its role, as in "worker-1".

    Attributes:
        bank_fault: Returns what the bank does wrong with a `ChargeRequest` at this moment.
        bank_calls: The caller and the request of each call that has reached the bank.
        charged_without_deadline: The IDs of the pledges for which such a call had no deadline.
    """

    def __init__(self, answer: Answer, run: Run) -> None:
        super().__init__(answer, run)
        self.processes: dict[str, Child] = {}

    def begin(self) -> None:
        self.redis = self.keep_open(self.run.lend(Redis))
        self.nats = self.keep_open(self.run.lend(Nats))
        self.queues = self.keep_open(Queues.of(self.run))
        self.settings: dict[str, dict[str, str]] = {}
        self.paused: set[str] = set()
        self.bank = outside.Bank()
        self.bank_fault: Callable[[Any], BankFault] = lambda request: ""
        self.bank_calls: list[tuple[str, Any]] = []
        self.charged_without_deadline: set[str] = set()
        self.screen = outside.Screen()
        self.show_calls: list[ShowCall] = []
        self.announcements: list[Announcement] = []
        self._reporter_exits = collections.Counter[str]()
        self._screen_lock = threading.Lock()
        self.subscribe()

    def __exit__(self, *error: Any) -> None:
        for child in self.processes.values():
            child.kill()  # Otherwise it would report that the servers have stopped.
        super().__exit__(*error)

    def round_trip(self) -> None:
        self.queues.round_trip()
        self._ping_redis()

    def _ping_redis(self) -> None:
        client = redis.Redis.from_url(self.redis.url, socket_timeout=SERVERS_S)
        with client, contextlib.suppress(redis.ResponseError):  # Redis responds with BUSY to an endless script.
            client.ping()

    # ---------------------------------------------------------------- the parties that the check plays

    def subscribe(self) -> None:
        def receive(payload: bytes) -> None:
            charged = frozenset(charge.pledge.id for charge in self.bank.charges)
            self.announcements.append(Announcement(payload, charged))

        self.keep_open(outside.Subscriber(self.nats.url, receive))

    def _charge(self, who: str, request: Any, context: grpc.ServicerContext) -> Any:
        pledge = request.pledge
        self._admit(who, "bank", "Charge", request, context)
        self.bank_calls.append((who, request))
        time_left_s = context.time_remaining()
        if time_left_s is None or time_left_s > NO_DEADLINE_S:
            self.charged_without_deadline.add(pledge.id)
        fault = self.bank_fault(request)
        while fault == "hangs" and context.is_active() and self.bank_fault(request):
            time.sleep(POLL_INTERVAL_S)
        if fault in ("down", "hangs"):
            self._refuse(who, "bank", pledge.id, context, grpc.StatusCode.UNAVAILABLE, "the bank is down")
        earlier_charges = len(self.bank.charges_for(pledge.id))
        is_approved = self.bank.charge(request)
        if len(self.bank.charges_for(pledge.id)) > earlier_charges:
            self.wire.show(f"check: the bank takes {pledge.cents} cents for {pledge.id}")
        if fault:
            self._refuse(who, "bank", pledge.id, context, grpc.StatusCode.UNAVAILABLE, "the connection broke")
        self._respond(who, "bank", pledge.id, f"OK approved: {str(is_approved).lower()}")
        return idl().ChargeResult(approved=is_approved)

    def _show(self, who: str, request: Any, context: grpc.ServicerContext) -> Any:
        event = self._admit(who, "screen", "Show", request, context)
        with self._screen_lock:  # `show_calls` must have the order in which the screen has judged the calls.
            is_accepted = self.screen.show(request)
            self.show_calls.append(ShowCall(who, request.cents, request.token, is_accepted, event))
        if not is_accepted:
            reason = f"the screen has accepted the token {self.screen.token}"
            self._refuse(who, "screen", "Show", context, grpc.StatusCode.FAILED_PRECONDITION, reason)
        self._respond(who, "screen", "Show", "OK")
        return idl().Shown()

    def _admit(self, who: str, peer: str, method: str, request: Any, context: grpc.ServicerContext) -> WireEvent:
        """Record a call like a message in the wiretap, and wait here if the check holds it back."""
        text = f"{method}({brief(request)})"
        event = Called(who, "command", True, method, (text,), peer=peer, caption=Caption(method, text))
        self.wire.admit(event)
        if event in self.wire.dropped:
            event.passage.end(is_lost=True)
            context.abort(grpc.StatusCode.CANCELLED, "the call was lost")
        return event

    def _respond(self, who: str, peer: str, about: str, text: str) -> None:
        caption = Caption(text.split()[0], text)
        self.wire.shown.append(WireEvent(who, "other", False, "", (about,), peer=peer, caption=caption))

    def _refuse(
        self, who: str, peer: str, about: str, context: grpc.ServicerContext, code: grpc.StatusCode, reason: str
    ) -> None:
        if context.is_active():  # A caller whose deadline has passed receives no response.
            self._respond(who, peer, about, f"{code.name} {reason}")
        context.abort(code, reason)

    # ---------------------------------------------------------------- the learner's processes

    def route(self, url: str, who: str) -> str:
        """Return the URL at which the process `who` reaches a server."""
        return self.wire.relay(url, who)

    def _settings_for(self, who: str) -> dict[str, str]:
        # Each process has its own port for the bank and the screen, so that every call has a known sender.
        server, address = outside.serve(functools.partial(self._charge, who), functools.partial(self._show, who))
        self._open.callback(server.stop, None)
        api_ports = ports.draw(1)
        self._open.callback(ports.give_back, api_ports)
        return {
            "API_ADDRESS": f"127.0.0.1:{api_ports[0]}",
            "BANK_ADDRESS": address,
            "SCREEN_ADDRESS": address,
            "LAB_REDIS_URL": self.route(self.redis.url, who),
            "LAB_RABBITMQ_URL": self.route(self.queues.url, who),
            "LAB_NATS_URL": self.route(self.nats.url, who),
            "LEASE_S": str(LEASE_S),
        }

    def start(self, *names: str) -> None:
        """Start those of these processes that are not running, and wait until they do. An API must also listen."""
        missing = [who for who in names if who not in self.processes]
        for who in missing:
            self._launch(who)
        for who in missing:
            is_ready = self.waits(functools.partial(self._is_ready, who), PATIENCE_S)
            if self.processes[who].heard("running"):
                sentence = f"{who} did not listen on {self.settings[who]['API_ADDRESS']}, which is its API_ADDRESS"
            else:
                sentence = f"{who} did not get as far as calling run_telethon"
            self.must(is_ready, misconception="", sentence=sentence, at=self.processes[who])

    def _launch(self, who: str) -> None:
        if who not in self.settings:
            self.settings[who] = self._settings_for(who)
        role = who.partition("-")[0]
        self.processes[who] = self.launch(who, run_role, path=[idl().directory], role=role, env=self.settings[who])

    def _is_ready(self, who: str) -> bool:
        if not who.startswith("api"):
            return bool(self.processes[who].heard("running"))
        host, _, port = self.settings[who]["API_ADDRESS"].partition(":")
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    def crash(self, who: str, why: str, held: Stop | None = None) -> None:
        """Kill a process, and drop the message of it that `held` is holding back."""
        if held and held.event.peer != "bank":  # A caller needs the bank's response, and could only retry.
            # A process that does not wait for this message goes on, and may report success or drop its record.
            self.processes[who].may_crash = True
            self.waits(lambda: self.processes[who].has_ended, NEXT_STEP_S)
        self.kill(self.processes.pop(who), held, why)

    def pause(self, who: str, why: str) -> None:
        self.processes[who].may_crash = True  # Its timeouts expire meanwhile.
        self.processes[who].pause(why)
        self.paused.add(who)

    def resume(self, who: str) -> None:
        self.paused.remove(who)
        self.processes[who].resume()

    # ---------------------------------------------------------------- waiting

    def waits(self, condition: Callable[[], T], limit_s: float = SOON_S) -> T:
        """Poll `condition` until it is truthy or every running process has had `limit_s`, and return its last value.

        `Stage.happens` cannot do this, because it watches one process, and a design that polls never falls silent.
        """
        for _ in range(MAX_WAITS_FOR_SERVERS):
            value = self._poll(condition, limit_s)
            # The longer waits decide verdicts, and a slow server must not be the reason.
            if value or limit_s < STEADY_S or self._round_trip_s() < SLOW_SERVER_S:
                return value
        self.run.unknown("the servers responded slowly; the machine may be too busy, so run the check again")

    def _poll(self, condition: Callable[[], T], limit_s: float) -> T:
        had_s: dict[str, float] = collections.defaultdict(float)  # A process that is restarted keeps its time.
        readings_s = {child: child.usable_s for child in self.processes.values()}
        for _ in self.run.polls(POLL_INTERVAL_S):
            if value := condition():
                return value
            for who, child in self.processes.items():
                now_s = child.usable_s
                had_s[who] += now_s - readings_s.get(child, 0.0)
                readings_s[child] = now_s
            self._end_if_undecoded()
            self._supervise()
            if all(had_s[who] >= limit_s for who in self.processes.keys() - self.paused):
                break
        return condition()

    @contextlib.contextmanager
    def in_real_time(self) -> Iterator[None]:
        """Turn a failure in a `with` block into *unknown* on a busy machine, where leases expire unused."""
        began_at = time.monotonic()
        began_s = {child: child.usable_s for child in self.processes.values()}
        with self.excusing_stalls(LEASE_S / 2, self._ping_redis):
            try:
                yield
            except Decided:
                had_s = [child.usable_s - before_s for child, before_s in began_s.items() if child.running]
                if min(had_s, default=math.inf) < MIN_USABLE_SHARE * (time.monotonic() - began_at):
                    self.run.unknown("the machine was too busy for leases of one second, so run the check again")
                raise

    def idle(self, duration_s: float) -> None:
        """Let every running process have this much time."""
        self._poll(lambda: False, duration_s)

    def _supervise(self) -> None:
        """Restart each process that a fault has ended, and fail the answer if another one has ended."""
        for who, child in list(self.processes.items()):
            self._reject_if_flooding(child)
            if not child.has_ended:
                continue
            if not self._may_restart(who, child):
                self._reject_exit(who, child)
            child.kill()
            self._launch(who)

    def _may_restart(self, who: str, child: Child) -> bool:
        # A leader may exit when it loses its lease, which can happen without a pause as soon as it has a rival.
        if who.startswith("reporter") and "reporter-2" in self.settings and not child.may_crash:
            case, _ = self.run.scene.cases[-1]
            self._reporter_exits[case] += 1
            return self._reporter_exits[case] <= MAX_REPORTER_EXITS
        return child.may_crash

    def _reject_exit(self, who: str, child: Child) -> NoReturn:
        child.wait(1)
        has_stalled = child.longest_stall_s(since=time.monotonic() - STEADY_S) > LEASE_S / 2
        may_have_missed_deadline = child.failure is not None and "RpcError" in child.failure.kind
        may_have_lost_lease = any(call.who == who for call in self.show_calls)
        if has_stalled and (may_have_missed_deadline or may_have_lost_lease):
            self.run.unknown(f"{who} exited after the busy machine had stalled it, so run the check again")
        self.must(
            child.failure or child.exit_status,
            misconception="",
            sentence=f"run_telethon ended in {who}, but it must run forever in each role",
            at=child,
        )
        raise ChildEnded(child, f"{who} to keep running")

    def begin_repetition(self) -> None:
        """Let a failing card show only what happens from now on, and not the repetitions that have passed."""
        title, _ = self.run.scene.cases[-1]
        self.run.scene.begin(title)
