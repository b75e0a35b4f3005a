"""Compare grading on three workers in separate network namespaces with grading on one machine.

The class is graded three times with one seed: locally, by the workers, and by the workers while one of them is killed
and the broker is restarted. The workers cannot see the submissions or the results. This needs Linux, root and `ip`.

Processor time covers all processes of this benchmark: the grader, the workers, their sandboxes, RabbitMQ and Redis.
The same work takes more processor time under load, so run this on an idle machine.
``bench distributed/lessons`` is another name for ``bench lesson_costs``.
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import psutil

from labsupport import RabbitMQ, Redis, environment
from labsupport.errors import LabBug, SetupError
from labsupport.lessons import catalogue
from labsupport.processes.linux import CLONE_NEWNET
from tests.bench import bench_lesson_costs
from tests.grading.machines import Command, forwarding

SIZE = 100
QUICK_SIZE = 12
WORKERS = 3
SEED = 7
MAX_COST_RATIO = 1.15
PR_SET_CHILD_SUBREAPER = 36
HUB_ADDRESS = "192.0.2.1"  # This range is reserved for examples, and exists only inside the benchmark's namespaces.
LIBC = ctypes.CDLL(None, use_errno=True)


class Cost(NamedTuple):
    processor_s: float
    elapsed_s: float

    def since(self, earlier: Cost) -> Cost:
        return Cost(self.processor_s - earlier.processor_s, self.elapsed_s - earlier.elapsed_s)


def rows(quick: bool = False, part: str = "") -> list[dict]:
    """Return the cost of distributed grading beside that of local grading, and the number of marks that differ."""
    if part == "lessons":
        return list(bench_lesson_costs.rows(quick))
    if os.geteuid() != 0 or not shutil.which("ip"):
        raise SetupError("This benchmark creates network namespaces.", do="run it as root on Linux, with iproute2")
    with tempfile.TemporaryDirectory() as name, adopting_orphans():
        folder = pathlib.Path(name)
        (folder / "private").mkdir()
        return class_rows(folder, quick)


def class_rows(folder: pathlib.Path, quick: bool) -> list[dict]:
    environment.add("celery")
    size = QUICK_SIZE if quick else SIZE
    write_class(folder / "private" / "submissions", size)
    local = graded(folder, "local", ["--jobs", WORKERS])
    before_start = used()
    with cluster(folder) as (flags, rabbit, workers):
        start_up = used().since(before_start)
        distributed = graded(folder, "distributed", [*flags, "--jobs", 1])
        with start_grader(folder, "faults", [*flags, "--jobs", 1]) as grader:
            wait_for_verdicts(folder, grader, size // 3)
            workers[0].end()
            wait_for_verdicts(folder, grader, size)
            rabbit.nodes[0].restart()
            if grader.wait() != 0:
                raise LabBug(f"grading with faults failed:\n{grader.output}")
    expected = learners(folder, "local")
    if len(expected) != size or len({learner["lessons"][0]["points"] for learner in expected}) != 2:
        raise LabBug("the local run did not give every learner a mark, or did not fail the wrong answers")
    keys = verdict_keys(folder, "faults")
    faults = {
        "learners whose marks differ from local grading": differences(expected, learners(folder, "distributed")),
        "the same with a killed worker and a restarted broker": differences(expected, learners(folder, "faults")),
        "verdicts that were recorded twice": len(keys) - len(set(keys)),
    }
    # The fixed cost of starting the processes dominates a small class, so only the full size has a goal.
    holds = distributed.processor_s <= MAX_COST_RATIO * local.processor_s
    goal = {} if quick else {"goal": f"ratio at most {MAX_COST_RATIO}", "holds": holds}
    return [
        *(
            {"case": case, "value": count, "unit": "", "goal": "0", "holds": not count}
            for case, count in faults.items()
        ),
        compared(f"processor time, {size} learners", distributed.processor_s, local.processor_s) | goal,
        compared(
            "with the start of servers and workers", distributed.processor_s + start_up.processor_s, local.processor_s
        ),
        compared("elapsed time", distributed.elapsed_s, local.elapsed_s),
        compared("processor time per learner, lesson 00", distributed.processor_s / size, local.processor_s / size),
    ]


def compared(case: str, distributed_s: float, local_s: float) -> dict:
    return {"case": case, "value": distributed_s, "unit": "s", "baseline": "local", "baseline_value": local_s}


def differences(expected: Sequence[dict], found: Sequence[dict]) -> int:
    """Count the learners whose points, verdicts or messages differ."""
    return sum(one != other for one, other in zip(expected, found, strict=True))


def write_class(folder: pathlib.Path, size: int) -> None:
    """Write different notebooks of lesson 00. Every fourth one never replies in the first exercise."""
    folder.mkdir()
    for number in range(size):
        notebook = json.loads((catalogue.SOLUTIONS / "00_start_here.ipynb").read_text("utf-8"))
        notebook["metadata"]["author"] = number
        if number % 4 == 0:
            [cell] = [cell for cell in notebook["cells"] if cell["id"] == "x-00-1"]
            cell["source"] = "".join(cell["source"]).replace("ctx.reply(", "max(0, 1) or (")
        (folder / f"learner{number:04}_00_start_here.ipynb").write_text(json.dumps(notebook), "utf-8")


def start_grader(folder: pathlib.Path, name: str, flags: Sequence[object]) -> Command:
    private = folder / "private"
    arguments = ["grade", private / "submissions", "--out", private / name, "--seed", SEED, *flags]
    arguments.append("--allow-unsandboxed")
    return Command(arguments, folder / f"{name}.log")


def graded(folder: pathlib.Path, name: str, flags: Sequence[object]) -> Cost:
    before = used()
    with start_grader(folder, name, flags) as grader:
        if grader.wait() != 0:
            raise LabBug(f"the run {name!r} failed:\n{grader.output}")
    return used().since(before)


def learners(folder: pathlib.Path, name: str) -> list[dict]:
    return json.loads((folder / "private" / name / "grades.json").read_text("utf-8"))["learners"]


def verdict_keys(folder: pathlib.Path, name: str) -> list[bytes]:
    journal = folder / "private" / name / "journal.jsonl"
    lines = journal.read_bytes().splitlines() if journal.exists() else []
    return [line.split(b'"')[1] for line in lines if line.startswith(b'["00.')]


def wait_for_verdicts(folder: pathlib.Path, grader: Command, count: int) -> None:
    while len(verdict_keys(folder, "faults")) < count:
        if grader.poll() is not None:
            raise LabBug(f"the grader ended before the fault was injected:\n{grader.output}")
        time.sleep(0.1)


@contextlib.contextmanager
def cluster(folder: pathlib.Path) -> Iterator[tuple[list[str], RabbitMQ, list[Command]]]:
    """Start the servers and the workers. Yield the grader's flags, the broker and the workers.

    The servers listen on the loopback interface. A forwarder makes them reachable in a hub namespace, to which each
    worker's namespace has a veth pair. The machine's own network is not changed.
    """
    with contextlib.ExitStack() as stack:
        rabbit = stack.enter_context(RabbitMQ())
        store = stack.enter_context(Redis())
        hub = stack.enter_context(namespace("hub"))
        ip("-n", hub, "address", "add", f"{HUB_ADDRESS}/32", "dev", "lo")
        urls = []
        for server in (rabbit, store):
            port = stack.enter_context(forwarding(listener_in(hub), server.port))
            urls.append(server.url.replace(f"127.0.0.1:{server.port}", f"{HUB_ADDRESS}:{port}"))
        workers = []
        for number in range(WORKERS):
            machine = stack.enter_context(namespace(str(number)))
            connect(hub, machine, number)
            # `ip netns exec` also creates a mount namespace, in which an empty file system hides the grader's files.
            hide = ["sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', str(folder / "private")]
            arguments = ["grade-worker", "--jobs", 1, "--broker", urls[0], "--results", urls[1]]
            worker = Command(arguments, folder / f"worker-{number}.log", prefix=["ip", "netns", "exec", machine, *hide])
            workers.append(stack.enter_context(worker))
        for worker in workers:
            worker.wait_for("is ready")
        yield ["--broker", rabbit.url, "--results", store.url], rabbit, workers


def ip(*arguments: str) -> None:
    subprocess.run(["ip", *arguments], check=True)


@contextlib.contextmanager
def namespace(suffix: str) -> Iterator[str]:
    name = f"labsupport-{os.getpid()}-{suffix}"
    ip("netns", "add", name)
    try:
        ip("-n", name, "link", "set", "lo", "up")
        yield name
    finally:
        ip("netns", "delete", name)


def connect(hub: str, machine: str, number: int) -> None:
    address = f"192.0.2.{10 + number}"
    device = f"worker{number}"
    ip("-n", hub, "link", "add", device, "type", "veth", "peer", "name", "eth0", "netns", machine)
    for name, link, own, peer in [(hub, device, HUB_ADDRESS, address), (machine, "eth0", address, HUB_ADDRESS)]:
        ip("-n", name, "address", "add", own, "peer", peer, "dev", link)
        ip("-n", name, "link", "set", link, "up")


def listener_in(name: str) -> socket.socket:
    """Return a listening socket in a network namespace. Only a short-lived thread enters the namespace."""

    def listen() -> socket.socket:
        with open(f"/run/netns/{name}", "rb") as handle:
            if LIBC.setns(handle.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), f"cannot enter the namespace {name}")
        return socket.create_server((HUB_ADDRESS, 0))

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(listen).result()


@contextlib.contextmanager
def adopting_orphans() -> Iterator[None]:
    """Become the parent of orphaned descendants, whose processor time would otherwise be lost to `used`."""
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    try:
        yield
    finally:
        LIBC.prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


def used() -> Cost:
    """Return the processor time of this process and all its living and finished descendants, and the clock."""
    total_s = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with contextlib.suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    return Cost(total_s, time.monotonic())
