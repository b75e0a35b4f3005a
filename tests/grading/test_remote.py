"""Remote workers give the same marks as local grading, despite failures. The tests use real RabbitMQ and Redis."""

from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import re
import socket
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pika
import psutil
import pytest
import redis
import yaml

from labsupport import RabbitMQ, Redis, cli, environment
from labsupport.errors import ServiceError, SetupError
from labsupport.instructor.grading.execution.orders import Code, Judgment, Order, Reply
from labsupport.instructor.grading.fingerprint import fingerprint
from labsupport.instructor.grading.journal import Journal
from labsupport.instructor.grading.remote import addresses, command
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.instructor.grading.term.ledger import Ledger
from labsupport.node.verdict import Outcome, Verdict
from labsupport.services.network import ports
from labsupport.submissions.attempts import Part
from tests.grading.classes import RIGHT, graded, outcomes
from tests.grading.machines import Command, forwarding
from tests.grading.test_grade import hand_in, verdicts
from tests.support.waiting import LIMIT_S, until

environment.add("celery")

from labsupport.instructor.grading.remote import pool, worker  # noqa: E402
from labsupport.instructor.grading.remote.broker import Broker  # noqa: E402
from labsupport.instructor.grading.remote.store import Store  # noqa: E402

MODULES = ("grading_course",)
ONLY = ("99.1", "99.2")
ORDER = Order(exercises={"99.1": Code((Part("x-99-1", RIGHT["99.1"]),))}, seed=7)
SLOW = {**RIGHT, "99.1": f"import time\ntime.sleep(1)\n{RIGHT['99.1']}"}
WRONG = {**SLOW, "99.1": SLOW["99.1"].replace("max(self.time, time)", "self.time")}
# This answer reports in its verdict whether it can see the password or reach the test's servers.
SEARCH = """
import glob, os, socket
seen = [repr(dict(os.environ))]
for path in glob.glob("/proc/*/cmdline") + glob.glob("/proc/*/environ"):
    try:
        seen.append(open(path, errors="replace").read())
    except OSError:
        pass
found = [secret for secret in {reversed_secrets} if secret[::-1] in "".join(seen)]
reached = [port for port in {ports} if socket.socket().connect_ex(("127.0.0.1", port)) == 0]
raise ValueError(f"searched {{len(seen) > 1}}, found {{len(found)}}, reached {{len(reached)}}")
"""
START_TLS_LISTENER = """
ok = application:set_env(rabbit, ssl_options, [{certfile, "CERTIFICATE"}, {keyfile, "KEY"}, {verify, verify_none}]),
ok = rabbit_networking:start_ssl_listener({"127.0.0.1", PORT}, rabbit_networking:ensure_ssl(), 1)
"""

needs_sandbox = pytest.mark.skipif(bool(sandbox.weaknesses()), reason="a worker refuses to run without a sandbox")


@pytest.fixture(scope="module")
def rabbit():
    with RabbitMQ() as server:
        yield server


@pytest.fixture(scope="module")
def store_server():
    with Redis() as server:
        yield server


@pytest.fixture
def servers(rabbit, store_server):
    with redis.Redis.from_url(store_server.url) as client:
        client.flushall()
    return addresses.parse(rabbit.url, store_server.url)


def flags(servers):
    return ["--broker", servers.broker.url, "--results", servers.store.url]


def start_worker(words, log, **variables):
    return Command(["grade-worker", "--jobs", 1, *words], log, MODULES, **variables)


def start_grader(words, folder):
    only = [word for exercise in ONLY for word in ("--only", exercise)]
    grade = ["grade", folder / "in", "--out", folder / "out", "--seed", 7, "--jobs", 1, *only]
    return Command([*grade, *words], folder / "grader.log", MODULES)


def leases(servers):
    with redis.Redis.from_url(servers.store.url) as client:
        return client.keys("labsupport:grading:*:lease:*")


def reply(summary):
    return Reply(judgments={"99.1": Judgment(Verdict("99.1", Outcome.PASS, summary))})


