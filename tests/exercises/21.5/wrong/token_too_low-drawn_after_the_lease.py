"""Model-written from the notebook alone: a reporter takes the lease in one command, and its token in the next."""

import asyncio
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import grpc
import nats
import redis
import telethon_pb2 as pb
import telethon_pb2_grpc as rpc

MAKE = """
if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('HSET', KEYS[1], 'donor', ARGV[2], 'cents', ARGV[3], 'state', 'PENDING')
  redis.call('XADD', KEYS[2], '*', 'id', ARGV[1])
end
"""


def connect(env):
    return redis.Redis.from_url(env["LAB_REDIS_URL"], decode_responses=True)


def load(r, id):
    h = r.hgetall(f"pledge:{id}")
    if h:
        return pb.Status(pledge=pb.Pledge(id=id, donor=h["donor"], cents=int(h["cents"])), state=h["state"])


class Pledges(rpc.PledgesServicer):
    def __init__(self, r):
        self.r = r

    def Make(self, pledge, context):
        if not pledge.id or not pledge.donor or pledge.cents < 1:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "bad pledge")
        self.r.eval(MAKE, 2, f"pledge:{pledge.id}", "jobs", pledge.id, pledge.donor, pledge.cents)
        status = load(self.r, pledge.id)
        if status.pledge != pledge:
            context.abort(grpc.StatusCode.ALREADY_EXISTS, "ID is used")
        return status

    def Get(self, request, context):
        status = load(self.r, request.id)
        if status is None:
            context.abort(grpc.StatusCode.NOT_FOUND, "no such pledge")
        return status


def api(env):
    server = grpc.server(ThreadPoolExecutor(8))
    rpc.add_PledgesServicer_to_server(Pledges(connect(env)), server)
    server.add_insecure_port(env["API_ADDRESS"])
    server.start()
    server.wait_for_termination()


def worker(env):
    r = connect(env)
    lease = float(env["LEASE_S"])
    bank = rpc.BankStub(grpc.insecure_channel(env["BANK_ADDRESS"]))
    me = uuid.uuid4().hex
    try:
        r.xgroup_create("jobs", "workers", id="0", mkstream=True)
    except redis.ResponseError:
        pass  # the group exists

    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()

    def wait(coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, loop).result()

    nc = wait(nats.connect(env["LAB_NATS_URL"]))

    async def announce(pledge):
        await nc.publish("telethon.paid", pledge.SerializeToString())
        await nc.flush()
        await nc.flush()

    def settle(entry, id):
        pledge = load(r, id).pledge
        try:
            result = bank.Charge(pb.ChargeRequest(pledge=pledge, idempotency_key=id), timeout=lease)
        except grpc.RpcError:
            return  # stays pending, and is claimed again
        r.hset(f"pledge:{id}", "state", "PAID" if result.approved else "DECLINED")
        if result.approved:
            r.hset("paid", id, pledge.cents)
            wait(announce(pledge))
        r.xack("jobs", "workers", entry)

    pool = ThreadPoolExecutor(4)
    while True:
        entries = r.xautoclaim("jobs", "workers", me, int(lease * 2000), count=10)[1]
        if not entries:
            new = r.xreadgroup("workers", me, {"jobs": ">"}, count=10, block=int(lease * 500))
            entries = new[0][1] if new else []
        for entry, fields in entries:
            pool.submit(settle, entry, fields["id"])


RENEW = """
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 0
"""


def reporter(env):
    r = connect(env)
    lease = float(env["LEASE_S"])
    screen = rpc.ScreenStub(grpc.insecure_channel(env["SCREEN_ADDRESS"]))
    me = uuid.uuid4().hex

    def keep_lease(lost):
        while r.eval(RENEW, 1, "leader", me, int(lease * 1000)):
            time.sleep(lease / 3)
        lost.set()

    while True:
        if not r.set("leader", me, nx=True, px=int(lease * 1000)):
            time.sleep(lease / 4)
            continue
        token = r.incr("token")
        lost = threading.Event()
        threading.Thread(target=keep_lease, args=(lost,), daemon=True).start()
        while not lost.is_set():
            total = sum(map(int, r.hvals("paid")))
            try:
                screen.Show(pb.Total(cents=total, token=token), timeout=lease)
            except grpc.RpcError:
                pass
            lost.wait(lease / 3)


def run_telethon(role, env):
    {"api": api, "worker": worker, "reporter": reporter}[role](env)
