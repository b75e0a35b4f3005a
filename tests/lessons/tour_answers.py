"""Model-written answers to the tour's tasks. Each is a set of replacements in one right answer of this file."""

FROM_EARLIER_CELLS = """
import asyncio, json, pickle, threading, time, zlib, grpc, pika, redis
def shard_of(key, count): return zlib.crc32(key.encode()) % count
def connect(url): return pika.BlockingConnection(pika.URLParameters(url))
seen = []
"""
ACK = "channel.basic_ack(delivery.delivery_tag)"
PUSH = 'store.rpush("cards", card)'
LOOP = "async for message in subscription.messages:"
SHOW = "show(city, message.data.decode())"
TAKE = 'store.set("leader", name, nx=True, ex=3)'
OVERWRITE = 'store.set("leader", name, ex=3)'
RENEW = 'store.expire("leader", 3)'
SAVE = 'store.hset("cards", order_id, card)'
COUNT = 'store.hlen("cards")'
MARK = 'store.sadd("ids", order_id)'
COUNT_MARKS = {COUNT: 'store.scard("ids")'}
COUNT_LIST = {COUNT: 'store.llen("cards")'}
RIGHT = {
    "T.1": """
def live_workers(heartbeats, now, timeout):
    return [name for name, sent_at in heartbeats.items() if now - sent_at <= timeout]
""",
    "T.2": """
def greet(stub, request):
    for attempt in (1, 2, 3):
        try:
            return stub.SayHello(request, timeout=1).message
        except grpc.RpcError as error:
            if attempt == 3:
                raise
""",
    "T.3": f"""
async def follow_printing(nc, show):
    subscription = await nc.subscribe("cards.*.printed")
    {LOOP}
        city = message.subject.split(".")[1]
        {SHOW}
""",
    "T.4": """
def put(stores, key, value):
    first = shard_of(key, 3)
    for index in (first, (first + 1) % 3):
        stores[index].set(key, value)
def get(stores, key):
    first = shard_of(key, 3)
    try:
        return stores[first].get(key)
    except redis.ConnectionError:
        return stores[(first + 1) % 3].get(key)
""",
    "T.5": f"""
def campaign(store, name):
    {TAKE}
    if store.get("leader") == name:
        return {RENEW}
    return False
""",
    "T.6": f"""
def card_worker(broker_url, store_url):
    channel = connect(broker_url).channel()
    store = redis.Redis.from_url(store_url)
    for delivery, _properties, body in channel.consume("orders"):
        card = "Hello, " + body.decode()
        {PUSH}
        {ACK}
""",
    "T.7": f"""
def save_card(store, order_id, card):
    {SAVE}
def count_cards(store):
    return {COUNT}
""",
}


def source_of(task: str, replacements: dict[str, str]) -> str:
    source = RIGHT[task]
    for old, new in replacements.items():
        assert old in source
        source = source.replace(old, new)
    return FROM_EARLIER_CELLS + source


def lines(*statements: str) -> str:
    """Join statements of a function's body."""
    return "\n    ".join(statements)


IS_STORED = 'card.encode() in store.lrange("cards", 0, -1)'
CALLBACK = {'subscription = await nc.subscribe("cards.*.printed")': "", LOOP: "async def handle(message):"}
SUBSCRIBE = 'await nc.subscribe("cards.*.printed", cb=handle)'
POLL = lines("while True:", "    try: message = await subscription.next_msg()", "    except asyncio.TimeoutError:")
IDLE = lines('"orders", inactivity_timeout=30):', "    if body is None:")
CACHED_GET = """def get(stores, key):
    if key not in dict(seen):
        seen.append((key, read(stores, key)))
    return dict(seen)[key]
"""
WATCHING = """
def campaign(store, name):
    def attempt(pipeline):
        if pipeline.get("leader") in (None, name):
            pipeline.multi()
            pipeline.set("leader", name, ex=3)
    return bool(store.transaction(attempt, "leader"))
"""
SHARE = 'digest = zlib.crc32(card.encode()); store.hset("texts", digest, card)'
POINT = 'store.hset("cards", order_id, digest)'
BLOB = 'json.loads(store.get("cards") or "{}")'
IN_ONE_STRING = {COUNT: f"len({BLOB})", SAVE: f'store.set("cards", json.dumps({BLOB} | {{order_id: card}}))'}
PREFIXED = {".set(key": '.set("card:" + key', ".get(key": '.get("card:" + key'}
HASHED = {".set(key": ".set(shard_of(key, 10**9)", ".get(key": ".get(shard_of(key, 10**9)"}
ENCODED = {
    "value)\n": "value[::-1])\n",
    "def get": "def get(stores, key): return (value := read(stores, key)) and value[::-1]\ndef read",
}
LEAVES_OLD_VERSIONS = """
def put(stores, key, value):
    entry = json.dumps([newest(stores, key)[0] + 1, value])
    for step in (0, 1): stores[shard_of(value, 3) - step].set(key, entry)
def newest(stores, key):
    found = [[0, None]]
    for store in stores:
        try: found.append(json.loads(store.get(key) or "[0]"))
        except redis.ConnectionError: pass
    return max(found)
def get(stores, key): return newest(stores, key)[1]
"""
SECOND_JOB_FIRST = """second_is_stored = threading.Event()
    def work(tag, card):
        if tag == 1 and not store.exists("cards"): second_is_stored.wait()
        store.rpush("cards", card)
        second_is_stored.set()
        channel.connection.add_callback_threadsafe(lambda: channel.basic_ack(tag))
    for delivery"""
