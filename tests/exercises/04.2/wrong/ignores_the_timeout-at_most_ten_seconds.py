"""Limits the timeout to ten seconds."""

import json

import nats


async def serve(nc, subject, compute):
    """Start answering requests on `subject`, and return the subscription."""

    async def handle_request(message):
        try:
            request = json.loads(message.data)
            reply = {"sum": compute(request["numbers"])}
        except Exception as error:
            reply = {"error": str(error)}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, queue="workers", cb=handle_request)


async def ask(nc, subject, numbers, timeout_s):
    """Send one request and return a pair: "done", "failed", "nobody" or "unknown", and a value."""
    payload = json.dumps({"numbers": numbers}).encode()
    try:
        message = await nc.request(subject, payload, timeout=min(timeout_s, 10))
    except nats.errors.NoRespondersError:
        return "nobody", "no worker is subscribed"
    except nats.errors.TimeoutError:
        return "unknown", f"no reply within {timeout_s} s"

    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
    ### END SOLUTION
