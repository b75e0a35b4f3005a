"""The orchestrator gives up on shipping after 10 seconds.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/task_per_order.py",
    (
        'ok = await self.call("shipping", ShipOrder(order_id, saga["address"]), ctx)',
        'ok = await self.call("shipping", ShipOrder(order_id, saga["address"]), ctx, 20)',
    ),
)
