"""A novice's loop with next_msg and a short timeout; at the end a round trip and whatever is pending then."""

import nats
import nats.errors


async def subscriber(nc, prefix, handle, ready, stop):
    subject = prefix + "." + ">"
    sub = await nc.subscribe(subject)
    # first flush may go ahead of the subscription, so flush again
    await nc.flush()
    await nc.flush()
    ready()
    while not stop.is_set():
        try:
            msg = await sub.next_msg(timeout=0.1)
        except nats.errors.TimeoutError:
            continue
        await handle(msg)
    # stop was set: everything the server has sent is here after a round trip
    await nc.flush()
    await nc.flush()
    left = sub.pending_msgs
    for _i in range(left):
        msg = await sub.next_msg(timeout=1)
        await handle(msg)
    await sub.unsubscribe()
