"""Model-written from the notebook alone: the API stores a pledge in a bucket, and then publishes its job."""

import asyncio

import grpc
import nats
import telethon_pb2 as pb
import telethon_pb2_grpc as rpc
from nats.js.api import ConsumerConfig
from nats.js.errors import KeyNotFoundError, KeyWrongLastSequenceError


class Pledges(rpc.PledgesServicer):
    def __init__(self, js, kv):
        self.js = js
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
        await self.js.publish("jobs", pledge.id.encode())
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
    await js.add_stream(name="JOBS", subjects=["jobs"])
    return nc, js, kv


async def api(env):
    nc, js, kv = await connect(env)
    server = grpc.aio.server()
    rpc.add_PledgesServicer_to_server(Pledges(js, kv), server)
    server.add_insecure_port(env["API_ADDRESS"])
    await server.start()
    await server.wait_for_termination()


async def worker(env):
    lease = float(env["LEASE_S"])
    nc, js, kv = await connect(env)
    bank = rpc.BankStub(grpc.aio.insecure_channel(env["BANK_ADDRESS"]))
    jobs = await js.pull_subscribe("jobs", durable="workers", config=ConsumerConfig(ack_wait=2 * lease))
    while True:
        try:
            [job] = await jobs.fetch(1, timeout=lease)
        except asyncio.TimeoutError:
            continue
        key = job.data.decode()
        status = pb.Status.FromString((await kv.get(key)).value)
        try:
            result = await bank.Charge(pb.ChargeRequest(pledge=status.pledge, idempotency_key=key), timeout=lease)
        except grpc.RpcError:
            await job.nak(delay=lease / 2)
            continue
        status.state = pb.PAID if result.approved else pb.DECLINED
        await kv.put(key, status.SerializeToString())
        await job.ack()


def run_telethon(role, env):
    asyncio.run({"api": api, "worker": worker}[role](env))