@pytest.mark.long
@needs_sandbox
def test_a_killed_worker_a_restarted_broker_and_a_killed_grader_change_no_mark(rabbit, servers, tmp_path):
    hand_in(tmp_path / "in", {f"learner{number}": WRONG if number % 3 else SLOW for number in range(6)})
    out = tmp_path / "out"
    with start_worker(flags(servers), tmp_path / "first.log") as first:
        first.wait_for("is ready")
        with start_grader(flags(servers), tmp_path):
            until(lambda: (out / "journal.jsonl").exists() and verdicts(out) and leases(servers), "a task in flight")
            descendants = psutil.Process(first.pid).children(recursive=True)
            first.end()
    assert 0 < len(verdicts(out)) < 12
    with start_worker(flags(servers), tmp_path / "second.log") as second:
        second.wait_for("is ready")
        recorded = len(verdicts(out))
        with start_grader(flags(servers), tmp_path) as grader:
            until(lambda: len(verdicts(out)) > recorded, "the resumed grader's first verdict")
            rabbit.nodes[0].restart()
            assert grader.wait(3 * LIMIT_S) == 0, grader.output
        # The worker has reconnected, and a regrade does not reuse the replies that were collected before.
        with start_grader([*flags(servers), "--learner", "learner0"], tmp_path) as grader:
            assert grader.wait(3 * LIMIT_S) == 0, grader.output
        second.terminate()
        assert second.wait(LIMIT_S) == 0, second.output
    keys = verdicts(out)
    assert (len(keys), len(set(keys[:12])), len(set(keys))) == (14, 12, 12)
    local = graded([tmp_path / "in"], tmp_path / "local", only=ONLY, jobs=2)
    assert {learner.points for learner in local.learners} == {2, 4}
    assert json.loads((out / "grades.json").read_text("utf-8")) == local.as_json()
    assert Ledger.read(out).rows == Ledger.read(tmp_path / "local").rows
    for name in ("term.toml", "submissions.csv"):
        assert (out / name).read_bytes() == (tmp_path / "local" / name).read_bytes()
    until(lambda: not any(map(is_alive, descendants)), "the end of the killed worker's processes")
    with redis.Redis.from_url(servers.store.url) as client:
        assert client.keys("*:orders") + client.keys("*:replies") == []


def is_alive(process):
    with contextlib.suppress(psutil.NoSuchProcess):
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    return False


def certificate(folder, name):
    """Create a self-signed certificate for the address 127.0.0.1, and return its file and that of its key."""
    files = folder / f"{name}.pem", folder / f"{name}.key"
    request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", f"/CN={name}"]
    request += ["-addext", "subjectAltName=IP:127.0.0.1", "-out", files[0], "-keyout", files[1]]
    subprocess.run(request, check=True, capture_output=True)
    return files


@pytest.fixture
def tls(rabbit, store_server, servers, tmp_path):
    """Yield TLS URLs and their certificate. The Valkey wheel is built without TLS, so a proxy terminates it there."""
    trusted, key = certificate(tmp_path, "trusted")
    [port] = ports.draw(1)
    start = START_TLS_LISTENER.replace("CERTIFICATE", str(trusted)).replace("KEY", str(key))
    rabbit._ask(rabbit.nodes[0], start.replace("PORT", str(port)), timeout_s=LIMIT_S)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(trusted, key)
    with forwarding(socket.create_server(("127.0.0.1", 0)), store_server.port, context) as store_port:
        broker = f"amqps://lab:{rabbit.password}@127.0.0.1:{port}"
        yield broker, f"rediss://:{store_server.password}@127.0.0.1:{store_port}/0", trusted


@needs_sandbox
def test_grading_works_over_tls_and_submitted_code_sees_no_password(rabbit, store_server, tls, tmp_path, monkeypatch):
    broker, results, trusted = tls
    secrets = [rabbit.password[::-1], store_server.password[::-1]]
    search = SEARCH.format(reversed_secrets=secrets, ports=[rabbit.port, store_server.port])
    hand_in(tmp_path / "in", {"ann": RIGHT, "eve": {"99.1": search}})
    # One password is in the worker's environment, and the other one is on its command line.
    words = ["--broker", broker.replace(f":{rabbit.password}", ""), "--results", results, "--tls-ca", trusted]
    with start_worker(words, tmp_path / "worker.log", GRADING_PASSWORD=rabbit.password) as process:
        process.wait_for("is ready")
        monkeypatch.setattr(pool, "FIRST_WORKER_S", LIMIT_S)
        found = graded(
            [tmp_path / "in"], tmp_path / "out", only=("99.1",), broker=broker, results=results, tls_ca=trusted
        )
    ann, eve = found.learners
    assert outcomes(ann) == {"99.1": "pass"}
    assert "searched True, found 0, reached 0" in eve.papers[0].marks[0].verdict.got
    written = process.output + "".join(path.read_text() for path in (tmp_path / "out").rglob("*") if path.is_file())
    assert rabbit.password not in written and store_server.password not in written


def test_a_certificate_from_an_untrusted_authority_or_for_another_host_is_refused(tls, tmp_path):
    broker, results, trusted = tls
    other, _ = certificate(tmp_path, "other")
    renamed = [url.replace("127.0.0.1", "localhost") for url in (broker, results)]
    for wrong in (
        addresses.parse(broker, results, other),
        addresses.parse(broker, results),
        addresses.parse(*renamed, trusted),
    ):
        with pytest.raises(ServiceError, match="CERTIFICATE_VERIFY_FAILED"):
            Broker(wrong, "tls").state()
        with pytest.raises(ServiceError, match="CERTIFICATE_VERIFY_FAILED"):
            Store(wrong).peers("worker")


