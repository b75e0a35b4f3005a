"""Runs compute in a thread so that a slow one does not hold the connection, and reads the answer with match."""

import asyncio
import json

import nats


async def serve(nc, subject, compute):
    async def handler(message):
        try:
            match json.loads(message.data):
                case {"numbers": numbers}:
                    reply = {"sum": await asyncio.to_thread(compute, numbers)}
                case other:
                    reply = {"error": f"not a request: {other!r}"}
            data = json.dumps(reply)
        except Exception as error:
            data = json.dumps({"error": f"{type(error).__name__}: {error}"})
        await message.respond(data.encode())

    return await nc.subscribe(subject, queue=f"{subject}-workers", cb=handler)


async def ask(nc, subject, numbers, timeout_s):
    try:
        answer = await nc.request(subject, json.dumps(dict(numbers=numbers)).encode(), timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return ("nobody", subject)
    except (nats.errors.TimeoutError, asyncio.TimeoutError):
        return ("unknown", timeout_s)
    match json.loads(answer.data):
        case {"error": text}:
            return ("failed", text)
        case {"sum": total}:
            return ("done", total)
        case strange:
            return ("unknown", strange)
