"""Run a standalone Spark cluster: one master, and workers whose executors run the tasks."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from labsupport.environment.installing import StatusLine
from labsupport.errors import ServiceError
from labsupport.processes import orphans, reaper
from labsupport.services import fault_log, spark_auth
from labsupport.services.install.pins import Pin
from labsupport.services.lifecycle.jvm import JavaService
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.probes import NotYet, http

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import SparkSession

# Spark 4.2.1 is the last version that supports Python 3.10.
VERSION = "4.3.0" if sys.version_info >= (3, 11) else "4.2.1"
OPENED = """
    java.io java.lang java.lang.invoke java.lang.reflect java.net java.nio java.util java.util.concurrent
    java.util.concurrent.atomic sun.nio.ch sun.nio.cs sun.security.action sun.util.calendar
"""
LOGGING = """rootLogger.level = LEVEL
rootLogger.appenderRef.s.ref = console
appender.c.type = Console
appender.c.name = console
appender.c.target = SYSTEM_ERR
appender.c.layout.type = PatternLayout
appender.c.layout.pattern = %d %p %c: %m%n
"""
# These JVM options speed up the start of Spark's drivers and executors. They also turn off bytecode verification, which
# is slow in these processes because they have no class data sharing archive (see the `jvm` module).
FAST_START = """
    -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -XX:MetaspaceSize=256m
    -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote
"""
EXECUTOR_MB = 512
SESSION = {
    **spark_auth.AUTHENTICATE,
    "spark.executor.memory": f"{EXECUTOR_MB}m",
    "spark.driver.memory": "512m",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.sql.shuffle.partitions": "4",
    # Spark considers an unresponsive executor, such as a paused one, lost after this long. The default is two minutes.
    "spark.network.timeout": "20s",
    "spark.network.timeoutInterval": "5s",
    "spark.executor.heartbeatInterval": "2s",
}


class SparkNode(ServiceNode):
    """One node of a Spark cluster: the master, or a worker with its executors."""

    @property
    def executors(self) -> list[int]:
        """The process IDs of the executors that this worker has started."""
        return self._children("CoarseGrainedExecutorBackend")

    def kill_executors(self) -> None:
        """Kill this worker's executors with SIGKILL. The worker starts new ones, and Spark recomputes the lost data."""
        self._must_be_up("kill the executors of")
        fault_log.record(self.name, "kill_executors()")
        reaper.kill(self.executors)


