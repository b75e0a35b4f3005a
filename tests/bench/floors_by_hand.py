"""Provide the baselines ("floors") of `bench_services` that start NATS, Redis, etcd and RabbitMQ directly.

Each baseline creates its directories and configuration before the clock starts. It then spawns the programs and repeats
a request until it succeeds. From labsupport it uses only the lookup of programs, the port allocation, the probes, the
reaper that cleans up after a killed benchmark, and RabbitMQ's shortened boot sequence.
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import secrets
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pika
import pika.exceptions

from labsupport.processes import orphans
from labsupport.services import Etcd, Nats, RabbitMQ, Redis, erlang
from labsupport.services.lifecycle.polling import MAX_POLL_INTERVAL_S
from labsupport.services.network import ports
from labsupport.services.probes import NotYet, connect, http, patient, resp
from labsupport.services.probes import nats as wire_nats

PASSWORD = "floor"
ERLANG_FLAGS = [
    "+W", "w", "+P", "65536", "+t", "1048576", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "+B", "i",
    "+S", "1", "+SDcpu", "1",
]  # fmt: skip


class Bare:
    """A group of server programs that run in one temporary directory, without a `Service`.

    Call `prepare` and then `run` for each program, and `wait_for` to wait until it is ready.

    Attributes:
        nodes: The client port of each node, by name.
        at_end: Additional cleanup callbacks, which `stop` runs.
    """

    password = PASSWORD

    def __init__(self) -> None:
        self.directory = orphans.private_directory("floor")
        self.prepared: dict[str, tuple[list[str], Path, dict[str, str]]] = {}
        self.processes: dict[str, subprocess.Popen] = {}
        self.nodes: dict[str, int] = {}
        self.at_end = contextlib.ExitStack()

    def reserve_ports(self, count: int) -> list[int]:
        reserved = ports.draw(count)
        self.at_end.callback(ports.give_back, reserved)
        return reserved

    def prepare(self, name: str, argv: list[str], files: dict[str, str] | None = None, **variables: str) -> None:
        home = self.directory / name
        home.mkdir(exist_ok=True)
        for file, text in (files or {}).items():
            (home / file).write_text(text)
            (home / file).chmod(0o400 if file == ".erlang.cookie" else 0o600)
        environment = {"PATH": os.environ["PATH"], "HOME": str(home), "TMPDIR": str(home), "LANG": "C.UTF-8"}
        self.prepared[name] = [word.replace("HOME", str(home)) for word in argv], home, {**environment, **variables}

    def run(self, name: str) -> None:
        argv, home, environment = self.prepared[name]
        with open(home / "log", "wb") as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "start_new_session": True}
            self.processes[name] = subprocess.Popen(argv, cwd=home, env=orphans.env(environment), **options)

    def wait_for(self, probe: Callable[[float], object]) -> None:
        """Call `probe` with a timeout in seconds until it stops raising. Re-raise its error after 90 s."""
        attempt, began = patient(probe), time.monotonic()
        while True:
            try:
                attempt()
                return
            except (OSError, EOFError, ValueError, KeyError, NotYet):
                waited_s = time.monotonic() - began
                if waited_s > 90:
                    raise
                # Poll at the same intervals as a `Service`, so that the comparison is fair.
                time.sleep(max(0.001, min(0.01 * waited_s, MAX_POLL_INTERVAL_S)))

    def pids(self) -> list[int]:
        return [process.pid for process in self.processes.values()]

    def kill(self, index: int) -> None:
        """Kill the node at position `index` of `nodes`."""
        process = self.processes[list(self.nodes)[index]]
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def stop(self) -> None:
        for process in self.processes.values():
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
        for process in self.processes.values():
            process.wait()
        orphans.discard(self.directory)
        self.at_end.close()


@contextlib.contextmanager
def amqp_channel(port: int, password: str) -> Iterator[Any]:
    """Yield a channel with publisher confirms enabled. Convert any AMQP error to `NotYet`."""
    connect(port, 1.0).close()  # Test the port first, because pika logs errors while nothing is listening.
    credentials = pika.PlainCredentials("lab", password)
    try:
        with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, credentials=credentials)) as client:
            channel = client.channel()
            channel.confirm_delivery()
            yield channel
    except pika.exceptions.AMQPError as error:
        raise NotYet(repr(error)) from None


# ---- Baselines. Each one prepares a system and returns the function to time.


def bare_nats(bare: Bare, count: int) -> Callable[[], None]:
    clients, routes, monitors = (bare.reserve_ports(count) for _ in range(3))
    bare.nodes = {f"n{index}": port for index, port in enumerate(clients)}
    for index in range(count):
        text = f'server_name: n{index}\nlisten: "127.0.0.1:{clients[index]}"\nhttp: "127.0.0.1:{monitors[index]}"\n'
        text += f'authorization {{ user: lab, password: "{PASSWORD}" }}\n'
        text += f'jetstream {{ store_dir: "{bare.directory}/n{index}/js", max_mem: 64MB, max_file: 256MB }}\n'
        if count > 1:
            peers = ", ".join(
                f'"nats-route://r:{PASSWORD}@127.0.0.1:{port}"' for port in routes if port != routes[index]
            )
            text += f'cluster {{ name: C, listen: "127.0.0.1:{routes[index]}", routes: [{peers}], '
            text += f'authorization {{ user: r, password: "{PASSWORD}" }} }}\n'
        bare.prepare(f"n{index}", [Nats.find_program().path, "-c", "nats.conf"], {"nats.conf": text})

    def probe_replication(timeout_s: float) -> None:
        with wire_nats.NatsConnection(f"nats://lab:{PASSWORD}@127.0.0.1:{clients[0]}", timeout_s) as client:
            client.jetstream("INFO", timeout_s=timeout_s)
            stream_config = {"name": "x", "subjects": ["x"], "num_replicas": count, "storage": "memory"}
            with contextlib.suppress(NotYet):  # An earlier attempt may have created the stream.
                client.jetstream("STREAM.CREATE.x", stream_config)
            client.jetstream("STREAM.MSG.GET.x", {"seq": json.loads(client.request("x", b"1"))["seq"]})
            client.jetstream("STREAM.DELETE.x")

    def probe_node(port: int, timeout_s: float) -> None:
        with wire_nats.NatsConnection(f"nats://lab:{PASSWORD}@127.0.0.1:{port}", timeout_s) as client:
            client.jetstream("INFO", timeout_s=timeout_s)
            client.echo()

    def timed() -> None:
        for index in range(count):
            bare.run(f"n{index}")
        if count > 1:
            bare.wait_for(probe_replication)
        for port in clients:
            bare.wait_for(functools.partial(probe_node, port))

    return timed


def bare_redis(bare: Bare, count: int) -> Callable[[], None]:
    program = Redis.find_program().path
    servers, sentinels = bare.reserve_ports(count), bare.reserve_ports(3)
    bare.nodes = {f"r{index}": port for index, port in enumerate(servers)}
    common_config = f"bind 127.0.0.1\ndaemonize no\nrequirepass {PASSWORD}\nmasterauth {PASSWORD}\n"
    common_config += 'save ""\nappendonly yes\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 0\n'
    common_config += "repl-ping-replica-period 1\nreplica-announce-ip 127.0.0.1\n"
    common_config += "repl-diskless-load on-empty-db\n" * ("valkey" in program)
    for index, port in enumerate(servers):
        text = f"{common_config}port {port}\n" + f"replicaof 127.0.0.1 {servers[0]}\n" * (index > 0)
        bare.prepare(f"r{index}", [program, "redis.conf"], {"redis.conf": text})
    identities = [secrets.token_hex(20) for _ in sentinels]
    for index, port in enumerate(sentinels):
        text = f"bind 127.0.0.1\nport {port}\nrequirepass {PASSWORD}\nsentinel myid {identities[index]}\n"
        text += f"sentinel monitor m 127.0.0.1 {servers[0]} 2\nsentinel auth-pass m {PASSWORD}\n"
        text += "sentinel down-after-milliseconds m 2000\nsentinel failover-timeout m 4500\n"
        text += "".join(f"sentinel known-replica m 127.0.0.1 {replica}\n" for replica in servers[1:])
        text += "".join(
            f"sentinel known-sentinel m 127.0.0.1 {other} {identity}\n"
            for other, identity in zip(sentinels, identities, strict=True)
            if other != port
        )
        bare.prepare(f"s{index}", [program, "sentinel.conf", "--sentinel"], {"sentinel.conf": text})

    def probe_write(timeout_s: float) -> None:
        with resp.connected(servers[0], PASSWORD, timeout_s=timeout_s) as client:
            client.set("x", "1")
            client.getdel("x")

    def probe_replicas(timeout_s: float) -> None:
        with resp.connected(servers[0], PASSWORD) as client:
            if str(client.info("replication")).count("online") < count - 1:
                raise NotYet

    def probe_sentinel(port: int, timeout_s: float) -> None:
        with resp.connected(port, PASSWORD) as client:
            primary, replicas = client.sentinel_master("m"), client.sentinel_slaves("m")
            client.sentinel_ckquorum("m")
        if primary["flags"] != "master" or any(each["master-link-status"] != "ok" for each in replicas):
            raise NotYet

    def timed() -> None:
        bare.run("r0")
        bare.wait_for(probe_write)
        for index in range(1, count):
            bare.run(f"r{index}")
        if count > 1:
            bare.wait_for(probe_replicas)
            for index in range(3):
                bare.run(f"s{index}")
            for port in sentinels:
                bare.wait_for(functools.partial(probe_sentinel, port))

    return timed


def bare_etcd(bare: Bare, count: int) -> Callable[[], None]:
    clients, peers = bare.reserve_ports(count), bare.reserve_ports(count)
    bare.nodes = {f"e{index}": port for index, port in enumerate(clients)}
    heartbeat, election = ("10", "100") if count == 1 else ("50", "500")
    cluster = ",".join(f"e{index}=http://127.0.0.1:{peer}" for index, peer in enumerate(peers))
    for index in range(count):
        client, peer = f"http://127.0.0.1:{clients[index]}", f"http://127.0.0.1:{peers[index]}"
        argv = [Etcd.find_program().path, "--name", f"e{index}", "--data-dir", "data"]
        argv += ["--listen-client-urls", client, "--advertise-client-urls", client]
        argv += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster]
        argv += ["--heartbeat-interval", heartbeat, "--election-timeout", election, "--unsafe-no-fsync"]
        bare.prepare(f"e{index}", [*argv, "--initial-cluster-token", bare.directory.name, "--log-level", "warn"])

    def timed() -> None:
        for index in range(count):
            bare.run(f"e{index}")
            if index < count - 1:
                bare.wait_for(
                    lambda timeout_s, index=index: http.request(peers[index], "/version", timeout_s=timeout_s)
                )
        for port in clients:
            bare.wait_for(functools.partial(probe_linearizable_read, port))

    def probe_linearizable_read(port: int, timeout_s: float) -> None:
        http.request(port, "/v3/kv/range", {"key": "eA=="}, timeout_s=timeout_s)

    return timed


def bare_rabbitmq(bare: Bare, count: int) -> Callable[[], None]:
    program = RabbitMQ.find_program()
    erlang_bin = erlang.find(os.environ["PATH"], program.path)
    boot = erlang.prepare(erlang.rabbitmq_home(program.path), program.version, erlang_bin, bare.directory)
    plugins = str(bare.directory / "plugins")
    clients, distribution, epmd_port = bare.reserve_ports(count), bare.reserve_ports(count), bare.reserve_ports(1)[0]
    bare.nodes = {f"r{index}": port for index, port in enumerate(clients)}
    names = [f"r{index}@localhost" for index in range(count)]
    bare.prepare("epmd", [f"{erlang_bin}/epmd", "-port", str(epmd_port), "-address", "127.0.0.1"])
    for index, name in enumerate(names):
        argv = [f"{erlang_bin}/erlexec", *boot, "-noinput", "-noshell", "-sname", name, "-start_epmd", "false"]
        argv += ERLANG_FLAGS
        argv += ["-kernel", "inet_dist_use_interface", "{127,0,0,1}", "inetrc", '"HOME/inetrc"']
        argv += ["prevent_overlapping_partitions", "false", "-syslog", "logger", "[]", "syslog_error_logger", "false"]
        argv += ["-os_mon", "start_disksup", "false", "start_memsup", "false", "start_cpu_sup", "false"]
        if count == 1:
            argv += ["-erl_epmd_port", str(distribution[0])]
        else:
            listen = str(distribution[index])
            argv += ["-kernel", "inet_dist_listen_min", listen, "inet_dist_listen_max", listen]
            argv += ["-rabbit", "cluster_nodes", "{[%s],disc}" % ",".join(f"'{each}'" for each in names)]  # noqa: UP031
            argv += ["cluster_formation", "[{discovery_retry_limit,1},{discovery_retry_interval,10}]"]
        home = bare.directory / f"r{index}"
        files = {"inetrc": '{lookup,[file]}.\n{host,{127,0,0,1},["localhost"]}.\n', "enabled_plugins": "[].\n"}
        bare.prepare(
            f"r{index}",
            [*argv, "-s", "rabbit", "boot"],
            {**files, ".erlang.cookie": PASSWORD},
            **{f"RABBITMQ_{key}": f"{home}/{file}" for key, file in RABBITMQ_FILES.items()},
            **{
                "ROOTDIR": os.path.dirname(os.path.dirname(erlang_bin)),
                "BINDIR": erlang_bin,
                "EMU": "beam",
                "PROGNAME": "erl",
                "SYS_PREFIX": "",
            },
            **{"ERL_LIBS": plugins, "RABBITMQ_PLUGINS_DIR": plugins, "ERL_CRASH_DUMP_SECONDS": "0"},
            **{"ERL_MAX_ETS_TABLES": "50000", "ERL_MAX_PORTS": "4096", "ERL_AFLAGS": "-start_epmd false"},
            **{"RABBITMQ_NODENAME": name, "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1", "RABBITMQ_LOGS": "-"},
            **{"RABBITMQ_NODE_PORT": str(clients[index]), "RABBITMQ_DIST_PORT": str(distribution[index])},
            **{"RABBITMQ_DEFAULT_USER": "lab", "RABBITMQ_DEFAULT_PASS": PASSWORD, "ERL_EPMD_ADDRESS": "127.0.0.1"},
            **{"ERL_EPMD_PORT": "1" if count == 1 else str(epmd_port)},
        )

    def probe_publish(port: int, timeout_s: float) -> None:
        with amqp_channel(port, PASSWORD) as channel:
            channel.queue_declare("x", exclusive=True)
            channel.basic_publish("", "x", b"1", mandatory=True)

    def probe_replication(timeout_s: float) -> None:
        with amqp_channel(clients[0], PASSWORD) as channel:
            channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
            channel.basic_publish("", "q", b"1", mandatory=True)
            for port in clients[1:]:
                with amqp_channel(port, PASSWORD) as other_channel:
                    other_channel.queue_declare("q", passive=True)
            channel.queue_delete("q")

    def timed() -> None:
        if count > 1:
            bare.run("epmd")
            bare.wait_for(lambda timeout_s: connect(epmd_port, 0.2).close())
        for index in range(count):
            bare.run(f"r{index}")
        for port in clients:
            bare.wait_for(functools.partial(probe_publish, port))
        if count > 1:
            bare.wait_for(probe_replication)

    return timed


RABBITMQ_FILES = {
    "MNESIA_BASE": "mnesia",
    "LOG_BASE": "logs",
    "PID_FILE": "pid",
    "ENABLED_PLUGINS_FILE": "enabled_plugins",
    "CONFIG_FILE": "none.conf",
    "CONFIG_FILES": "none.d",
    "ADVANCED_CONFIG_FILE": "none.config",
    "CONF_ENV_FILE": "none-env.conf",
    "GENERATED_CONFIG_DIR": "generated",
    "SCHEMA_DIR": "schema",
}


FLOORS = {Nats: bare_nats, Redis: bare_redis, RabbitMQ: bare_rabbitmq, Etcd: bare_etcd}
