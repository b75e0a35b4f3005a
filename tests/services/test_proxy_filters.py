"""Test the proxy's protocol filters on generated traffic: they change addresses, and nothing else.

Kafka's responses are generated from the message definitions in its own JAR file, independently of the proxy's layouts.
"""

from __future__ import annotations

import json
import random
import re
import struct
import zipfile

import pytest

from labsupport.services import Kafka
from labsupport.services.network.discovery.kafka import KafkaFilter
from labsupport.services.network.discovery.kafka_responses import LAYOUTS
from labsupport.services.network.discovery.nats import GREETING, MAX_LINE_BYTES, NatsFilter
from labsupport.services.network.discovery.redis import RedisFilter

SIZES = {"bool": 1, "int8": 1, "int16": 2, "int32": 4, "int64": 8, "uuid": 16}
SERVERS = [("127.0.0.1", 9092), ("b", 1), ("broker" * 30, 60000)]
TLS_HELLO = bytes.fromhex("1603010200010001fc0303") + bytes(32)


def reroute(address):
    return "127.0.0.1", address[1] % 60001 + 1


def unchanged(address):
    return address


def chunks(data, rng):
    while data:
        size = rng.choice([1, 2, 3, 7, 50, 5000])
        yield data[:size]
        data = data[size:]


def exchange(connection, requests, responses, rng):
    """Pass both directions through a filter in random chunks, and return what the client receives."""
    for chunk in chunks(requests, rng):
        connection.from_client(chunk)
    return b"".join(connection.from_server(chunk) for chunk in chunks(responses, rng))


# ---- Kafka


def sized(message):
    return struct.pack(">i", len(message)) + message


def request(api_key, version, correlation_id, acks=-1):
    """Return a request whose body starts like that of Produce, the only body that the filter reads."""
    return sized(struct.pack(">hhih", api_key, version, correlation_id, 3) + b"lab\0\3tx" + struct.pack(">h", acks))


def varint(value):
    groups = [value >> shift & 127 for shift in range(0, max(value.bit_length(), 1), 7)]
    return bytes([group + 128 for group in groups[:-1]] + groups[-1:])


def versions(text):
    if text == "none":
        return range(0)
    bounds = text.replace("+", "-99").split("-")
    return range(int(bounds[0]), int(bounds[-1]) + 1)


class Encoder:
    """An encoder of a random response. With the same seed, two responses differ only by the effect of `route`."""

    def __init__(self, definition, version, seed, route):
        self.definition = definition
        self.version = version
        self.flexible = version in versions(definition["flexibleVersions"])
        self.rng = random.Random(seed)
        self.route = route

    def response(self, correlation_id):
        return sized(struct.pack(">i", correlation_id) + self.structure([]) + self.structure(self.definition["fields"]))

    def length(self, value, size):
        return varint(value + 1) if self.flexible else value.to_bytes(size, "big", signed=True)

    def structure(self, fields):
        host, port = self.rng.choice([*map(self.route, SERVERS), ("", -1)])
        address = {"Host": self.length(len(host), 2) + host.encode(), "Port": struct.pack(">i", port)}
        data = b""
        tags = {}
        for field in fields:
            if self.version not in versions(field["versions"]):
                continue
            value = address.get(field["name"]) or self.value(field, field["type"])
            if "tag" not in field:
                data += value
            elif self.rng.random() < 0.8:
                tags[field["tag"]] = value
        if not self.flexible:
            return data
        if self.rng.random() < 0.3:
            tags[300] = b"a future field"
        return data + varint(len(tags)) + b"".join(varint(tag) + varint(len(tags[tag])) + tags[tag] for tag in tags)

    def value(self, field, kind):
        if kind in SIZES:
            return self.rng.randbytes(SIZES[kind])
        size = 2 if kind == "string" else 4
        is_nullable = kind == field["type"] and self.version in versions(field.get("nullableVersions", "none"))
        if is_nullable and self.rng.random() < 0.3:
            return self.length(-1, size)
        if kind.startswith("[]"):
            count = self.rng.randrange(4)
            return self.length(count, size) + b"".join(self.value(field, kind[2:]) for _ in range(count))
        if kind in ("string", "records"):
            looks_like_an_address = (b"\n127.0.0.1" + struct.pack(">i", 9092)) * self.rng.choice([0, 1, 20])
            return self.length(len(looks_like_an_address), size) + looks_like_an_address
        return self.structure(field["fields"])