class Spark(JavaService):
    """A standalone Spark master and its workers. Call `session` to connect to them.

    The cluster accepts only drivers that have its secret: those of `session`, and those that use `conf_dir`. It needs a
    complete Java installation, version 17 to 25. The settings are described at
    https://spark.apache.org/docs/latest/spark-standalone.html.

    Args:
        nodes: The number of workers. Each has one core and runs one executor.

    >>> from labsupport import Spark
    >>> with Spark(nodes=1) as spark:
    ...     spark.nodes[0].kill()  # `nodes` contains only the workers.
    ...     print(spark.nodes[0].state, spark.master.state)
    stopped running
    """

    pin = Pin(
        title="Spark",
        version=VERSION,
        wheel="pyspark=={version}",
        wheel_file="pyspark/bin/spark-submit",
        extra="spark",
        lessons=("13",),
    )
    default_port = 7077
    bypass_warning = (
        "a Spark driver and its executors connect to each other directly. "
        "Call .pause() or .kill() on spark.master or on a worker in spark.nodes instead."
    )
    starts_without_extra = False
    java_versions = (17, 25)
    java_module = "jdk.incubator.vector"  # Spark requires this module, which minimal Java runtimes omit.
    heap_mb = 192
    # A worker's memory outside its heap includes its executor and the Python process that runs the tasks.
    other_mb = 100 + EXECUTOR_MB + 100
    room_mb = 20
    java_options = (
        # Disable Spark's REST server for submitting jobs, because it does not check the cluster's shared secret.
        "-Dspark.master.rest.enabled=false",
        "-Dspark.worker.timeout=10",
        *(f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in OPENED.split()),
    )

    def __init__(self, nodes: int = 2) -> None:
        super().__init__(nodes)
        self._session: SparkSession | None = None
        # This flag tells the cleanup to stop the Spark driver's JVM. It is set before the session is created, because
        # the JVM may be running even if creating the session fails.
        self._connected = False

    @property
    def master(self) -> ServiceNode:
        """The master node, which assigns executors to applications."""
        self._must_run()
        return self._others[0]

    @property
    def url(self) -> str:
        """The URL of the master, to which drivers connect."""
        return self.master.url

    @property
    def conf_dir(self) -> Path:
        """The directory that holds the cluster's secret. Set SPARK_CONF_DIR to it if you start a driver yourself.

        While the cluster runs, this process and its children have that variable, unless it was already set.
        """
        self._must_run()
        return self._directory / "client"

    def _find_leader(self, of: str) -> ServiceNode | None:
        """Return the master, which is fixed and not elected."""
        return self.master

    def session(self, **settings: object) -> SparkSession:
        """Return this cluster's `SparkSession`, creating it on the first call. It ends when the cluster stops.

        Args:
            settings: further Spark settings, with "_" for each ".", such as ``spark_sql_shuffle_partitions=8``. They
                take effect only in the call that creates the session. To open the driver's web UI in a browser, pass
                ``spark_ui_enabled=True, spark_ui_filters=""``. Every user of the machine can then open it, too.

        Raises:
            ServiceError: there is another session in this Python already.
        """
        self._must_run()
        from pyspark import SparkContext
        from pyspark.sql import SparkSession

        if self._session is not None:
            return self._session
        if SparkContext._active_spark_context is not None:
            raise ServiceError(
                "This Python process already has a Spark session, and Spark allows only one.",
                do="call .stop() on that session first, or restart the kernel",
            )
        directory = self._directory / "driver"
        config = {**SESSION, **java_settings(directory), "spark.pyspark.python": sys.executable}
        for name, value in settings.items():
            config[name.replace("_", ".")] = str(value).lower() if isinstance(value, bool) else str(value)
        directory.mkdir(mode=0o700, exist_ok=True)
        (directory / "log4j2.properties").write_text(LOGGING.replace("LEVEL", "error"))
        # Pass the secrets to the driver in a file. The settings in `config` become the driver's command line, which
        # other users can read.
        spark_auth.write_defaults(directory, self._credentials.rpc_settings | self._credentials.ui_settings)
        before, self._connected = dict(os.environ), True
        # The driver's JVM reads some of its settings from the environment when it starts.
        os.environ.update(orphans.env({**self._variables(directory), "SPARK_CONF_DIR": str(directory)}))
        try:
            with StatusLine(self.title) as line:
                line.phase("connecting to the cluster")
                launch_driver(config, directory / "log")
                builder = SparkSession.builder.appName("lab").master(self.url)
                self._session = builder.config(map={**config}).getOrCreate()
        except BaseException:
            # After an interrupt, the JVM still finishes creating its context, and would then refuse to create another.
            _end(SparkContext._active_spark_context)
            raise
        finally:
            os.environ.clear()
            os.environ.update(before)
        return self._session

    # ---- Internals

    @property
    def _home(self) -> Path:
        return Path(self.program.path).parents[1]

    def _jars(self) -> list[Path]:
        return sorted((self._home / "jars").glob("*.jar"))

    def _plan(self) -> list[ServiceNode]:
        workers, pages, (port, self._page) = self._draw(), self._draw(), self._draw(2)
        (self._directory / "log4j2.properties").write_text(LOGGING.replace("LEVEL", "warn"))
        self._credentials = spark_auth.Credentials()
        settings = self._credentials.rpc_settings | self._credentials.ui_settings
        self._properties = spark_auth.write_defaults(self._directory, settings)
        client_directory = self._folder("client")
        spark_auth.write_defaults(client_directory, self._credentials.rpc_settings)
        os.environ.setdefault("SPARK_CONF_DIR", str(client_directory))
        self._others = [self._node("spark-master", port, "master.Master", "--webui-port", str(self._page))]
        return [
            self._node(
                f"spark-{index}",
                workers[index],
                "worker.Worker",
                *("--webui-port", str(pages[index])),
                *("--cores", "1", "--memory", f"{EXECUTOR_MB}m"),
                *("--work-dir", str(self._directory / f"spark-{index}"), f"spark://127.0.0.1:{port}"),
            )
            for index in range(self.size)
        ]

    def _node(self, name: str, port: int, main: str, *arguments: str) -> SparkNode:
        directory = self._folder(name)
        argv = self._java(
            directory,
            f"org.apache.spark.deploy.{main}",
            *("--host", "127.0.0.1", "--port", str(port), "--properties-file", str(self._properties), *arguments),
            options=(f"-Dlog4j2.configurationFile=file:{self._directory / 'log4j2.properties'}",),
        )
        return SparkNode(self, directory, port, argv, **self._variables(directory))

    def _variables(self, directory: Path) -> dict[str, str]:
        return {"SPARK_HOME": str(self._home), **variables(self._runtime.path, directory)}

    def _probe(self, node: ServiceNode, timeout_s: float) -> None:
        """Raise unless the master responds. If `node` is a worker, the master must also list that worker as alive."""
        state = http.request(self._page, "/json/", timeout_s=max(timeout_s, 0.2), headers=self._credentials.ui_headers)
        if node in self._nodes and not any(
            each["port"] == node.port and each["state"] == "ALIVE" for each in state["workers"]
        ):
            raise NotYet(f"{node.name} has not registered with the master")

    def _clean_up(self) -> None:
        if self._connected and self._owner == os.getpid():
            _end(self._session)
            self._session, self._connected = None, False
        if self._directory is not None and os.environ.get("SPARK_CONF_DIR") == str(self._directory / "client"):
            del os.environ["SPARK_CONF_DIR"]
        super()._clean_up()


