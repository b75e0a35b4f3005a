"""An example of a check against a real broker: it kills the learner's worker just before a write to Redis.

The learner's code connects through the wiretap, `self.wire`, which records each protocol message and can hold one back.
The check then inspects the server over a connection of its own. docs/writing-an-exercise.md has the rules that keep a
verdict right, and docs/api/checks.md describes each method. This advice helps with a check of your own.

Inputs and faults:

- Take names and orders from `self.inputs`. Its `several` and `interleaved` generate them from the seed, and a failing
  verdict lists them.
- If the statement says "many" or "much later", give it a modest number. `self.worker.advance(3600)` moves the clock of
  the learner's code by an hour, and `skip_sleeps()` lets its pauses pass at once. Servers and client libraries keep the
  real time.
- To inject a fault at every step of any design, loop over `self.each_message(start, is_done, wanted)`.
- If a design may never get into the case's situation, report it with `self.reached("a message is held", held.reached)`,
  or wait for it with `self.reach`. A case that misses such a goal is shown as not applicable.
- A learner sees every message, and each one that the check holds, releases or drops. Describe the check's other actions
  with `self.wire.show("check: restarts the store")`.

Waiting:

- `until` fails the answer after 4 s of silence or 20 s in total. Override `facts` with a query to the server, so that
  the check can tell a slow server from a slow answer.
- Stop an endless worker with `self.kill(self.worker, None, "the case is over")`, or it takes the next case's messages.
- Release a held message before its client times out.

Select a message by its `kind`, by its `name` in the protocol, or with `event.concerns([text])`. These are the kinds:

- With Redis, and for writes to a NATS key-value bucket, the learner's code sends "command", and the server "reply".
- With RabbitMQ and NATS, the learner's code sends "publish", "ack", "retry" (reject and redeliver), "refuse" (reject
  permanently) and "leave" (unsubscribe). The server sends "deliver". RabbitMQ also sends "ack" for a publisher confirm.
- The wiretap also decodes Kafka, ZooKeeper, Cassandra, PostgreSQL and HTTP. Print `self.events` to see their messages.

Other brokers:

- The grader reuses RabbitMQ, so get an empty virtual host with `self.keep_open(Queues.of(self.run))`. Before you count
  messages, wait until `take_back(queue)` reports that the broker has requeued them. Bodies are `bytes`.
- For NATS, write an `async` driver, and query the server with `asyncio.run` and a new connection each time. Give a
  JetStream consumer `ack_wait=1`, because the default of 30 s outlasts the wait for a redelivery.
"""

import redis

from labsupport.authoring import Redis, Stage, production_case, situation


def run_worker(given, tell, url):
    given.ship_orders(redis.Redis.from_url(url, decode_responses=True))


class ShippingCheck(Stage):
    passed = "every order was shipped, even after a crash"

    def begin(self) -> None:
        server = self.keep_open(self.run.lend(Redis))
        self.client = self.keep_open(redis.Redis.from_url(server.url, decode_responses=True))
        self.tapped_url = self.wire.relay(server.url, "worker")

    def before_each(self) -> None:
        self.order = f"order-{self.run.random.randrange(10_000)}"
        self.client.flushall()
        self.client.xadd("orders", {"order": self.order})
        self.client.xgroup_create("orders", "shipping", id="0")
        self.story("orders", "shipped")  # A long verdict prefers the messages that mention either key.

    def facts(self) -> list[str]:
        return [f"unacknowledged entries: {self.pending()}"]

    def pending(self) -> int:
        return self.client.xpending("orders", "shipping")["pending"]

    def require_shipment(self, misconception: str = "") -> None:
        self.launch("worker", run_worker, url=self.tapped_url).result()
        is_shipped = self.client.sismember("shipped", self.order)
        self.must(is_shipped, misconception=misconception, sentence=f"{self.order} was not shipped")
        self.must(self.pending() == 0, misconception="", sentence="an entry was never acknowledged", requirement=2)

    @situation("no failures", requirement=1)
    def no_failures(self) -> None:
        self.require_shipment()

    @situation("the worker is killed before its write", requirement=1)
    def killed_before_write(self) -> None:
        held = self.wire.stop_at(lambda event: event.sent and event.name == "SADD")
        self.worker = self.launch("worker", run_worker, url=self.tapped_url)
        self.until(lambda: held.reached, what="the worker to send SADD")
        self.kill(self.worker, held, "the write never arrives")
        self.require_shipment(misconception="ignores_pending" if self.pending() else "acks_too_early")

    @production_case("an entry is malformed")
    def malformed_entry(self) -> None:
        self.client.xadd("orders", {"odrer": "misspelled"})
        self.require_shipment()
