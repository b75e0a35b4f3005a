"""Base classes for services written in Java. They find the JAR files and a Java runtime, and speed up JVM startup.

A JVM spends much of its startup time loading and verifying classes. The first start of a system therefore writes a
class data sharing archive (https://openjdk.org/jeps/350) to the cache, and later starts map it into memory. The serial
garbage collector and the C1 compiler also shorten the start, at the cost of peak performance.
"""

from __future__ import annotations

import contextlib
import hashlib
import math
import os
import re
import sys
import threading
from collections.abc import Mapping
from pathlib import Path

from labsupport.environment.installing import StatusLine
from labsupport.errors import LabError, SetupError
from labsupport.processes import free_memory, orphans
from labsupport.services.install import jars, java
from labsupport.services.install.pins import FoundProgram, Pin
from labsupport.services.lifecycle.base import Service

FLAGS = """
    -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -XX:+ExitOnOutOfMemoryError -Xss512k
    -Xlog:disable -Xlog:all=error:stderr -Djava.awt.headless=true -Djava.net.preferIPv4Stack=true
"""
# This is the timeout in seconds for stopping a JVM that writes its class data sharing archive on exit. Writing the
# archive is slow on a busy machine.
STOP_S = 120.0
_one_at_a_time = threading.Lock()
# This set holds the paths of the class data sharing archives that this process has tried to create, so that a failed
# attempt is not repeated.
_without: set[Path] = set()


class JavaService(Service):
    """A service whose nodes are Java programs. A subclass calls `_java` to build each node's command line."""

    ready_timeout_s = 120.0
    heap_mb = 64  # This is the maximum heap size of one node.
    other_mb = 100  # One node uses this much memory in addition to its heap.
    java_versions = (11, 25)  # These are the oldest and the newest supported major versions of Java.
    # If the system needs a Java module that minimal Java runtimes omit, a subclass sets this to the module's name.
    java_module = ""
    java_options: tuple[str, ...] = ()  # These options are passed to the JVM.
    # If this is true, a cluster and a single node use the same class data sharing archive to speed up their startup.
    one_archive = True

    _archive: Path | None = None
    _making = False

    def _start_ours(self) -> None:
        self._check_memory()
        self._get_ready()
        super()._start_ours()

    def _get_ready(self) -> None:
        """Find the Java runtime and the JAR files, and create the class data sharing archive if it does not exist."""
        self._runtime = self.find_java()
        files = self._jars()
        self._class_path = os.pathsep.join(map(str, files))
        # The JVM ignores an archive once a JAR file has been replaced, so a repaired cache needs a new one.
        self._jar_times = [int(file.stat().st_mtime) for file in files]
        if not self._making:
            self._archive = self._prepared()

    @classmethod
    def find_java(cls) -> java.Java:
        """Return a suitable Java runtime, or raise a `SetupError` that explains how to install one."""
        return java.find(*cls.java_versions, cls.pin.title, cls.java_module)

    @classmethod
    def fetch(cls) -> None:
        super().fetch()
        java.find(*cls.java_versions, cls.pin.title, cls.java_module, math.inf)

    def _jars(self) -> list[Path]:
        """Return the JAR files on the system's class path."""
        raise NotImplementedError

    def _java(self, directory: Path, main: str, *arguments: str, options: tuple[str, ...] = ()) -> list[str]:
        """Return the command line of a node that keeps its files in `directory`."""
        own = f"-Xmx{self.heap_mb}m", f"-Djava.io.tmpdir={directory}"
        flags = [*FLAGS.split(), *own, *self.java_options, *options]
        if self._archive and self._making:
            if directory.name.endswith("-0"):
                flags.append(f"-XX:ArchiveClassesAtExit={self._archive}")
        elif self._archive:
            flags += ["-Xshare:auto", f"-XX:SharedArchiveFile={self._archive}"]
        return [self._runtime.path, *flags, "-cp", self._class_path, main, *arguments]

    # ---- The class data sharing archive

    def _prepared(self) -> Path | None:
        """Return the path of this system's class data sharing archive, and create the archive if needed.

        Return None if no usable archive can be created.
        """
        program = Path(os.path.realpath(self._runtime.path))
        if not (program.parent.parent / "lib" / "server" / "classes.jsa").exists():
            # Do without a class data sharing archive, because one can only be built on top of the Java runtime's own
            # archive, classes.jsa. The runtime from the Python wheel lacks that file.
            return None
        name = f"{self.pin.system}{'' if self.one_archive or self.size == 1 else '-cluster'}"
        key = f"{self._runtime.version} {program} {self._class_path} {self._jar_times} {self.java_options}"
        archive = _archive_directory() / f"{name}-{hashlib.sha256(key.encode()).hexdigest()[:12]}.jsa"
        # Ignore errors here, because the system also works without a class archive. It just starts more slowly.
        with _one_at_a_time, contextlib.suppress(LabError, OSError):
            if not archive.exists() and archive not in _without:
                _without.add(archive)
                archive.parent.mkdir(parents=True, exist_ok=True)
                self._make(archive)
            # Ignore another user's archive, because its code would run with our permissions.
            return archive if archive.stat().st_uid in (os.getuid(), 0) else None
        return None

    def _make(self, archive: Path) -> None:
        """Start and stop the system once, so that the JVM writes its loaded classes to `archive` on exit."""
        place = orphans.private_directory(self.pin.system, archive.parent)
        half = place / archive.name
        trainee = type(self)(nodes=1 if self.one_archive else self.size)
        trainee.program, trainee._archive, trainee._making = self.program, half, True
        try:
            with StatusLine(self.title) as line:
                line.phase("building a cache for faster startup (only needed once)")
                with trainee:
                    trainee.nodes[0].terminate(STOP_S)
            os.replace(half, archive)
        finally:
            orphans.discard(place)

    # ---- Memory

    def _check_memory(self) -> None:
        """Raise a `SetupError` if too little memory is free for the nodes. Otherwise, Linux might kill a node."""
        free = free_memory.measure()
        needed_mb = self.size * (self.heap_mb + self.other_mb)
        if free.available_mb >= needed_mb:
            return
        needs = f"{self.title} with {self.size} node{'s' * (self.size > 1)} needs {needed_mb} MB of memory"
        if sys.platform == "darwin":  # It makes room by compressing and swapping, so little is free on a healthy Mac.
            print(f"({needs}. If it is slow, close other programs.)", file=sys.stderr)
            return
        cause = "other programs or notebooks are using the memory"
        do = "stop services that you no longer need, restart their kernels, or close other programs"
        if free.limit_mb is not None:
            cause = f"your container or account is limited to {free.limit_mb} MB, which all of your notebooks share"
            do = "shut down the kernels of other notebooks, or ask the administrator for a higher memory limit"
        raise SetupError(f"{needs}, but only {free.available_mb} MB are free.", cause=cause, do=do)