def variables(java: str, directory: Path) -> dict[str, str]:
    """Return the environment variables for a Spark process that runs on `java` and keeps its files in `directory`."""
    return {
        "SPARK_LOCAL_IP": "127.0.0.1",
        "SPARK_LOCAL_DIRS": str(directory),
        # Disable the JVM's performance counters, which would leave a directory behind in /tmp.
        "SPARK_LAUNCHER_OPTS": "-XX:-UsePerfData",
        "SPARK_SCALA_VERSION": "2.13",
        "JAVA_HOME": str(Path(os.path.realpath(java)).parent.parent),
        # Run Spark's Python tasks with this interpreter. The default, python3 on PATH, may be another version.
        "PYSPARK_PYTHON": sys.executable,
    }


def java_settings(directory: Path) -> dict[str, str]:
    """Return the Spark settings that hold the JVM options of the driver and the executors.

    The options make those processes keep their temporary files in `directory`.
    """
    options = " ".join([*FAST_START.split(), f'-Djava.io.tmpdir="{directory}"'])
    return dict.fromkeys(["spark.driver.extraJavaOptions", "spark.executor.extraJavaOptions"], options)


def launch_driver(settings: Mapping[str, str], log: Path) -> None:
    """Start the driver's JVM unless it is running. Its error output goes to `log` instead of the notebook.

    Raises:
        ServiceError: the JVM does not start.
    """
    from pyspark import SparkConf, SparkContext
    from pyspark.errors import PySparkRuntimeError
    from pyspark.java_gateway import launch_gateway

    if SparkContext._gateway is None:
        try:
            with log.open("ab") as file:
                gateway = launch_gateway(SparkConf().setAll(list(settings.items())), {"stderr": file})
        except PySparkRuntimeError as error:
            last = log.read_text(errors="replace").strip()[-1000:]
            raise ServiceError("The Spark driver did not start.", cause=last) from error
        SparkContext._ensure_initialized(gateway=gateway)


def _end(session: SparkSession | SparkContext | None) -> None:
    """Stop a session and the driver's JVM, which would otherwise run until this Python process exits."""
    from pyspark import SparkContext

    if session is not None:
        with contextlib.suppress(Exception):  # The cluster may have stopped already, and the cleanup must continue.
            session.stop()
    gateway, SparkContext._gateway, SparkContext._jvm = SparkContext._gateway, None, None
    if gateway is not None:
        with contextlib.suppress(Exception):
            gateway.shutdown()
        process = gateway.proc
        process.stdin.close()  # The JVM exits when its standard input closes.
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
