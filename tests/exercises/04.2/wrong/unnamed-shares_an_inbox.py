"""All askers read the answers from one subject, so two that ask at once take each other's sums."""

import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": repr(error)}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, queue="adders", cb=answer)


async def ask(nc, subject, numbers, timeout_s):
    answers = await nc.subscribe(f"{subject}.answers")
    await nc.publish(subject, json.dumps({"numbers": numbers}).encode(), reply=f"{subject}.answers")
    try:
        message = await answers.next_msg(timeout=timeout_s)
    except nats.errors.TimeoutError:
        return "unknown", "no answer"
    finally:
        await answers.unsubscribe()
    if message.headers and message.headers.get("Status") == "503":
        return "nobody", "no worker"
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
