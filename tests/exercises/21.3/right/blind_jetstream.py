"""Model-written from the notebook alone: everything is in JetStream, whose key-value bucket is also the queue.

Its reporter is not right for 21.5: nats-py's `keys()` now and then finds no key in a full bucket, and it then shows 0.
"""

import asyncio

import grpc
import nats
import telethon_pb2 as pb
import telethon_pb2_grpc as rpc
from nats.js.api import ConsumerConfig
from nats.js.errors import KeyNotFoundError, KeyWrongLastSequenceError, NoKeysError


class Pledges(rpc.PledgesServicer):
    def __init__(self, kv):
        self.kv = kv

    async def Make(self, pledge, context):
        if not pledge.id or not pledge.donor or pledge.cents < 1:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, "bad pledge")
        status = pb.Status(pledge=pledge, state=pb.PENDING)
        try:
            await self.kv.create(pledge.id, status.SerializeToString())
        except KeyWrongLastSequenceError:
            status = pb.Status.FromString((await self.kv.get(pledge.id)).value)
        if status.pledge != pledge:
            await context.abort(grpc.StatusCode.ALREADY_EXISTS, "ID in use")
        return status

    async def Get(self, request, context):
        try:
            entry = await self.kv.get(request.id)
        except KeyNotFoundError:
            await context.abort(grpc.StatusCode.NOT_FOUND, "no such pledge")
        return pb.Status.FromString(entry.value)


async def connect(env):
    nc = await nats.connect(env["LAB_NATS_URL"])
    js = nc.jetstream()
    kv = await js.create_key_value(bucket="pledges")
    return nc, js, kv


async def api(env):
    nc, js, kv = await connect(env)
    server = grpc.aio.server()
    rpc.add_PledgesServicer_to_server(Pledges(kv), server)
    server.add_insecure_port(env["API_ADDRESS"])
    await server.start()
    await server.wait_for_termination()


async def worker(env):
    lease = float(env["LEASE_S"])
    nc, js, kv = await connect(env)
    bank = rpc.BankStub(grpc.aio.insecure_channel(env["BANK_ADDRESS"]))
    jobs = await js.pull_subscribe(  # the bucket's own stream is the queue
        "$KV.pledges.>", durable="workers", stream="KV_pledges", config=ConsumerConfig(ack_wait=2 * lease)
    )
    while True:
        try:
            [job] = await jobs.fetch(1, timeout=lease)
        except asyncio.TimeoutError:
            continue
        status = pb.Status.FromString(job.data)
        key = status.pledge.id
        if status.state == pb.PAID:
            await nc.publish("telethon.paid", status.pledge.SerializeToString())
        if status.state != pb.PENDING:
            await job.ack()
            continue
        try:
            result = await bank.Charge(pb.ChargeRequest(pledge=status.pledge, idempotency_key=key), timeout=lease)
        except grpc.RpcError:
            await job.nak(delay=lease / 2)
            continue
        status.state = pb.PAID if result.approved else pb.DECLINED
        await kv.put(key, status.SerializeToString())
        await job.ack()


async def total(kv):
    try:
        keys = await kv.keys()
    except NoKeysError:
        return 0
    statuses = [pb.Status.FromString((await kv.get(key)).value) for key in keys]
    return sum(s.pledge.cents for s in statuses if s.state == pb.PAID)


async def reporter(env):
    lease = float(env["LEASE_S"])
    nc, js, kv = await connect(env)
    leases = await js.create_key_value(bucket="leases", ttl=lease)
    screen = rpc.ScreenStub(grpc.aio.insecure_channel(env["SCREEN_ADDRESS"]))
    while True:
        try:
            token = revision = await leases.create("leader", b"me")
            while True:
                await screen.Show(pb.Total(cents=await total(kv), token=token), timeout=lease)
                await asyncio.sleep(lease / 3)
                revision = await leases.update("leader", b"me", last=revision)
        except (KeyWrongLastSequenceError, grpc.RpcError):
            await asyncio.sleep(lease / 3)


def run_telethon(role, env):
    asyncio.run({"api": api, "worker": worker, "reporter": reporter}[role](env))
