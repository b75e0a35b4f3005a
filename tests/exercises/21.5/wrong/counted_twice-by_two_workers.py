"""Claims expire, and a worker tests for the payment before it adds the amount in a transaction."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        '    store.hset("raised", pledge.id, pledge.cents if approved else 0)\n',
        """    if not store.hexists("raised", pledge.id):
        cents = pledge.cents if approved else 0
        store.pipeline().hset("raised", pledge.id, cents).incrby("total", cents).execute()
""",
    ),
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
        """    while True:
        for pledge_id in store.smembers('outbox'):
            if store.set(f'claim:{pledge_id}', 1, nx=True, px=int(1500 * float(env['LEASE_S']))):
                try:
                    settle(env, store, bank, pledge_id)
                except grpc.RpcError:
                    continue
                store.srem('outbox', pledge_id)
        time.sleep(0.1)
""",
    ),
    (
        'sum(map(int, store.hvals("raised")))',
        "int(store.get('total') or 0)",
    ),
)