def _archive_directory() -> Path:
    """Return the directory that holds the JVM's class data sharing archives. It is normally in the course's cache.

    If the course's cache is read-only, the directory is in the user's own cache.
    """
    from platformdirs import user_cache_path

    cache = jars.cache()
    is_read_only = cache.exists() and not os.access(cache, os.W_OK)
    return (user_cache_path("labsupport") if is_read_only else cache) / "java"


class MavenService(JavaService):
    """A Java service whose JAR files are downloaded from Maven Central."""

    maven: tuple[str, ...]  # These are the system's Maven artifacts. install/jars.txt adds their dependencies.
    # The command-line tools also need these artifacts, without their dependencies. They have their own list and
    # directory, so that the server starts from a cache that lacks them.
    tool_maven: tuple[str, ...] = ()
    tool_java_module = ""  # This is like `java_module`, but only the tools need it.

    @classmethod
    def find_program(cls) -> FoundProgram:
        found = cls.find_java()
        return FoundProgram(found.path, cls.pin.version, f"Maven Central, for Java {found.feature}")

    @classmethod
    def to_come(cls) -> str:
        return super().to_come() or ("" if jars.is_installed(cls.pin) else "its JARs")

    @classmethod
    def fetch(cls) -> None:
        super().fetch()
        jars.class_path(cls.pin, *cls.maven)

    def _jars(self) -> list[Path]:
        return jars.class_path(self.pin, *self.maven)

    @classmethod
    def _tool_jars(cls) -> list[Path]:
        pin = Pin(title=f"{cls.pin.system}-tools", version=cls.pin.version)
        return jars.class_path(pin, *cls.tool_maven) if cls.tool_maven else []

    @classmethod
    def _java_for_tools(cls) -> list[str]:
        """Return the start of a tool's command line, up to the name of its main class."""
        class_path = os.pathsep.join(map(str, [*jars.class_path(cls.pin, *cls.maven), *cls._tool_jars()]))
        runtime = java.find(*cls.java_versions, f"The tool for {cls.pin.title}", cls.tool_java_module)
        return [runtime.path, *FLAGS.split(), "-Xmx256m", *cls.java_options, "-cp", class_path]


def write_properties(file: Path, settings: Mapping[str, object]) -> None:
    """Write a Java properties file. It is pure ASCII, because Java programs differ in the encoding that they expect."""

    def escape(match: re.Match[str]) -> str:
        code_units = match[0].encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
        return "".join(f"\\u{unit}" for unit in code_units)

    escaped = {name: re.sub(r"[^!-~]|\\", escape, str(value)) for name, value in settings.items()}
    file.write_text("".join(f"{name}={value}\n" for name, value in escaped.items()), "ascii")
