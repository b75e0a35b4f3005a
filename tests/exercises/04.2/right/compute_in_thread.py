"""Reading and computing are separate steps with their own error texts, and compute runs in a thread. The group is
named after the subject."""

import asyncio
import functools
import json

from nats.errors import NoRespondersError


def pack(**fields):
    return json.dumps(fields).encode()


async def work(compute, message):
    try:
        numbers = json.loads(message.data)["numbers"]
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        return await message.respond(pack(error=f"unreadable request: {error}"))
    try:
        answer = pack(sum=await asyncio.to_thread(compute, numbers))
    except Exception as error:
        answer = pack(error=f"compute failed: {error}")
    await message.respond(answer)


async def serve(nc, subject, compute):
    subscription = await nc.subscribe(subject, queue=f"{subject}-workers", cb=functools.partial(work, compute))
    await nc.flush()
    await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    try:
        answer = json.loads((await nc.request(subject, pack(numbers=numbers), timeout=timeout_s)).data)
    except asyncio.TimeoutError:
        return "unknown", timeout_s
    except NoRespondersError:
        return "nobody", subject
    return ("failed", answer["error"]) if "error" in answer else ("done", answer["sum"])
