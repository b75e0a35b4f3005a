"""All keys that its author could think of, one by one."""

SEVERITIES = ("info", "warning", "error")
PATTERNS = {
    "billing": [f"{region}.payment.{severity}" for region in ("eu", "us") for severity in SEVERITIES],
    "europe": [f"eu.{kind}.{severity}" for kind in ("payment", "login", "fire") for severity in SEVERITIES],
    "on-call": ["eu.payment.error", "us.payment.error", "eu.fire.info", "us.fire.info"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "direct")
    channel.queue_declare(department)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
