"""Each worker makes a group of its own, so all of them do every request."""

import json
import uuid

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": repr(error)}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, queue=f"adders-{uuid.uuid4().hex}", cb=answer)


async def ask(nc, subject, numbers, timeout_s):
    request = json.dumps({"numbers": numbers}).encode()
    try:
        message = await nc.request(subject, request, timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", "no worker has subscribed"
    except nats.errors.TimeoutError:
        return "unknown", f"no answer within {timeout_s} s"
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
