"""Test the `Node` and `Context` API in the simulator, and the error messages for a node that misuses it."""

from __future__ import annotations

import asyncio
import datetime
import os
import random
import secrets
import socket
import threading
import time
import uuid
from datetime import date
from time import sleep

import pytest

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults, Skew
from labsupport.node.messages import Error, RequestFailed, message
from labsupport.sim import watchdog
from labsupport.sim.explore import explore
from labsupport.sim.failures import RunFailed
from labsupport.sim.world import World


@message
class Ask:
    number: int


@message
class Answer:
    number: int


@message
class Unheard:
    pass


class Quiet(Node):
    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Answer(message.number * 2))


def run(kind, **options):
    world = World({"n1": kind, "n2": Quiet}, seed=1, **options)
    world.run(5)
    return world


def test_a_handler_can_be_added_to_a_class_after_its_first_run():
    class Growing(Node):
        def on_start(self, ctx):
            ctx.send(ctx.me, Ask(3))

        def on_ask(self, message, sender, ctx):
            ctx.send(ctx.me, Answer(message.number))

    with pytest.raises(LearnerError, match="Growing has no handler"):
        run(Growing)
    Growing.on_answer = lambda self, message, sender, ctx: setattr(self, "heard", message.number)
    assert run(Growing)["n1"].heard == 3


def test_rpc_returns_the_response_or_times_out_and_drops_a_late_response():
    class Asker(Node):
        async def on_start(self, ctx):
            self.seen = []
            reply = await ctx.rpc("n2", Ask(4), timeout_s=1)
            self.seen.append(reply.number)
            try:
                await ctx.rpc("n2", Ask(5), timeout_s=0)
            except TimeoutError as error:
                self.seen.append(str(error))
            before = ctx.now()
            await ctx.sleep(0.5)
            self.seen.append(round(ctx.now() - before, 6))

    assert run(Asker)["n1"].seen == [8, "n2 did not respond to ask within 0 s", 0.5]


def test_an_error_response_raises_request_failed_in_the_caller():
    class Refuses(Node):
        def on_ask(self, message, sender, ctx):
            ctx.reply(message, Error(22, "not the expected value"))

    class Asker(Node):
        async def on_start(self, ctx):
            try:
                await ctx.rpc("n2", Ask(4))
            except RequestFailed as error:
                self.seen = (error.code, error.definite, str(error))

    world = World({"n1": Asker, "n2": Refuses})
    world.run(5)
    assert world["n1"].seen == (22, True, "precondition-failed (code 22): not the expected value")


def test_a_spawned_coroutine_starts_after_the_handler_returns():
    class Spawner(Node):
        def on_start(self, ctx):
            self.order = []
            ctx.spawn(self.later())
            self.order.append("handler")

        async def later(self):
            self.order.append("spawned")

    assert run(Spawner)["n1"].order == ["handler", "spawned"]


def test_a_handler_can_spawn_thousands_of_coroutines():
    class Spawner(Node):
        def on_start(self, ctx):
            self.begun = 0
            for _ in range(3000):
                ctx.spawn(self.begin(ctx))

        async def begin(self, ctx):
            self.begun += 1
            await ctx.sleep(1)

    assert run(Spawner)["n1"].begun == 3000


def test_a_timer_can_be_reset_and_canceled():
    class Timed(Node):
        def on_start(self, ctx):
            self.gone_off = []
            for name, seconds in (("a", 1), ("a", 2), ("b", 1)):
                ctx.set_timer(name, seconds)
            ctx.cancel_timer("b")
            ctx.cancel_timer("never set, and that is fine")

        def on_timer(self, name, ctx):
            self.gone_off.append((name, ctx.now()))

    assert run(Timed)["n1"].gone_off == [("a", 2.0)]


def test_a_crash_loses_unsaved_state():
    class Forgetful(Node):
        def on_start(self, ctx):
            self.saved, self.kept = ctx.load("count", 0), 0
            self.tick(ctx)

        def on_timer(self, name, ctx):
            self.kept += 1
            ctx.save(count=self.saved + self.kept)
            self.tick(ctx)

        def tick(self, ctx):
            ctx.set_timer("tick", 1)

    world = run(Forgetful, faults=Faults(plan=[Crash("n1", 2.5, restart_after_s=1)]))
    assert (world["n1"].saved, world["n1"].kept) == (2, 1)
    assert [event.kind for event in world.trace if event.kind in ("crash", "restart")] == ["crash", "restart"]


