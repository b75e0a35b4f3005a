"""ask makes its own inbox for each request and reads the server's 503 status itself; the worker publishes to
message.reply."""

import json

import nats


async def serve(nc, subject, compute):
    async def on_request(message):
        try:
            body = json.dumps({"sum": compute(json.loads(message.data)["numbers"])})
        except Exception as error:
            body = json.dumps({"error": repr(error)})
        if message.reply:
            await nc.publish(message.reply, body.encode())

    subscription = await nc.subscribe(subject, "adders", on_request)
    for _ in range(2):
        await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    inbox = await nc.subscribe(nc.new_inbox())
    try:
        await nc.publish(subject, json.dumps({"numbers": numbers}).encode(), reply=inbox.subject)
        message = await inbox.next_msg(timeout=timeout_s)
    except nats.errors.TimeoutError:
        return ("unknown", f"no answer in {timeout_s} s")
    finally:
        await inbox.unsubscribe()
    if (message.headers or {}).get("Status") == "503":
        return ("nobody", f"no worker on {subject}")
    answer = json.loads(message.data)
    return ("done", answer["sum"]) if "sum" in answer else ("failed", answer["error"])
