"""A Worker class answers, and match statements take requests and answers apart. serve returns the subscription
straight away."""

import json

import nats


class Worker:
    def __init__(self, compute):
        self.compute = compute

    def outcome(self, data):
        match json.loads(data):
            case {"numbers": numbers}:
                return {"sum": self.compute(numbers)}
            case _:
                return {"error": "a request must be an object with 'numbers'"}

    async def on_request(self, message):
        try:
            outcome = self.outcome(message.data)
        except Exception as error:
            outcome = {"error": str(error) or type(error).__name__}
        await message.respond(json.dumps(outcome).encode())


async def serve(nc, subject, compute):
    return await nc.subscribe(subject, queue="sums", cb=Worker(compute).on_request)


async def ask(nc, subject, numbers, timeout_s):
    try:
        reply = await nc.request(subject, json.dumps({"numbers": numbers}).encode(), timeout_s)
    except nats.errors.NoRespondersError as error:
        return "nobody", error
    except nats.errors.TimeoutError as error:
        return "unknown", error
    match json.loads(reply.data):
        case {"sum": total}:
            return "done", total
        case {"error": text}:
            return "failed", text
