"""ask waits until the server has its inbox before it sends the request, and one deadline covers both steps."""

import asyncio
import json


async def serve(nc, subject, compute):
    async def on_request(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": repr(error)}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, "adders", on_request)


async def ask(nc, subject, numbers, timeout_s):
    inbox = await nc.subscribe(nc.new_inbox())

    async def exchange():
        await nc.flush()
        await nc.publish(subject, json.dumps({"numbers": numbers}).encode(), reply=inbox.subject)
        return await inbox.next_msg(timeout=None)

    try:
        message = await asyncio.wait_for(exchange(), timeout_s)
    except asyncio.TimeoutError:
        return ("unknown", f"no answer in {timeout_s} s")
    finally:
        await inbox.unsubscribe()
    if (message.headers or {}).get("Status") == "503":
        return ("nobody", f"no worker on {subject}")
    answer = json.loads(message.data)
    return ("done", answer["sum"]) if "sum" in answer else ("failed", answer["error"])