THREADED = {
    PUSH: "threading.Thread(target=work, args=(delivery.delivery_tag, card)).start()",
    ACK: "",
    "for delivery": SECOND_JOB_FIRST,
}
# Each thread reports its job to the connection's thread, which acknowledges all jobs up to `last` at once.
IN_BATCHES = """finished, acknowledged = set(), [0]
    def finish(tag):
        finished.add(tag)
        last = max(n for n in range(max(finished) + 1) if finished.issuperset(range(1, n + 1)))
        if last > acknowledged[0]:
            acknowledged[0] = last
            channel.basic_ack(last, multiple=True)
    def work(tag, card):
        store.rpush("cards", card)
        channel.connection.add_callback_threadsafe(lambda: finish(tag))
    for delivery"""
THREADED_BATCHES = THREADED | {"for delivery": IN_BATCHES}
FROM_INBOX = """def finish():
        while name := store.lindex("inbox", 0):
            store.pipeline().rpush("cards", b"Hello, " + name).lpop("inbox").execute()
    finish()
    for delivery"""

# Each mistake has the requirement that it breaks, its diagnosis, and words of the assertion that must reject it.
MISTAKES = [
    ("T.1", 1, "returns_the_silent", "now=100", {"<=": ">"}),
    ("T.1", 1, "", "'bob': 47", {"<=": "<"}),
    ("T.1", 1, "", "returned ['bob']", {"<= timeout": "<= min(timeout, 3)"}),
    ("T.1", 1, "", "'bob': 11", {"timeout]": "timeout] or list(heartbeats)"}),
    ("T.1", 1, "", "now=50.5", {"now - sent_at": "int(now - sent_at)"}),
    ("T.1", 1, "", "returned None", {"return": "if heartbeats: return"}),
    ("T.2", 1, "", "text of the greeting", {".message": ""}),
    ("T.2", 1, "", "not a HelloRequest", {"(request, timeout": "(request.name, timeout"}),
    ("T.2", 1, "", "sent no request", {"stub.SayHello(request, timeout=1).message": '"Hello, " + request.name'}),
    ("T.2", 1, "", "called again", {"return": "text =", "raise": lines("raise", "return text")}),
    ("T.2", 2, "no_deadline", "forever", {", timeout=1": ""}),
    ("T.2", 2, "", "for 1.1 s", {"timeout=1": "timeout=1.1"}),
    ("T.2", 3, "gives_up_early", "after call 2", {"== 3": "== 2"}),
    ("T.2", 3, "", "fourth call", {"(1, 2, 3)": "iter(int, 1)"}),
    ("T.2", 3, "gives_up_early", "UNAVAILABLE", {"== 3": '== 3 or error.code().name != "DEADLINE_EXCEEDED"'}),
    ("T.2", 4, "hides_the_failure", "returned None", {"== 3": '== 3 and error.code().name != "UNAVAILABLE"'}),
    ("T.2", 3, "gives_up_early", "after call 1", {"attempt == 3": "seen.append(error) or len(seen) == 3"}),
    ("T.2", 3, "", "already passed", {"for": lines("end = time.time() + 1", "for"), "=1)": "=end - time.time())"}),
    ("T.2", 4, "hides_the_failure", "returned None", {"raise": "pass"}),
    ("T.2", 4, "raises_another_error", "error of the last call", {"raise": 'raise grpc.RpcError("all three failed")'}),
    (
        "T.2",
        4,
        "raises_another_error",
        "error of the last call",
        {"if ": "if seen.append(error) or ", "raise": "raise seen[0]"},
    ),
    ("T.3", 1, "passes_bytes", "b'Ada'", {".decode()": ""}),
    ("T.3", 1, "", "too often", {SHOW: f"{SHOW}; {SHOW}"}),
    ("T.3", 1, "", "no call of show", {"*": "paris"}),
    ("T.3", 1, "", "Zoë", {"message.data.decode()": "str(message.data)[2:-1]"}),
    ("T.3", 1, "", "second message", {SHOW: f"if seen[-1:] != [message.data]: {SHOW}; seen.append(message.data)"}),
    (
        "T.3",
        1,
        "silence_ends_it",
        "no card was printed",
        {LOOP: "while message := await subscription.next_msg(timeout=600):"},
    ),
    ("T.3", 1, "", "quiet hour", {LOOP: f"{POLL.replace('()', '(60)')} return"}),
    ("T.3", 1, "blocks_the_loop", "no call", CALLBACK | {SHOW: lines(SHOW, SUBSCRIBE, "while True: time.sleep(1)")}),
    ("T.3", 2, "", "lima.ordered", {"*.printed": ">"}),
    ("T.3", 2, "", "posters", {"cards.": "*."}),
    ("T.3", 2, "", "misprinted", {"*.printed": ">", SHOW: f'if "printed" in message.subject: {SHOW}'}),
    (
        "T.4",
        1,
        "",
        "after put",
        {"def get": f"{CACHED_GET}def read"},
    ),
    ("T.4", 1, "", "after put", {"set(key, value)": "set(key, value, nx=True)"}),
    ("T.4", 1, "", "another process", {"shard_of(key, 3)": "hash(key) % 3"}),
    ("T.4", 1, "", "a put of an empty string", {".get(key)": ".get(key) or None"}),
    ("T.4", 1, "", "never stored, get(stores, 'Zoe')", {".get(key)": '.get(key) or ""'}),
    ("T.4", 1, "", "expiry time", {"set(key, value)": "set(key, value, ex=600)"}),
    (
        "T.4",
        1,
        "",
        "raised",
        {"try:": lines("if not all(s.get(key) for s in stores): raise redis.ConnectionError", "try:")},
    ),
    ("T.4", 2, "", "on 1 of 3", {"first + 1": "first"}),
    ("T.4", 2, "", "on 3 of 3", {"(first, (first + 1) % 3)": "range(3)"}),
    ("T.4", 2, "", "on 3 of 3", HASHED | {"(first, (first + 1) % 3)": "range(3)"}),
    ("T.4", 2, "", "on 3 of 3", HASHED | ENCODED | {"(first, (first + 1) % 3)": "range(3)"}),
    ("T.4", 2, "", "on 3 of 3", {RIGHT["T.4"]: LEAVES_OLD_VERSIONS}),
    ("T.4", 2, "", "on 1 of 3", ENCODED | {"first + 1": "first"}),
    ("T.4", 1, "", "expiry time", {"set(key, value)": "set(key, value, ex=600)"} | PREFIXED),
    ("T.4", 2, "", "no keys", {"shard_of(key, 3)": "0"}),
    ("T.4", 3, "no_fallback", "was down", {"redis.ConnectionError": "ConnectionError"}),
    ("T.4", 3, "", "server 2 was down", {"[(first + 1) % 3]": "[2 if first == 1 else 1]"}),
    ("T.5", 1, "never_expires", "never expires", {", ex=3": "", RENEW: "True"}),
    ("T.5", 1, "", "not 3 s", {"3": "4"}),
    ("T.5", 1, "", "not 3 s", {"3": "2"}),
    ("T.5", 1, "", "does not exist", {'"leader"': '"lease"'}),
    ("T.5", 1, "", "returned False", {f"return {RENEW}": RENEW}),
    ("T.5", 2, "", "had run out", {TAKE: f"while not {TAKE}: time.sleep(0.1)"}),
    ("T.5", 2, "", "took the lease away", {"nx=True, ": ""}),
    ("T.5", 2, "", "Ann leads", {"False": "True"}),
    ("T.5", 2, "", "Annie leads", {'store.get("leader") == name': 'name in store.get("leader")'}),
    ("T.5", 2, "", "Annie leads", {TAKE: f"if {TAKE}: seen.append(name)", "== name": "== name or seen"}),
    ("T.5", 2, "", "shortened", {"False": 'not store.expire("leader", 1)'}),
    ("T.5", 2, "renews_a_rival", "extended", {"return False": RENEW}),
    ("T.5", 2, "renews_a_rival", "extended", {"return False": 'store.persist("leader")'}),
    ("T.5", 3, "", "not 3 s", {RENEW: "True"}),
    ("T.5", 3, "", "lost her lease", {TAKE: f"if {TAKE}: return True", RENEW: f'store.delete("leader") and {TAKE}'}),
    ("T.5", 4, "looks_before_it_writes", "both won", {TAKE: f'store.get("leader") or {OVERWRITE}'}),
    (
        "T.5",
        4,
        "",
        "neither",
        {TAKE: lines('if store.incr("turn") > 1: return False', 'if store.getdel("turn") != "1": return False', TAKE)},
    ),
    (
        "T.5",
        4,
        "",
        "holds 'Ann'",
        {TAKE: 'if not store.get("leader"): return not store.set("leader", name, ex=3, get=True)'},
    ),
    ("T.6", 1, "", "one greeting for each", {PUSH: f"if not {IS_STORED}: {PUSH}"}),
    ("T.6", 1, "", "one greeting for each", {"body.decode()": "str(body)"}),
    ("T.6", 1, "", "did not append", {"rpush": "lpush"}),
    ("T.6", 1, "", "keep waiting", {'"orders"):': f"{IDLE} break"}),
    ("T.6", 2, "", "acknowledgement", {ACK: ""}),
    ("T.6", 2, "", "acknowledgement", {ACK: f"if not delivery.redelivered: {ACK}"}),
    ("T.6", 2, "wrong_delivery_tag", "not an integer", {ACK: "channel.basic_ack(delivery)"}),
    ("T.6", 2, "wrong_delivery_tag", "unknown delivery tag", {ACK: "channel.basic_ack(1)"}),
    ("T.6", 2, "wrong_delivery_tag", "unknown", {"channel.basic_ack": "connect(broker_url).channel().basic_ack"}),
    ("T.6", 1, "", "unknown delivery tag", {ACK: "channel.basic_nack(99)"}),
    ("T.6", 1, "", "not an integer", {ACK: 'channel.basic_qos(prefetch_count="1")'}),
    ("T.6", 3, "acknowledges_too_early", "was lost", {ACK: "", PUSH: f"{ACK}; {PUSH}"}),
    ("T.6", 3, "acknowledges_too_early", "was lost", {ACK: "", '"orders"': '"orders", auto_ack=True'}),
    ("T.6", 3, "acknowledges_too_early", "Vint's order", {ACK: "channel.basic_ack(multiple=True)"}),
    (
        "T.6",
        3,
        "acknowledges_too_early",
        "Zoë's order",
        {PUSH: "", ACK: f'{ACK}; store.rpush("inbox", body); finish()', "for delivery": FROM_INBOX},
    ),
    ("T.6", 3, "acknowledges_too_early", "Vint's order", {PUSH: 'store.eval("", 0, body)', ACK: f"{ACK}; {PUSH}"}),
    (
        "T.6",
        3,
        "acknowledges_multiple",
        "Whitfield's order",
        THREADED_BATCHES | {"finished.issuperset(range(1, n + 1))": "n in finished"},
    ),
    ("T.6", 3, "acknowledges_twice", "already deleted", {'"orders"': '"orders", auto_ack=True'}),
    ("T.6", 3, "", "now lacks", {PUSH: f"if not (delivery.redelivered and {IS_STORED}): {PUSH}"}),
    ("T.7", 1, "", "returned 1", {SAVE: 'store.sadd("cards", card)', COUNT: 'store.scard("cards")'}),
    ("T.7", 1, "", "does not hold", {SAVE: MARK} | COUNT_MARKS),
    ("T.7", 1, "", "only once", {SAVE: f'store.sadd("cards", card); {MARK}'} | COUNT_MARKS),
    ("T.7", 1, "", "only once", {SAVE: f'{SHARE}; store.hset("cards", order_id, time.time())'}),
    ("T.7", 3, "counts_in_two_steps", "other data", {SAVE: lines(SHARE, f"if {MARK}: {POINT}")} | COUNT_MARKS),
    ("T.7", 1, "", "returned None", {COUNT: f"{COUNT} or None"}),
    ("T.7", 1, "", "different orders", {SAVE: f'if order_id not in str(store.hkeys("cards")): {SAVE}'}),
    ("T.7", 1, "races_between_commands", "returned 1", IN_ONE_STRING),
    ("T.7", 2, "stores_the_card_again", "2 times", {SAVE: f"{PUSH}; {MARK}"} | COUNT_MARKS),
    ("T.7", 2, "", "returned 3", {SAVE: PUSH} | COUNT_LIST),
    (
        "T.7",
        2,
        "races_between_commands",
        "returned 2",
        {SAVE: lines("card += order_id + '.'", f'if card not in store.lrange("cards", 0, -1): {PUSH}')} | COUNT_LIST,
    ),
    ("T.7", 3, "counts_in_two_steps", "does not hold", {SAVE: f"if {MARK}: {PUSH}"} | COUNT_MARKS),
    ("T.7", 3, "counts_in_two_steps", "returned 0", {SAVE: f"if {MARK}: {PUSH}"} | COUNT_LIST),
    (
        "T.7",
        3,
        "counts_in_two_steps",
        "2 times",
        {SAVE: f'if not store.sismember("ids", order_id): {PUSH}; {MARK}'} | COUNT_MARKS,
    ),
]
# Each of these passes, with these words in its remark or without a remark.
OTHER_DESIGNS = [
    ("T.1", "a set", {"[": "{", "]": "}"}),
    (
        "T.1",
        "changes",
        {"sent_at in heartbeats.items()": "sent_at in [heartbeats.popitem() for _ in list(heartbeats)]"},
    ),
    ("T.2", "", {"(request, timeout=1)": ".future(request, 1).result()"}),
    ("T.2", "", {"== 3": '== 3 or error.code().name not in ("UNAVAILABLE", "DEADLINE_EXCEEDED")'}),
    ("T.2", "", {"raise": lines("raise", "    time.sleep(10 * attempt)")}),
    ("T.3", "", {"*.printed": ">", "show(city": 'if message.subject.endswith(".printed"): show(city'}),
    ("T.3", "", {LOOP: f"{POLL} continue"}),
    ("T.3", "", CALLBACK | {SHOW: lines(SHOW, SUBSCRIBE)}),
    ("T.4", "", {"first + 1": "first - 1"}),
    ("T.4", "", PREFIXED),
    ("T.4", "", HASHED | ENCODED),
    ("T.4", "", {".set(key": '.hset("cards", key', ".get(key": '.hget("cards", key'}),
    ("T.5", "", {TAKE: f"if {TAKE}: return True", 'expire("leader", 3)': 'set("leader", name, xx=True, px=3000)'}),
    ("T.5", "no expiry time", {", ex=3": ""}),
    ("T.5", "`None`", {"return False": ""}),
    ("T.5", "", {RIGHT["T.5"]: WATCHING}),
    ("T.6", "", {'channel.consume("orders")': 'filter(any, iter(lambda: channel.basic_get("orders"), None))'}),
    ("T.6", "", {'"orders"):': f"{IDLE} continue", "(broker_url)": '(broker_url + "?heartbeat=600")'}),
    ("T.6", "", THREADED),
    ("T.6", "", THREADED_BATCHES),
    ("T.6", "", {PUSH: 'store.rpush("inbox", body)', ACK: f"{ACK}; finish()", "for delivery": FROM_INBOX}),
    ("T.6", "", {PUSH: """store.eval("redis.call('RPUSH', 'cards', 'Hello, ' .. ARGV[1])", 0, body)"""}),
    ("T.7", "", {SAVE: f"store.set(order_id, card); {MARK}"} | COUNT_MARKS),
    ("T.7", "", {SAVE: f"{SAVE}; store.set(order_id, pickle.dumps(card))"}),
    ("T.7", "", {SAVE: 'store.zadd("cards", {order_id + card: 0})', "hlen": "zcard"}),
    ("T.7", "", IN_ONE_STRING | {"store.set": 'with store.lock("lock", timeout=60, sleep=0.01): store.set'}),
    ("T.7", "", {SAVE: lines(SHARE, POINT)}),
    ("T.7", "every key", {SAVE: "store.set(order_id, card)", COUNT: "len(store.keys())"}),
    ("T.7", "expiry time", {SAVE: f'{SAVE}; store.expire("cards", 86400)'}),
]
# Each slip has words of the only line that a card may blame, and words that the card must have exactly once.
SLIPS = [
    ("T.1", ".item()", "AttributeError", {".items": ".item"}),
    ("T.1", "limit", "is not defined", {"<= timeout": "<= limit"}),
    ("T.2", "raise error", "UnboundLocalError", {"raise": lines("pass", "raise error")}),
    ("T.3", "nc.subscribe", "is never awaited", {"await nc": "nc"}),
    (
        "T.3",
        "cb=handle",
        "must use coroutine",
        CALLBACK | {"async def handle": "def handle", SHOW: lines(SHOW, SUBSCRIBE)},
    ),
    ("T.3", "[2]", "IndexError", {"*.printed": ">", SHOW: f'if message.subject.split(".")[2] == "printed": {SHOW}'}),
    ("T.5", ".decode()", "AttributeError", {" == name": ".decode() == name"}),
    ("T.6", "+ body", "TypeError", {".decode()": ""}),
    ("T.7", "llen", "WRONGTYPE", COUNT_LIST),
]
