"""Model-written faults that produce the symptom of a known misconception, in answers that follow its advice."""

from typing import NamedTuple

from tests.lessons.tour_answers import COUNT_MARKS, MARK, OVERWRITE, PUSH, RENEW, SAVE, TAKE, lines


class LookAlike(NamedTuple):
    """A fault, the misconception that it resembles, and words of the symptom that they share.

    The fault is either a set of replacements in the reference solution, or a wrapper that fits every right answer.
    """

    exercise: str
    resembles: str
    symptom: str
    fault: dict[str, str] | str
    is_quick: bool = False


def wrapper(function: str, parameters: str, *body: str) -> str:
    """Return code that redefines a function. Its body can call the former definition as `right`."""
    return f"\nright = {function}\n" + lines(f"def {function}({parameters}):", *body)


RESET_AT_START = wrapper(
    "worker",
    "rabbit_url, store_url, queue",
    'import redis; redis.Redis.from_url(store_url).delete("sums", "total")',
    "return right(rabbit_url, store_url, queue)",
)
FOR_TEN_MINUTES = lines("async def follow_printing(nc, show):", "await asyncio.wait_for(follow(nc, show), 600)")
REWRITE = 'old = store.lrange("cards", 0, -1); store.delete("cards"); store.rpush("cards", *old, card)'
ONE_LOOKUP = """self.phrase = self.look_up; self.given = phrase; self.is_busy = False
    def look_up(self, language):
        if self.is_busy: raise KeyError(language)
        self.is_busy = True
        try: return self.given(language)
        finally: self.is_busy = False"""
SKIP_LATE = lines(
    "async def skip_some(message):", '    if "-" not in message.subject: await handle(message)', "subscription ="
)
THROUGH_SHARED_KEY = {", amount)": ', store.set("amount", amount) and store.get("amount"))'}
READ = 'document = store.get("document")'
IN_THREAD = """import threading; threading.Thread(target=record, args=(invoice,)).start()
    def record(invoice):
        amount ="""
START_OVER = 'if store.hexists("amounts", invoice): store.decrby("total", amount)\n        store.eval('
FORGET = 'if not book.request.delivery_info["redelivered"]: store.hdel("amounts", invoice)\n        store.eval('
REVOKE_FIRST_LEASE = {
    "def lead(": "leases = []\ndef lead(",
    "token = create(": "leases.append(lease); token = create(",
    "revoke(url, lease)": "revoke(url, leases[0])",
}
WRONG_ERROR_CODE = """
right = Pledges.Get
def get(self, request, context):
    if request.id not in self.statuses: context.abort(grpc.StatusCode.UNAVAILABLE, "no such pledge")
    return right(self, request, context)
Pledges.Get = get
"""