@needs_sandbox
def test_a_worker_with_a_different_course_version_is_refused_and_both_sides_report_it(servers, tmp_path, monkeypatch):
    monkeypatch.setattr(pool, "FIRST_WORKER_S", 0.0)
    with start_worker(flags(servers), tmp_path / "worker.log") as process, contextlib.ExitStack() as stack:
        process.wait_for("is ready")
        remote = stack.enter_context(pool.RemotePool(servers, "another", Journal(tmp_path)))
        with pytest.raises(SetupError, match=f"another version of the course: worker .*{fingerprint(MODULES)}"):
            list(remote.run({"ann": ORDER}))
        until(lambda: remote._store.announce(remote._peer) or "refuses this worker" in process.output, "its message")
        assert Broker(servers, "another").state() == (1, 0)


def test_a_worker_without_a_sandbox_is_refused(servers, monkeypatch):
    monkeypatch.setattr(sandbox, "weaknesses", lambda: ["namespaces are not available here"])
    arguments = argparse.Namespace(broker=servers.broker.url, results=servers.store.url, tls_ca=None)
    with pytest.raises(SetupError, match=r"(?s)has no sandbox.*namespaces are not available"):
        command.main(arguments)


def test_a_grader_without_workers_reports_an_error(servers, tmp_path, monkeypatch):
    monkeypatch.setattr(pool, "FIRST_WORKER_S", 0.0)
    with pytest.raises(ServiceError, match="No grading worker is connected"):
        list(pool.RemotePool(servers, "unstaffed", Journal(tmp_path)).run({"ann": ORDER}))


@pytest.mark.parametrize("wrong", ["broker", "result store"])
def test_a_wrong_password_is_reported_and_not_shown(wrong, rabbit, store_server, tmp_path):
    server = rabbit if wrong == "broker" else store_server
    urls = [one.url.replace(one.password, "mistyped") if one is server else one.url for one in (rabbit, store_server)]
    with pytest.raises(ServiceError, match=f"connection to the {wrong}") as caught:
        pool.RemotePool(addresses.parse(*urls), "login", Journal(tmp_path))
    assert "mistyped" not in str(caught.value)


def test_lost_tasks_and_orders_are_sent_again_as_json_and_the_first_reply_counts(servers, tmp_path, monkeypatch):
    """The test acts as the worker."""
    monkeypatch.setattr(pool, "AUDIT_INTERVAL_S", 0.1)
    monkeypatch.setattr(pool, "FIRST_WORKER_S", LIMIT_S)
    store = Store(servers)
    remote = pool.RemotePool(servers, "lossy", Journal(tmp_path))

    def take_task():
        with pika.BlockingConnection(pika.URLParameters(servers.broker.url)) as connection:
            _, properties, body = connection.channel().basic_get("labsupport-grading-lossy", auto_ack=True)
        assert body is None or (properties.content_type, properties.delivery_mode) == ("application/json", 2)
        return body and json.loads(body)[0]

    with ThreadPoolExecutor(1) as thread, redis.Redis.from_url(servers.store.url) as client:
        replies = thread.submit(lambda: list(remote.run({"ann": ORDER})))
        task = until(take_task, "the task")
        assert until(take_task, "the lost task") == task
        client.flushall()
        assert until(lambda: store.order(*task), "the lost order") == ORDER
        store.finish(*task, reply("first"))
        store.finish(*task, reply("second"))
        assert store.reply(*task) == reply("first")
        assert replies.result(LIMIT_S) == [("ann", reply("first"))]


def test_a_resumed_grader_collects_the_replies_that_arrived_while_it_was_down(servers, tmp_path, monkeypatch):
    monkeypatch.setattr(pool, "FIRST_WORKER_S", 0.0)
    interrupted = pool.RemotePool(servers, "resumed", Journal(tmp_path))
    with pytest.raises(ServiceError):
        list(interrupted.run({"ann": ORDER}))
    Store(servers).finish(interrupted._run, interrupted._id("ann", ORDER), reply("meanwhile"))
    resumed = pool.RemotePool(servers, "resumed", Journal(tmp_path))
    assert list(resumed.run({"ann": ORDER})) == [("ann", reply("meanwhile"))]


