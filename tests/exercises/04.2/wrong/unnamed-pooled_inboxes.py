"""Requirement 5. Inbox names are recycled, also after a timeout. Request 1 times out, request 2 takes the same
inbox, and the late reply to request 1 arrives while it waits and is returned as its sum.
"""

import asyncio
import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            reply = json.dumps({"sum": compute(json.loads(message.data)["numbers"])})
        except Exception as error:
            reply = json.dumps({"error": str(error)[:1000] or type(error).__name__})
        if message.reply:
            await nc.publish(message.reply, reply.encode())

    subscription = await nc.subscribe(subject, queue="adders", cb=answer)
    await nc.flush()
    return subscription


FREE_INBOXES = []


async def ask(nc, subject, numbers, timeout_s):
    inbox = FREE_INBOXES.pop() if FREE_INBOXES else nc.new_inbox()
    replies = await nc.subscribe(inbox)
    try:
        await nc.publish(subject, json.dumps({"numbers": numbers}).encode(), reply=inbox)
        message = await replies.next_msg(timeout=timeout_s)
    except (asyncio.TimeoutError, nats.errors.TimeoutError):
        return "unknown", None
    finally:
        await replies.unsubscribe()
        FREE_INBOXES.append(inbox)
    if message.headers and message.headers.get("Status") == "503":
        return "nobody", None
    reply = json.loads(message.data)
    return ("failed", reply["error"]) if "error" in reply else ("done", reply["sum"])
