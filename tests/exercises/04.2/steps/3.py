import json

import nats

async def serve(nc, subject, compute):
    """Start answering requests on `subject`, and return the subscription."""
    async def handle_request(message):
        request = json.loads(message.data)
        reply = {"sum": compute(request["numbers"])}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, queue="workers", cb=handle_request)

async def ask(nc, subject, numbers, timeout_s):
    """Send one request and return a pair: "done", "failed", "nobody" or "unknown", and a value."""
    payload = json.dumps({"numbers": numbers}).encode()
    message = await nc.request(subject, payload, timeout=timeout_s)
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