@pytest.fixture(scope="module")
def definitions():
    """Return Kafka's definitions of its messages, by name."""
    (jar,) = [path for path in Kafka()._jars() if path.name.startswith("kafka-clients-")]
    with zipfile.ZipFile(jar) as archive:
        names = [name for name in archive.namelist() if name.endswith(("Request.json", "Response.json"))]
        messages = [json.loads(re.sub(r"(?m)(^|\s)//.*", "", archive.read(name).decode())) for name in names]
    return {message["name"]: message for message in messages}


def test_every_response_with_a_brokers_address_has_a_layout(definitions):
    with_ports = {
        name.removesuffix("Response")
        for name, message in definitions.items()
        if name.endswith("Response")
        and re.search(r'"name": "\w*Port"', json.dumps(message))
        and "broker" in definitions[name.replace("Response", "Request")]["listeners"]
    }
    of_other_processes = {"DescribeQuorum", "StreamsGroupDescribe", "StreamsGroupHeartbeat"}
    assert with_ports - of_other_processes == {layout.name for layout in LAYOUTS.values()}


@pytest.mark.parametrize("name", [layout.name for layout in LAYOUTS.values()])
def test_only_the_addresses_change_in_every_version_of_a_response(definitions, name):
    definition = definitions[f"{name}Response"]
    changed = 0
    for seed in range(25):
        requests = sized(struct.pack(">hhih", 18, 3, -1, -1) + b"\0\4lab\0021\0")
        sent = expected = sized(b"\xff\xff\xff\xffversions")
        for version in versions(definition["validVersions"]):
            requests += request(0, 10, 1000 + version, acks=0) + request(definition["apiKey"], version, version)
            sent += Encoder(definition, version, seed, unchanged).response(version)
            expected += Encoder(definition, version, seed, reroute).response(version)
        connection = KafkaFilter(reroute, pytest.fail, expected=False)
        assert exchange(connection, requests, sent, random.Random(seed)) == expected, f"seed {seed}"
        assert not connection._pending
        changed += sent != expected
    assert changed


def test_a_malformed_kafka_response_is_forwarded_whole_with_a_warning():
    rng = random.Random(0)
    warned = 0
    for _ in range(1000):
        api_key, layout = rng.choice(list(LAYOUTS.items()))
        garbage = sized(bytes(4) + bytes(rng.choices([0, 0, 1, 2, 3, 127, 255], k=rng.randrange(80))))
        following = sized(b"another response")
        warnings = []
        connection = KafkaFilter(reroute, warnings.append, expected=True)
        version = rng.randint(layout.first, layout.newest)
        received = exchange(connection, request(api_key, version, 0), garbage + following, rng)
        assert received[4 + int.from_bytes(received[:4], "big") :] == following
        assert not warnings or received == garbage + following
        warned += len(warnings)
    assert warned > 100


@pytest.mark.parametrize(
    ("sent", "words"), [(request(3, 99, 0), "Metadata v99"), (TLS_HELLO, "encrypted")], ids=["version", "tls"]
)
def test_kafka_traffic_that_cannot_be_rewritten_causes_a_warning(sent, words):
    warnings = []
    connection = KafkaFilter(reroute, warnings.append, expected=True)
    assert exchange(connection, sent, sized(bytes(30)), random.Random(0)) == sized(bytes(30))
    (warning,) = warnings
    assert words in warning and ".pause()" in warning