HEARD = []


def test_globals_and_class_attributes_are_private_to_a_node_and_lost_in_a_crash():
    class Keeps(Node):
        heard = 0

        def on_start(self, ctx):
            ctx.set_timer("tick", 1)

        def on_timer(self, name, ctx):
            HEARD.append(name)
            type(self).heard += 1
            ctx.note("heard", in_a_global=len(HEARD), in_the_class=self.heard)
            ctx.set_timer("tick", 1)

    world = World(Keeps, nodes=2, faults=Faults(plan=[Crash("n1", 2.5, restart_after_s=0)]))
    world.run(4)
    notes = [(note["node"], note["in_a_global"], note["in_the_class"]) for note in world.trace.notes("heard")]
    counts = {"n1": [1, 1, 2], "n2": [1, 2, 3, 4]}
    assert sorted(notes) == [(node, count, count) for node, counted in counts.items() for count in counted]
    assert (HEARD, Keeps.heard) == ([], 0)


def test_the_finally_block_of_a_handler_suspended_at_a_crash_cannot_save():
    class Clings(Node):
        async def on_start(self, ctx):
            if ctx.load("lives", 0) == 0:
                ctx.save(lives=1)
                try:
                    await ctx.sleep(100)
                finally:
                    ctx.save(lives=2)

    world = run(Clings, faults=Faults(plan=[Crash("n1", 1, restart_after_s=1)]))
    assert world.hosts["n1"].disk == {"lives": 1}


def test_save_and_load_copy_their_values():
    class Saver(Node):
        def on_start(self, ctx):
            log = [{"term": 1}]
            ctx.save(log=log)
            log[0]["term"] = 2
            log.append({"term": 3})
            ctx.save(log=log)
            log[0]["term"] = 4
            ctx.load("log")[0]["term"] = 5
            self.log = ctx.load("log")

    assert run(Saver)["n1"].log == [{"term": 2}, {"term": 3}]


def test_clock_skew_affects_a_nodes_time_and_timers():
    from labsupport.node.faults import Skew

    class Clock(Node):
        def on_start(self, ctx):
            ctx.set_timer("t", 1)

        def on_timer(self, name, ctx):
            self.seen = ctx.now()

    world = run(Clock, faults=Faults(plan=[Skew("n1", offset_s=100, rate=2)]))
    assert world["n1"].seen == 101.0
    assert [event.at_s for event in world.trace if event.kind == "timer"] == [0.5]


# ---------------------------------------------------------------------------------------------- error messages


def starts(act):
    """Return a node class whose `on_start` returns ``act(self, ctx)``."""

    class Wrong(Node):
        def on_start(self, ctx):
            return act(self, ctx)

        def on_timer(self, name, ctx):
            pass

    return Wrong


def starts_async(act):
    """Return a node class whose `on_start` awaits ``act(ctx)``."""

    class Wrong(Node):
        async def on_start(self, ctx):
            await act(ctx)

    return Wrong


class AnswersTwice(Node):
    async def on_start(self, ctx):
        await ctx.rpc("n1", Ask(1))

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Answer(1))
        ctx.reply(message, Answer(2))


class NoTimer(Node):
    def on_start(self, ctx):
        ctx.set_timer("tick", 1)


