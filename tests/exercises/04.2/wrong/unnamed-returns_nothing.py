"""serve need not return its subscription"""

import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": str(error)}
        await message.respond(json.dumps(reply).encode())

    await nc.subscribe(subject, queue="adders", cb=answer)
    await nc.flush()
    await nc.flush()


async def ask(nc, subject, numbers, timeout_s):
    try:
        message = await nc.request(subject, json.dumps({"numbers": numbers}).encode(), timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", None
    except nats.errors.TimeoutError:
        return "unknown", None
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
