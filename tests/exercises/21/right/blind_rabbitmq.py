"""Model-written from the notebook alone: the API queues a pledge in RabbitMQ before it stores it in Redis."""

import asyncio
import time
from concurrent import futures

import grpc
import nats
import pika
import redis
import telethon_pb2 as pb
import telethon_pb2_grpc as rpc

PERSISTENT = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)


def open_queue(env):
    connection = pika.BlockingConnection(pika.URLParameters(env["LAB_RABBITMQ_URL"]))
    channel = connection.channel()
    channel.queue_declare("charges", durable=True)
    channel.confirm_delivery()
    return connection, channel


def state_of(store, id):
    return int(store.get(f"state:{id}") or pb.PENDING)


class Pledges(rpc.PledgesServicer):
    def __init__(self, env):
        self.env = env
        self.store = redis.Redis.from_url(env["LAB_REDIS_URL"])

    def Make(self, request, context):
        if not request.id or not request.donor or request.cents < 1:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "bad pledge")
        # Queue first, so that every stored pledge has a job.
        connection, channel = open_queue(self.env)
        channel.basic_publish("", "charges", request.SerializeToString(), PERSISTENT)
        connection.close()
        self.store.set(f"pledge:{request.id}", request.SerializeToString(), nx=True)
        stored = pb.Pledge.FromString(self.store.get(f"pledge:{request.id}"))
        if stored != request:
            context.abort(grpc.StatusCode.ALREADY_EXISTS, "id is used")
        return pb.Status(pledge=stored, state=state_of(self.store, request.id))

    def Get(self, request, context):
        data = self.store.get(f"pledge:{request.id}")
        if data is None:
            context.abort(grpc.StatusCode.NOT_FOUND, "unknown id")
        return pb.Status(pledge=pb.Pledge.FromString(data), state=state_of(self.store, request.id))


def api(env):
    server = grpc.server(futures.ThreadPoolExecutor(8))
    rpc.add_PledgesServicer_to_server(Pledges(env), server)
    server.add_insecure_port(env["API_ADDRESS"])
    server.start()
    server.wait_for_termination()


async def announce(env, pledge):
    async with await nats.connect(env["LAB_NATS_URL"]) as nc:
        await nc.publish("telethon.paid", pledge.SerializeToString())
        await nc.flush()
        await nc.flush()


def worker(env):
    lease = float(env["LEASE_S"])
    store = redis.Redis.from_url(env["LAB_REDIS_URL"])
    bank = rpc.BankStub(grpc.insecure_channel(env["BANK_ADDRESS"]))
    connection, channel = open_queue(env)
    channel.basic_qos(prefetch_count=1)
    for method, _, body in channel.consume("charges"):
        key = f"pledge:{pb.Pledge.FromString(body).id}"
        store.set(key, body, nx=True)  # The API may not have stored it yet.
        pledge = pb.Pledge.FromString(store.get(key))
        try:
            result = bank.Charge(pb.ChargeRequest(pledge=pledge, idempotency_key=pledge.id), timeout=lease)
        except grpc.RpcError:
            time.sleep(lease / 10)
            channel.basic_publish("", "charges", body, PERSISTENT)  # Retry at the back of the queue.
            channel.basic_ack(method.delivery_tag)
            continue
        store.set(f"state:{pledge.id}", pb.PAID if result.approved else pb.DECLINED)
        if result.approved:
            store.hset("paid", pledge.id, pledge.cents)
            asyncio.run(announce(env, pledge))
        channel.basic_ack(method.delivery_tag)


ACQUIRE = """
if redis.call('EXISTS', KEYS[1]) == 1 then return nil end
local token = redis.call('INCR', KEYS[2])
redis.call('SET', KEYS[1], token, 'PX', ARGV[1])
return token
"""
RENEW = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('PEXPIRE', KEYS[1], ARGV[2])
"""


def reporter(env):
    lease = float(env["LEASE_S"])
    lease_ms = int(lease * 1000)
    store = redis.Redis.from_url(env["LAB_REDIS_URL"])
    screen = rpc.ScreenStub(grpc.insecure_channel(env["SCREEN_ADDRESS"]))
    while True:
        token = store.eval(ACQUIRE, 2, "leader", "token", lease_ms)
        while token is not None and store.eval(RENEW, 1, "leader", token, lease_ms):
            total = sum(int(cents) for cents in store.hvals("paid"))
            try:
                screen.Show(pb.Total(cents=total, token=token), timeout=lease / 2)
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.FAILED_PRECONDITION:
                    break
            time.sleep(lease / 4)
        time.sleep(lease / 4)


def run_telethon(role, env):
    if role == "api":
        api(env)
    elif role == "worker":
        worker(env)
    elif role == "reporter":
        reporter(env)
