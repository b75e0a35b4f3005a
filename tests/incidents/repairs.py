"""Model-written repairs of each cause, which use only what a learner has. The caller restarts the programs."""

import contextlib
import re

import pika

from labsupport import incident
from labsupport.incidents.catalogue import SCENARIOS
from labsupport.node.verdict import Outcome
from tests.support.waiting import until


def seed_of(lesson, cause):
    return 1 + [each.name for each in SCENARIOS[lesson].causes].index(cause)


@contextlib.contextmanager
def alerting(lesson, cause):
    outage = incident(lesson, seed=seed_of(lesson, cause))
    try:
        until(lambda: "ALERT" in repr(outage), "the alert")
        yield outage
    finally:
        outage.stop()


def verdict(outage, cause):
    """Return the first verdict that is not unknown. Only a busy machine causes a second request."""
    for _ in range(6):
        result = outage.resolve(cause)
        if result.outcome is not Outcome.UNKNOWN:
            break
    return result


def set_number(outage, name, value):
    old = re.search(rf"{re.escape(name)}\W+[\d.]+\W", (outage.folder / "settings.py").read_text())[0]
    outage.edit("settings.py", old, re.sub(r"[\d.]+(?=\W$)", str(value), old))


def restore_field_numbers(outage):
    outage.edit("depot.proto", "items = 5", "items = 4")
    outage.edit("depot.proto", "gift_wrap = 4", "gift_wrap = 5")


def skip_unparsable_messages(outage):
    skip = "    except ValueError:\n        consumer.commit(message)\n        return\n"
    outage.edit("billing.py", "    except Exception as error:\n", f"{skip}    except Exception as error:\n")


def reset_offsets(outage, how, topic="orders"):
    outage.stop_programs()
    outage.server.cli(f"kafka-consumer-groups.sh --group billing --topic {topic} --reset-offsets {how} --execute")


def separate_groups(outage):
    outage.edit("settings.py", '"client.id": "analytics"', '"group.id": "analytics"')
    reset_offsets(outage, "--to-earliest")


def other_member(outage):
    return (int(re.search(r"ETCD_MEMBERS\[(\d)\]", (outage.folder / "settings.py").read_text())[1]) + 1) % 3


def etcdctl(outage, command):
    """Send a command to two members, because one of them may be isolated."""
    for url in outage.server.urls[:2]:
        outage.server.cli(f"etcdctl {command} --endpoints={url} --command-timeout=3s")


def use_another_member(outage):
    member = other_member(outage)
    outage.edit("settings.py", f"ETCD_MEMBERS[{(member - 1) % 3}]", f"ETCD_MEMBERS[{member}]")


@contextlib.contextmanager
def amqp_channel(outage):
    with pika.BlockingConnection(pika.URLParameters(outage.server.url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield channel


def move_first_retry(outage):
    with amqp_channel(outage) as channel:
        method, _, body = channel.basic_get("invoices.retry")
        if method is not None:
            channel.basic_publish("", "invoices", body, pika.BasicProperties(delivery_mode=2))
            channel.basic_ack(method.delivery_tag)


REPAIRS = {
    "02": {
        "thread pool exhausted": lambda outage: set_number(outage, "DEPOT_MAX_WORKERS", 16),
        "reused request ids": lambda outage: outage.edit(
            "checkout.py", 'f"{client_id}/{next(request_numbers)}"', "f\"for-{order['id']}\""
        ),
        "deadline too short": lambda outage: set_number(outage, "SHIP_TIMEOUT_S", 30),
        "mismatched field numbers": restore_field_numbers,
    },
    "05": {
        "rebalance loop": lambda outage: set_number(outage, "max.poll.interval.ms", 300000),
        "shared group id": separate_groups,
        "poison message": skip_unparsable_messages,
        "open transaction": lambda outage: set_number(outage, "IMPORT_BATCH_SIZE", 1),
    },
    "09": {
        "leader key without a lease": lambda outage: etcdctl(outage, "del scheduler/leader"),
        "lease expires during work": lambda outage: set_number(outage, "LEASE_TTL_S", 20),
        "isolated etcd member": use_another_member,
        "tokens went backward": lambda outage: (outage.folder / "highest_token.txt").write_text("0"),
    },
    "12": {
        "missing acknowledgement": lambda outage: outage.edit(
            "worker.py", 'invoice", job["id"])\n            return\n', 'invoice", job["id"])\n'
        ),
        "blocked delay queue": move_first_retry,
        "unlimited prefetch": lambda outage: set_number(outage, "PREFETCH_COUNT", 1),
        "poison message": lambda outage: outage.edit("worker.py", "requeue=True", "requeue=False"),
    },
}


def purge_queues(outage):
    def is_empty():
        with amqp_channel(outage) as channel:
            for queue in ("invoices.retry", "invoices"):
                channel.queue_purge(queue)
        return not any(sum(outage.server.queue_depth(queue, 60)) for queue in ("invoices.retry", "invoices"))

    until(is_empty, "the queues to be empty")


# The gRPC system has no stored backlog to delete, so its checkout skips the orders that are waiting when it starts.
DROP_BACKLOG = {
    "02": lambda outage: outage.edit(
        "checkout.py", "sent = set()", 'sent = {order["id"] for order in backend.waiting_orders("web")}'
    ),
    "05": lambda outage: reset_offsets(outage, "--to-latest"),
    "09": lambda outage: etcdctl(outage, "del orders/ --prefix"),
    "12": purge_queues,
}