@pytest.mark.parametrize(
    "kind, expected",
    [
        (
            starts(lambda self, ctx: ctx.send("n2", Unheard())),
            r"n2 received Unheard\(\) from n1, but Quiet has no handler",
        ),
        (starts(lambda self, ctx: ctx.send("n9", Ask(1))), "there is no node with that name"),
        (starts(lambda self, ctx: ctx.send("n2", "hello")), "'hello' of type str is not a message"),
        (starts(lambda self, ctx: ctx.send("n2", Ask)), "Ask is a message class"),
        (starts(lambda self, ctx: ctx.send("n2", Ask({1}))), "declared as int"),
        (starts(lambda self, ctx: ctx.save(x={1})), "cannot be serialized as JSON"),
        (starts(lambda self, ctx: ctx.reply(Ask(1), Answer(1))), "this node did not receive that message"),
        (starts(lambda self, ctx: ctx.reply("n2", Answer(1))), "as the message to reply to"),
        (AnswersTwice, r"n1 replied twice to Ask\(number=1\) from n1"),
        (starts(lambda self, ctx: Answer(1)), "return value is not sent anywhere"),
        (starts(lambda self, ctx: ctx.set_timer("t", -1)), "zero or greater"),
        (starts(lambda self, ctx: ctx.set_timer("t", None)), "zero or greater"),
        (starts(lambda self, ctx: ctx.spawn(len)), "ctx.spawn"),
        (starts(lambda self, ctx: time.sleep(1)), "called time.sleep"),
        (starts(lambda self, ctx: sleep(1)), "called time.sleep"),
        (starts(lambda self, ctx: open("x")), "builtins.open"),  # noqa: SIM115
        (starts(lambda self, ctx: socket.socket()), r"socket\.socket.*ctx\.send"),
        (starts(lambda self, ctx: threading.Thread(target=print)), "ctx.spawn"),
        (starts_async(lambda ctx: asyncio.sleep(1)), "await ctx.sleep"),
        (starts_async(lambda ctx: asyncio.Event().wait()), "asyncio|event loop"),
        (NoTimer, "NoTimer has no on_timer"),
    ],
)
def test_misuse_of_the_node_api_is_explained_with_advice_and_the_last_events(kind, expected):
    with pytest.raises(LearnerError, match=f"(?s){expected}") as caught:
        run(kind)
    assert caught.value.do
    assert "The last events:" in str(caught.value)


def test_patched_standard_library_functions_are_restored_after_a_run():
    before = (time.sleep, random.random, sleep, datetime.datetime, date)
    run(Quiet)
    assert (time.sleep, random.random, sleep, datetime.datetime, date) == before


def imported():
    from uuid import uuid4 as late

    return str(late())


def seeded(*seed, **named):
    random.seed(*seed, **named)
    return random.random()


RANDOM_SOURCES = {
    "random": lambda: random.random(),
    "unseeded Random": lambda: [random.Random().random(), random.Random(None).random()],
    "SystemRandom": lambda: random.SystemRandom().randint(1, 10**9),
    "uuid4": lambda: str(uuid.uuid4()),
    "uuid1": lambda: str(uuid.uuid1()),
    "secrets": lambda: [secrets.token_hex(8), secrets.token_urlsafe(), secrets.randbelow(10**9), secrets.choice("abc")],
    "bytes": lambda: [os.urandom(8).hex(), secrets.token_hex(nbytes=8)],
    "import inside a handler": imported,
    "seed(None)": lambda: [seeded(), seeded(None), seeded(a=None)],
}


@pytest.mark.parametrize("draw", RANDOM_SOURCES.values(), ids=RANDOM_SOURCES)
def test_standard_library_randomness_is_determined_by_the_worlds_seed(draw):
    class Draws(Node):
        def on_start(self, ctx):
            self.drawn = draw()

    worlds = [World(Draws, nodes=2, seed=seed) for seed in (1, 1, 2)]
    for world in worlds:
        world.run(1)
    first, again, other = worlds
    assert first["n1"].drawn == again["n1"].drawn not in (other["n1"].drawn, first["n2"].drawn)


def test_standard_library_clocks_return_the_nodes_virtual_time():
    class Looks(Node):
        async def on_start(self, ctx):
            await ctx.sleep(3)
            self.shown = [time.time(), time.monotonic(), time.time_ns() / 1e9, ctx.now()]
            self.today = (datetime.datetime.now(), datetime.datetime.now(tz=datetime.timezone.utc), date.today())

    world = World(Looks, nodes=2, faults=Faults(plan=[Skew("n2", 86400)]))
    world.run(5)
    assert (world["n1"].shown, world["n2"].shown) == ([3.0] * 4, [86403.0] * 4)
    second = datetime.datetime(1970, 1, 2, 0, 0, 3)
    assert world["n2"].today == (second, second.replace(tzinfo=datetime.timezone.utc), second.date())


