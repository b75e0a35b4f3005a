"""A queue group handler with one try around reading and computing; ask maps the two exceptions of request()."""

import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": f"{type(error).__name__}: {error}"}
        await message.respond(json.dumps(reply).encode())

    subscription = await nc.subscribe(subject, queue="workers", cb=answer)
    await nc.flush()
    await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    request = json.dumps({"numbers": numbers}).encode()
    try:
        message = await nc.request(subject, request, timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", None
    except nats.errors.TimeoutError:
        return "unknown", None
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