# ---- NATS


def info(route):
    urls = [f"{host}:{port}" for host, port in map(route, SERVERS)]
    return b"INFO %b\r\n" % json.dumps({"server_id": "N", "connect_urls": urls}, separators=(",", ":")).encode()


def nats_stream(seed, route):
    rng = random.Random(seed)
    data = info(route)
    for _ in range(20):
        payload = rng.choice([b"", b"\r\n" + info(unchanged), rng.randbytes(200)])
        message = b"%b %d\r\n%b\r\n" % (rng.choice([b"MSG a 1", b"HMSG a 1 reply 0"]), len(payload), payload)
        data += rng.choice([message, message, info(route), b"PING\r\n", b"+OK\r\n", b"-ERR 'Stale Connection'\r\n"])
    return data


def test_every_info_is_rewritten_but_no_payload():
    for seed in range(100):
        received = exchange(NatsFilter(reroute, pytest.fail), b"", nats_stream(seed, unchanged), random.Random(seed))
        assert received == nats_stream(seed, reroute), f"seed {seed}"


def test_a_nats_cluster_that_switches_to_tls_causes_a_warning():
    warnings = []
    received = exchange(NatsFilter(reroute, warnings.append), b"", info(unchanged) + TLS_HELLO, random.Random(0))
    assert received == info(reroute) + TLS_HELLO
    assert len(warnings) == 1


def test_malformed_nats_data_is_forwarded_whole():
    rng = random.Random(0)
    parts = [b'"N"}\r\n', b"MSG ", b"-5", b"3", b"\r\n", b"INFO {", b'"connect_urls":', b"[1]", b"}", b"\xff"]
    for _ in range(1000):
        data = GREETING + rng.choice(parts[:2]) + b"".join(rng.choices(parts, k=10))
        connection = NatsFilter(reroute, lambda warning: None)
        assert exchange(connection, b"", data, rng) + connection.release() == data


# ---- Other protocols


def test_an_endless_message_is_not_buffered():
    warnings = []
    assert KafkaFilter(reroute, warnings.append, expected=True).from_server(TLS_HELLO) == TLS_HELLO
    line = b"MSG " + bytes(MAX_LINE_BYTES)
    assert NatsFilter(reroute, warnings.append).from_server(info(unchanged) + line) == info(reroute) + line
    assert len(warnings) == 2


def test_a_redis_clients_query_for_addresses_is_noticed_in_any_chunks():
    for seed in range(50):
        warnings = set()
        commands = b"*1\r\n$4\r\nPING\r\n*2\r\n$7\r\ncluster\r\n$5\r\nslots\r\n"
        exchange(RedisFilter(reroute, warnings.add), commands, b"", random.Random(seed))
        assert "Redis Cluster" in warnings.pop()


def test_other_protocols_are_neither_changed_nor_held_back():
    rng = random.Random(0)
    postgresql = sized(b"\0\3\0\0user\0lab\0application_name\0" + b"x" * 200)
    zookeeper = sized(bytes(45))
    thrift = sized(b"\x80\1\0\1\0\0\0\4find" + bytes(5))
    openings = [b"", postgresql, zookeeper, thrift, TLS_HELLO, b"AMQP\0\0\t\1", b"*1\r\n$4\r\nINFO\r\n", b"INFO {"]
    openings += [sized(struct.pack(">hh", 18, version) + bytes(20)) for version in range(5)]  # 18 is ApiVersions.
    for opening in openings * 30:
        data = opening + rng.randbytes(rng.randrange(100))
        kafka = KafkaFilter(reroute, pytest.fail, expected=False)
        for connection in (kafka, NatsFilter(reroute, pytest.fail), RedisFilter(reroute, pytest.fail)):
            connection.from_client(opening)
            for chunk in chunks(data, rng):
                assert connection.from_server(chunk) == chunk
                connection.from_client(chunk)