def test_an_order_that_repeatedly_crashes_workers_is_abandoned(servers):
    store = Store(servers)
    store.add("run", {"order": ORDER})
    store.count_start("run", "order", change=worker.MAX_STARTS)
    worker.Worker(servers, command.Settings(MODULES, isolated=True), jobs=1)._handle("run", "order")
    assert store.reply("run", "order") is None


@needs_sandbox
def test_a_worker_judges_the_reference_solution_after_each_failure(servers):
    """The second reference solution is wrong, so that it fails as it would on a machine that has become faulty."""
    right = ORDER.exercises
    wrong = {"99.1": Code((Part("x-99-1", RIGHT["99.1"].replace("max(self.time, time)", "self.time")),))}
    orders = {
        "confirmed": Order(exercises=wrong, seed=7, references=right),
        "suspect": Order(exercises=wrong, seed=7, references=wrong),
        "passed": Order(exercises=right, seed=7, references=wrong),
    }
    store = Store(servers)
    store.add("run", orders)
    machine = worker.Worker(servers, command.Settings(MODULES, isolated=True), jobs=1)
    with machine._pool:
        for order_id in orders:
            machine._handle("run", order_id)
    judgments = [store.reply("run", order_id).judgments["99.1"] for order_id in orders]
    assert [(one.verdict.outcome, one.reference, one.worker) for one in judgments] == [
        (Outcome.FAIL, Outcome.PASS, machine._peer.name),
        (Outcome.FAIL, Outcome.FAIL, machine._peer.name),
        (Outcome.PASS, None, ""),
    ]


def test_a_worker_whose_course_has_changed_leaves_the_order_to_others(servers, monkeypatch):
    store = Store(servers)
    store.add("run", {"order": ORDER})
    outdated = worker.Worker(servers, command.Settings(MODULES, isolated=True), jobs=1)
    monkeypatch.setattr(worker, "fingerprint", lambda modules: "updated")
    with pytest.raises(SetupError, match="changed since this worker started"):
        outdated._handle("run", "order")
    assert (store.order("run", "order"), store.count_start("run", "order"), leases(servers)) == (ORDER, 1, [])


# The remaining tests only parse URLs, and connect to nothing.


@pytest.mark.parametrize(
    ("broker", "results", "message"),
    [
        ("amqp://host.invalid", "", "--broker has no password"),
        ("amqp://guest:guest@host.invalid", "", "--broker has no password"),
        ("amqp://user:secret@host.invalid", "redis://host.invalid", "--results has no password"),
        ("redis://:secret@host.invalid", "", "--broker is not understood"),
        ("amqp://user:secret/1@host.invalid", "", "--broker is not understood"),
        ("amqp://user:secret@host.invalid:port", "", "--broker is not understood"),
        ("amqp://user:secret@host.invalid", "secret", "--results is not understood"),
    ],
)
def test_an_unsafe_or_malformed_url_is_refused_without_showing_it(broker, results, message, monkeypatch):
    monkeypatch.delenv(addresses.PASSWORD_VARIABLE, raising=False)
    with pytest.raises(SetupError, match=message) as caught:
        addresses.parse(broker, results)
    assert "secret" not in str(caught.value)


def test_redis_has_the_brokers_host_password_and_encryption_by_default(monkeypatch):
    assert addresses.parse("amqp://user:secret@host.invalid:1").store.url == "redis://:secret@host.invalid:6379/0"
    monkeypatch.setenv(addresses.PASSWORD_VARIABLE, "a/b")
    assert addresses.parse("amqps://user@host.invalid").store.url == "rediss://:a%2Fb@host.invalid:6379/0"


def test_the_compose_profile_connects_its_worker_to_its_servers(monkeypatch):
    services = yaml.safe_load(pathlib.Path(environment.ROOT, "docker-compose.yml").read_text())["services"]
    profile = {name: service for name, service in services.items() if service.get("profiles") == ["grading"]}
    assert set(profile) == {"grading-broker", "grading-store", "grading-worker"}
    assert (profile["grading-broker"]["image"], profile["grading-store"]["image"]) == (
        RabbitMQ.pin.image,
        Redis.pin.image,
    )
    words = [re.sub(r"\$\{GRADING_HOST:-([\w-]+)\}", r"\1", word) for word in profile["grading-worker"]["command"]]
    arguments = cli._parser().parse_args(words[3:])
    assert addresses.PASSWORD_VARIABLE in profile["grading-worker"]["environment"]
    monkeypatch.setenv(addresses.PASSWORD_VARIABLE, "secret")
    servers = addresses.parse(arguments.broker, arguments.results)
    user = profile["grading-broker"]["environment"]["RABBITMQ_DEFAULT_USER"]
    assert servers.broker.url == f"amqp://{user}:secret@grading-broker:5672"
    assert servers.store.url == "redis://:secret@grading-store:6379/0"