LOOK_ALIKES = [
    LookAlike("T.1", "returns_the_silent", "returned ['ann']", {"timeout]": "timeout] and ['ann']"}, is_quick=True),
    LookAlike("T.2", "gives_up_early", "after call 1", {"except grpc.RpcError": "except TimeoutError"}),
    LookAlike(
        "T.3", "silence_ends_it", "ended while", {"async def follow_printing": f"{FOR_TEN_MINUTES}\nasync def follow"}
    ),
    LookAlike("T.4", "no_fallback", "was down", {"[(first + 1) % 3]": "[first]"}, is_quick=True),
    LookAlike("T.5", "never_expires", "never expires", {RENEW: 'store.persist("leader")'}, is_quick=True),
    LookAlike("T.5", "looks_before_it_writes", "both won", {TAKE: f'store.get("leader") or {TAKE} or {OVERWRITE}'}),
    LookAlike("T.6", "acknowledges_too_early", "we killed your worker", {PUSH: REWRITE}),
    LookAlike(
        "T.7",
        "stores_the_card_again",
        "2 times",
        {SAVE: f"store.rpush(order_id, card); {MARK}"} | COUNT_MARKS,
        is_quick=True,
    ),
    LookAlike("02.1", "one_caller_at_a_time", "while other calls", {"self.phrase = phrase": ONE_LOOKUP}),
    LookAlike("02.1", "bare_exception", "must end with", {'"name must not be empty"': "request.name[0]"}),
    LookAlike("03.1", "integer_division", "wrong result", {"left / right": "left / right if abs(left) > right else 0"}),
    LookAlike(
        "03.1",
        "undeclared_exception",
        "complete CannotCalculate",
        {'"division by zero"': '"cannot divide {} by {}".format(left)'},
    ),
    LookAlike(
        "04.1", "no_wildcard", "did not receive", {"ready()\n": "await subscription.drain(); ready()\n"}, is_quick=True
    ),
    LookAlike(
        "04.1",
        "no_wildcard",
        "did not receive",
        wrapper("subscriber", "nc, prefix, *others", 'return right(nc, "prefix", *others)'),
    ),
    LookAlike("04.1", "star_instead_of_greater", "did not receive", {'.>"': '.*.>"'}, is_quick=True),
    LookAlike(
        "04.1",
        "empties_only_its_own_queue",
        "without handling",
        {"cb=handle": "cb=skip_some", "subscription =": SKIP_LATE},
    ),
    LookAlike(
        "05.1",
        "never_flushes",
        "without sending",
        wrapper("send_events", "options, topic, events", "return right(options, topic, events[3:])"),
    ),
    LookAlike("05.1", "never_flushes", "without sending", {"key=account": "partition=7, key=account"}),
    LookAlike("06.1", "hash_for_one_word", "should not receive", {'"eu.#"': '"eu.#", "*.*.*.eu.#"'}),
    LookAlike(
        "06.1",
        "gone_with_its_readers",
        "0 times",
        {"department, durable=True": 'department, durable=True, arguments={"x-message-ttl": 0}'},
    ),
    LookAlike("08.1", "never_expires", "locked forever", {READ: f'store.set("lock", owner); {READ}'}, is_quick=True),
    LookAlike(
        "08.1",
        "expires_in_a_second_step",
        "locked forever",
        {READ: f'store.persist("lock"); store.pexpire("lock", ttl_ms); {READ}'},
    ),
    LookAlike(
        "08.2", "ends_at_a_break", "unreachable from its start", {"time.sleep(0.1)": "print(revision); time.sleep(0.1)"}
    ),
    LookAlike(
        "08.4",
        "overdraws",
        "bob has 230",
        {'    actions = [{"Put': '    client.update_item(**credit)\n    actions = [{"Put', ', {"Update": credit}': ""},
    ),
    LookAlike("09.2", "no_fencing", "etcd refused", {'"leader", token)': '"leader", lease)'}),
    LookAlike("09.2", "keeps_the_place", "her key 'leader' still existed", REVOKE_FIRST_LEASE),
    LookAlike("09.2", "no_fencing", "overwrote", {'"leader", token)': '"boss", 0)'}),
    LookAlike("09.2", "keeps_the_place", "still exists", {"revoke(url, lease)": "revoke(url, grant(url, 2))"}),
    LookAlike("12.1", "auto_ack", "jobs were lost", {"store.eval(": "channel.queue_purge(queue); store.eval("}),
    LookAlike("12.1", "remembers_in_memory", "was redelivered", RESET_AT_START),
    LookAlike("12.1", "reads_then_writes", "concurrently", THROUGH_SHARED_KEY),
    LookAlike("12.1", "ignores_sigterm", "still running", {"connection.close()": "threading.Event().wait()"}),
    LookAlike(
        "12.2",
        "counts_in_memory",
        "`properties.headers` set to None",
        {'properties.headers = {**headers, "retries": retries + 1}': 'headers["retries"] = retries + 1'},
    ),
    LookAlike(
        "12.2",
        "never_acks",
        "has a changed body",
        {"body=body": 'body=body + b"|"', "handle(body, properties)": 'handle(body.rstrip(b"|"), properties)'},
    ),
    LookAlike("13.1", "acks_early", "was lost", {"amount =": IN_THREAD}),
    LookAlike("13.1", "acks_late_alone", "not read again", {"max_retries=8": "max_retries=0"}),
    LookAlike("13.1", "not_idempotent", "was redelivered", {"store.eval(": START_OVER}),
    LookAlike("13.1", "knows_the_task_only", "sent again", {"store.eval(": FORGET}),
    LookAlike("13.1", "reads_then_writes", "concurrently", THROUGH_SHARED_KEY),
    LookAlike(
        "14.1",
        "strikes_off_unsent",
        "during a call to relay",
        {'key="pack"': 'key="pack" if key == min(pending) else "packs"', "mandatory=True,": ""},
    ),
    LookAlike("14.1", "new_id_each_time", "has no field `id`", {'"id": order, ': ""}, is_quick=True),
    LookAlike("14.1", "new_id_each_time", "decodes to a string", {"body=event": "body=json.dumps(event)"}),
    LookAlike(
        "15.2",
        "aborts_without_logging",
        "no committed row",
        {'NOTHING", [txid]': 'NOTHING", [gid]', ".fetchone()": '.fetchone() or ["abort"]'},
    ),
    LookAlike(
        "16.3",
        "incomplete_context",
        "tracestate",
        {"        headers = {}\n": "        headers = HEADERS\n", "import json\n": "import json\nHEADERS = {}\n"},
    ),
    LookAlike(
        "16.3", "requires_headers", "raised", {"carrier = {name": 'len(headers.get("traceparent")); carrier = {name'}
    ),
    LookAlike("21.1", "no_error_code", "did not report that no pledge", WRONG_ERROR_CODE),
]
