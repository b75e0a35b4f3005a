"""Put a launcher for each system's command-line tools on PATH.

A launcher is a shell script with the tool's name. It runs `labsupport.services.commands.tool`, which finds the running
server and then replaces itself with the real tool. Every kernel imports this module, so it knows only the tools' names.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import sys
import sysconfig
import zlib
from pathlib import Path

from labsupport import locations
from labsupport.files import locked, write_atomically

# Each of Kafka's scripts only runs a Java class. A name that starts with a dot is relative to org.apache.kafka.tools.
KAFKA_CLASSES = {
    "kafka-consumer-groups.sh": ".consumer.group.ConsumerGroupCommand",
    "kafka-broker-api-versions.sh": ".BrokerApiVersionsCommand",
    "kafka-configs.sh": "kafka.admin.ConfigCommand",
    "kafka-console-consumer.sh": ".consumer.ConsoleConsumer",
    "kafka-console-producer.sh": ".ConsoleProducer",
    "kafka-console-share-consumer.sh": ".consumer.ConsoleShareConsumer",
    "kafka-consumer-perf-test.sh": ".ConsumerPerformance",
    "kafka-delete-records.sh": ".DeleteRecordsCommand",
    "kafka-features.sh": ".FeatureCommand",
    "kafka-get-offsets.sh": ".GetOffsetShell",
    "kafka-groups.sh": ".GroupsCommand",
    "kafka-leader-election.sh": ".LeaderElectionCommand",
    "kafka-log-dirs.sh": ".LogDirsCommand",
    "kafka-metadata-quorum.sh": ".MetadataQuorumCommand",
    "kafka-producer-perf-test.sh": ".ProducerPerformance",
    "kafka-reassign-partitions.sh": ".reassign.ReassignPartitionsCommand",
    "kafka-share-groups.sh": ".consumer.group.ShareGroupCommand",
    "kafka-topics.sh": ".TopicCommand",
    "kafka-transactions.sh": ".TransactionsCommand",
}
# These are the tools of each service class.
TOOLS = {
    "Cassandra": ("nodetool",),
    "Etcd": ("etcdctl",),
    "Kafka": tuple(KAFKA_CLASSES),
    "PostgreSQL": ("psql", "pg_dump", "pg_isready", "pg_restore", "pgbench"),
    # rabbitmq-plugins is left out, because a plugin that it enabled would listen on every network interface.
    "RabbitMQ": ("rabbitmqctl", "rabbitmq-diagnostics", "rabbitmq-queues"),
    "Redis": ("redis-cli", "valkey-cli"),
    "ZooKeeper": ("zkCli.sh",),
}
GRPCURL = "grpcurl"  # It belongs to no service, because learners run their own gRPC servers.
NAMES = (*(name for names in TOOLS.values() for name in names), GRPCURL)
FOLDER_PREFIX = "labsupport-tools-"


def without_launchers(path: str) -> list[str]:
    """Return the folders of a PATH, except those with the launchers of any copy of the course."""
    return [folder for folder in path.split(os.pathsep) if not Path(folder).name.startswith(FOLDER_PREFIX)]


def add_to_path() -> Path | None:
    """Put the launchers first on this process's PATH, and return their folder, or None if they cannot be written.

    An editor may start a kernel without activating its environment, so this also adds the folder that `!python` needs.
    """
    from jupyter_core.paths import jupyter_runtime_dir

    # Unlike the environment and the cache, this directory is writable wherever Jupyter runs.
    with contextlib.suppress(OSError):
        folder = write(Path(jupyter_runtime_dir()).absolute())
        inherited = without_launchers(os.environ.get("PATH", os.defpath))
        if (scripts := sysconfig.get_path("scripts")) not in inherited:
            inherited.insert(0, scripts)
        os.environ["PATH"] = os.pathsep.join([str(folder), *inherited])
        return folder
    return None


def write(parent: Path) -> Path:
    """Create the launchers in a folder of `parent` unless they exist, and return that folder."""
    # This drops the current directory from the import path, because a learner's redis.py or queue.py may be there.
    import_path = [] if locations.INSTALLED else [str(locations.COURSE)]
    code = f"import sys; sys.path[:1] = {import_path!a}; from labsupport.services.commands import tool; tool.main()"
    script = os.fsencode(f'#!/bin/sh\nexec {shlex.join([sys.executable, "-c", code])} "${{0##*/}}" "$@"\n')
    folder = parent / f"{FOLDER_PREFIX}{zlib.crc32(script):08x}"
    parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    folder.mkdir(mode=0o700, exist_ok=True)
    for name in NAMES:
        if not os.access(folder / name, os.X_OK):
            with locked(folder):
                write_atomically(folder / name, script, durable=False)
                (folder / name).chmod(0o700)
    return folder