def test_patched_date_and_random_classes_still_support_construction_and_isinstance():
    class Uses(Node):
        def on_start(self, ctx):
            self.day = date(2026, 1, 2)
            self.seen = (random.Random(7).random(), isinstance(self.day, date), isinstance(ctx.random, random.Random))

    assert run(Uses)["n1"].seen == (random.Random(7).random(), True, True)


class Loops(Node):
    async def on_start(self, ctx):
        await ctx.sleep(1)
        self.answer = None
        while self.answer is None:
            try:
                ctx.now()
            except Exception:
                break


def test_the_watchdog_interrupts_a_handler_that_never_returns(monkeypatch):
    monkeypatch.setattr(watchdog, "MOST_S", 0.2)
    monkeypatch.setattr(watchdog, "PERIOD_S", 0.05)
    with pytest.raises(LearnerError, match=r"did not return.*on_start, line \d+") as caught:
        run(Loops)
    assert "ctx.rpc(...)" in str(caught.value) and "wakes up" in str(caught.value)
    with pytest.raises(LearnerError, match="did not return"):
        explore(Loops, states=100, schedules=0)
    with pytest.raises(LearnerError, match="did not return"):
        explore(Loops, states=0, schedules=40)


def test_the_watchdog_does_not_interrupt_a_long_run_of_short_handlers(monkeypatch):
    class Busy(Node):
        def on_start(self, ctx):
            self.until = time_of_work() + 0.3
            ctx.set_timer("again", 0.001)

        def on_timer(self, name, ctx):
            ctx.set_timer("again", 0.001)
            if time_of_work() > self.until:
                ctx.cancel_timer("again")
                ctx.note("finished")

    time_of_work = time.process_time  # The simulator does not patch this clock, so it returns real CPU time.
    monkeypatch.setattr(watchdog, "MOST_S", 0.05)
    monkeypatch.setattr(watchdog, "PERIOD_S", 0.01)
    world = World(Busy, nodes=1)
    world.run()
    assert len(world.trace.of_kind("note")) == 1


@pytest.mark.skipif(not hasattr(time, "pthread_getcpuclockid"), reason="this system has no per-thread CPU clocks")
def test_the_work_of_another_thread_is_not_charged_to_a_handler(monkeypatch):
    def compute():
        while time.thread_time() < 10 * watchdog.MOST_S:
            pass

    def handler():
        other = threading.Thread(target=compute)
        other.start()
        other.join()
        return "finished"

    @watchdog.driver
    def dispatch():
        return handler()

    monkeypatch.setattr(watchdog, "MOST_S", 0.1)
    monkeypatch.setattr(watchdog, "PERIOD_S", 0.01)
    with watchdog.watching([]):
        assert dispatch() == "finished"


def test_an_exception_ends_the_run_and_shows_the_line_and_the_last_events():
    class Broken(Node):
        def on_start(self, ctx):
            ctx.send("n2", Ask(1))

        def on_answer(self, message, sender, ctx):
            {}["missing"]

    class Sends(Node):
        def on_ask(self, message, sender, ctx):
            ctx.send(sender, Answer(1))

    world = World({"n1": Broken, "n2": Sends})
    with pytest.raises(RunFailed, match="n1 raised KeyError") as caught:
        world.run(5)
    assert '{}["missing"]' in str(caught.value)
    assert "receives answer(number=1) from n2" in str(caught.value)


ANOTHER_CELL = """
from labsupport import Property

class Slips(Property):
    hears = ("up",)

    def heard(self, world, node, what, facts):
        return facts["trem"]
"""


def test_an_exception_in_a_property_is_reported_with_its_location():
    exec(compile(ANOTHER_CELL, "another cell", "exec"), cell := {})
    with pytest.raises(RunFailed, match=r"KeyError\('trem'\) in heard, line 8"):
        run(starts(lambda self, ctx: ctx.note("up", term=1)), properties=[cell["Slips"]])


def test_a_handler_with_the_wrong_signature_is_rejected_at_class_definition():
    with pytest.raises(LearnerError, match=r"on_ask\(self, message, sender, ctx\)"):

        class Wrong(Node):
            def on_ask(self, message):
                pass


