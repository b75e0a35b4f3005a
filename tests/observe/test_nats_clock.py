"""A jump of a NATS client's clock expires its idle waits, but never a round trip that the server is answering."""

import asyncio
import time

import nats
import pytest

from labsupport import services
from labsupport.checks.nats import driver
from labsupport.observe.child.clock import Clock

TIMEOUT_S = 1800


@pytest.fixture(scope="module")
def url():
    with services.Nats() as server:
        yield server.url


async def flush(nc):
    await nc.flush(TIMEOUT_S)


async def request(nc):
    with pytest.raises(nats.errors.NoRespondersError):
        await nc.request("nobody", b"", timeout=TIMEOUT_S)


async def message_to_itself(nc):
    inbox = await nc.subscribe(nc.new_inbox())
    await nc.publish(inbox.subject, b"")
    await inbox.next_msg(TIMEOUT_S)


@pytest.mark.parametrize("round_trip", [flush, request, message_to_itself])
def test_a_jump_waits_for_the_round_trips_of_the_client(monkeypatch, url, round_trip):
    clock = Clock()  # Installing it would change the time for all later tests in this process.
    monkeypatch.setattr(driver, "CLOCK", clock)

    async def several(nc):
        for _ in range(5):
            await round_trip(nc)

    async def main():
        asyncio.get_running_loop().time = lambda: time.monotonic() + clock.offset_s
        nc = await nats.connect(url)
        idle = asyncio.create_task(asyncio.sleep(TIMEOUT_S))
        busy = asyncio.create_task(several(nc))
        await driver.skip(nc, 2 * TIMEOUT_S, times=1, despite_requests=False)
        assert idle.done()
        await busy
        await nc.close()

    asyncio.run(main())
