"""The queue is a JetStream stream, and the worker is a coroutine."""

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
        """    async def consume():
        js = (await nats.connect(env['LAB_NATS_URL'])).jetstream()
        await js.add_stream(name='jobs', subjects=['jobs'])
        config = nats.js.api.ConsumerConfig(ack_wait=2 * float(env['LEASE_S']))
        jobs = await js.pull_subscribe('jobs', 'workers', config=config)
        while True:
            for pledge_id in store.smembers('outbox'):
                await js.publish('jobs', pledge_id.encode())
                store.srem('outbox', pledge_id)
            try:
                [job] = await jobs.fetch(1, timeout=0.3)
                await asyncio.to_thread(settle, env, store, bank, job.data.decode())
                await job.ack()
            except (asyncio.TimeoutError, grpc.RpcError):
                pass

    asyncio.run(consume())
""",
    ),
)