def test_a_handler_for_an_unknown_message_type_is_rejected_with_a_suggestion():
    class Wrong(Node):
        def on_anser(self, message, sender, ctx):
            pass

    with pytest.raises(LearnerError, match="typo for 'answer'"):
        World(Wrong)


# ------------------------------------------------------------------------------------------- a forgotten await


class Forgets(Node):
    """Call `ctx.rpc` without awaiting it."""

    def on_start(self, ctx):
        ctx.rpc(ctx.peers[0], Ask(1))


class ForgetsToSleep(Node):
    async def on_start(self, ctx):
        ctx.sleep(1)


class UsesTheAnswer(Node):
    def on_start(self, ctx):
        answer = ctx.rpc(ctx.peers[0], Ask(1))
        ctx.note("answered", number=answer.number)


class ReadsAToken(Node):
    """Read a field whose name the runner could also have used for an attribute of its `Wait`."""

    def on_start(self, ctx):
        ctx.note("granted", token=ctx.rpc(ctx.peers[0], Ask(1)).token)


class AwaitsTwice(Node):
    async def on_start(self, ctx):
        pause = ctx.sleep(1)
        await pause
        await pause


class Returns(Node):
    def on_start(self, ctx):
        return ctx.sleep(1)


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        (Forgets, r"on_start, line \d+, called ctx.rpc\(...\), but the result was never awaited: ctx.rpc\(ctx.peers"),
        (ForgetsToSleep, r"called ctx.sleep\(...\), but the result was never awaited"),
        (UsesTheAnswer, r"called ctx.rpc\(...\), but .number was accessed"),
        (ReadsAToken, r"called ctx.rpc\(...\), but .token was accessed"),
        (AwaitsTwice, r"The same ctx.sleep\(...\) was awaited twice"),
        (Returns, "without awaiting it"),
    ],
)
def test_a_missing_or_repeated_await_is_reported(kind, expected):
    with pytest.raises(LearnerError, match=expected):
        World(kind, nodes=2).run(until_s=3)


class ReadsTheCall(Node):
    """Read a field from the awaited object instead of from the response."""

    async def on_start(self, ctx):
        call = ctx.rpc(ctx.me, Ask(1))
        await call
        ctx.note("answered", number=call.number)

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Answer(2))


class ReadsTheSleep(Node):
    async def on_start(self, ctx):
        pause = ctx.sleep(1)
        await pause
        ctx.note("slept", done=pause.done)


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        (ReadsTheCall, r"(?s)on_start, line \d+, accessed \.number on the object that ctx\.rpc.*`response\.number`"),
        (ReadsTheSleep, r"(?s)accessed \.done on the object that ctx\.sleep.*a sleep has no result"),
    ],
)
def test_reading_a_field_from_an_awaited_call_is_explained(kind, expected):
    with pytest.raises(LearnerError, match=expected):
        World(kind, nodes=1).run(until_s=3)


@pytest.mark.parametrize("field", ["token", "dest", "what", "seconds"])
def test_an_awaited_call_does_not_return_the_runners_value_for_a_field(field):
    class ReadsAField(ReadsTheCall):
        async def on_start(self, ctx):
            call = ctx.rpc(ctx.me, Ask(1))
            await call
            ctx.note("answered", value=getattr(call, field))

    with pytest.raises(LearnerError, match=rf"accessed \.{field} on the object that ctx\.rpc"):
        World(ReadsAField, nodes=1).run(until_s=3)


def test_another_attribute_error_in_a_coroutine_is_reported_unchanged():
    class ReadsAMissingAttribute(Node):
        async def on_start(self, ctx):
            await ctx.sleep(1)
            ctx.note("woke", count=self.count)

    with pytest.raises(RunFailed, match=r"AttributeError.*no attribute 'count'"):
        World(ReadsAMissingAttribute, nodes=1).run(until_s=3)


class AsksLater(Node):
    """Create one RPC per peer, but await only the first."""

    async def on_start(self, ctx):
        for question in [ctx.rpc(peer, Ask(1)) for peer in ctx.peers]:
            await question
            ctx.note("answered")
            return

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Answer(2))


def test_an_rpc_may_be_awaited_later_or_abandoned():
    world = World(AsksLater, nodes=3)
    world.run(until_s=3)
    assert len(world.trace.of_kind("note")) == 3
