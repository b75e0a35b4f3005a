"""Lacks a return after the error answer, so a failed request also gets a sum of None. Breaks 'each is answered
once'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": f"{type(error).__name__}: {error}"}
        await message.respond(json.dumps(reply).encode())
""",
        """\
        total = None
        try:
            total = compute(json.loads(message.data)["numbers"])
        except Exception as error:
            await message.respond(json.dumps({"error": repr(error)}).encode())
        await message.respond(json.dumps({"sum": total}).encode())
""",
    ),
)
