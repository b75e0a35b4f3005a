"""A claim never expires, and is released only when a worker starts."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        """    channel = open_queue(env)
    channel.basic_qos(prefetch_count=1)
    for delivery, _, body in channel.consume(QUEUE, inactivity_timeout=0.1):
        if delivery:
            try:
                settle(env, store, bank, body.decode())
            except grpc.RpcError:
                time.sleep(0.1)
                enqueue(channel, body.decode())  # At the back of the queue, it holds up no other pledge.
            channel.basic_ack(delivery.delivery_tag)
        relay(store, channel)
""",
        """    store.delete('claimed')
    while True:
        for pledge_id in store.smembers('outbox'):
            if store.sadd('claimed', pledge_id):
                try:
                    settle(env, store, bank, pledge_id)
                    store.srem('outbox', pledge_id)
                except grpc.RpcError:
                    store.srem('claimed', pledge_id)
        time.sleep(0.1)
""",
    ),
)
