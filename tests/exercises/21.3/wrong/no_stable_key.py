"""Each attempt has a new key, and only finished pledges are skipped."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "idempotency_key=pledge.id",
        "idempotency_key=uuid.uuid4().hex",
    ),
    (
        "    request = pb.ChargeRequest",
        """    if store.hexists('raised', pledge.id):
        return
    request = pb.ChargeRequest""",
    ),
)
