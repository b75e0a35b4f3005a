"""Implement ``python3 -m labsupport maelstrom run``: parse the options, run a workload and print the results."""

from __future__ import annotations

import argparse
import json
import os
import pathlib
import random
import re
import sys
from collections.abc import Callable, Collection, Sequence

from labsupport.checkers.transactions import FORBIDDEN
from labsupport.cluster.run import load
from labsupport.errors import LabError, LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import DISTRIBUTIONS, Link
from labsupport.workloads import WORKLOADS, Setting
from labsupport.workloads.results import EXIT, UNKNOWN, as_text, require_replaceable
from labsupport.workloads.run import NEMESES, RECOVERY_S, conduct
from labsupport.workloads.topologies import TOPOLOGIES


def parser() -> argparse.ArgumentParser:
    """Return the parser for the arguments that precede ``--``."""
    result = argparse.ArgumentParser(
        prog="python3 -m labsupport maelstrom",
        description="Run programs that speak the Maelstrom protocol, or Node classes, against Maelstrom's workloads.",
        epilog="Arguments after -- are passed to the program. Exit status: 0 valid, 1 invalid, 2 unknown.",
    )
    add = result.add_argument
    add("command", choices=("run", "test"), help="run one workload (Maelstrom calls it test)")
    add("-w", "--workload", default="lin-kv", choices=WORKLOADS, metavar="NAME", help=", ".join(WORKLOADS))
    add(
        "--bin",
        required=True,
        metavar="PROGRAM",
        help="the program that each node runs: an executable, or a Node class as module:Class or file.py:Class",
    )
    add(
        "--node-count",
        type=_number(int, 1),
        metavar="N",
        help="number of nodes, named n0, n1, ... (default: use --nodes)",
    )
    add(
        "--nodes",
        type=_comma_separated,
        default="n1,n2,n3,n4,n5",
        metavar="NAMES",
        help="the names of the nodes: n1,n2",
    )
    add(
        "--concurrency",
        type=_concurrency,
        metavar="N",
        help="number of clients; 2n means two per node (default: 1n; 2n for lin-kv)",
    )
    add("--rate", type=_number(float, 0), default=5.0, metavar="N", help="total operations per second (default: 5)")
    add(
        "--time-limit",
        type=_number(float, 0),
        default=60.0,
        metavar="S",
        help="duration of the workload in seconds (default: 60)",
    )
    add("--latency", type=_number(float, 0), default=0.0, metavar="MS", help="mean delay between nodes (default: 0)")
    add(
        "--latency-dist",
        choices=DISTRIBUTIONS,
        default="constant",
        help="distribution of the delays (default: constant)",
    )
    add("--p-loss", type=_number(float, 0, 1), default=0.0, metavar="P", help="probability that a message is lost")
    add(
        "--p-duplicate",
        type=_number(float, 0, 1),
        default=0.0,
        metavar="P",
        help="probability that a message is duplicated",
    )
    add(
        "--topology",
        choices=TOPOLOGIES,
        default="grid",
        help="topology sent to the nodes in the broadcast workload (default: grid)",
    )
    add("--nemesis", type=_subset_of(NEMESES), default=(), metavar="FAULTS", help=f"one or more of {','.join(NEMESES)}")
    add(
        "--nemesis-interval",
        type=_number(float, 0.01),
        default=10.0,
        metavar="S",
        help="mean time between injected faults, in seconds (default: 10)",
    )
    add(
        "--recovery",
        type=_number(float, 0),
        default=RECOVERY_S,
        metavar="S",
        help=(
            f"seconds to wait before the final reads; slow nodes need more (default: {RECOVERY_S:g}, as in Maelstrom)"
        ),
    )
    add("--availability", type=_availability, metavar="A", help="fraction of operations that must succeed, or total")
    add(
        "--consistency-models",
        type=_subset_of(FORBIDDEN),
        default=("strict-serializable",),
        metavar="MODELS",
        help=f"for transactions, one or more of {', '.join(FORBIDDEN)} (default: strict-serializable)",
    )
    add("--key-count", type=_number(int, 1), default=10, metavar="N", help="number of keys in use at a time")
    add(
        "--max-txn-length",
        type=_number(int, 1),
        default=4,
        metavar="N",
        help="maximum number of operations in a transaction",
    )
    add(
        "--max-writes-per-key",
        type=_number(int, 1),
        default=16,
        metavar="N",
        help="number of writes after which a key is replaced by a new one",
    )
    add(
        "--seed",
        type=int,
        metavar="N",
        help="random seed for operations and faults (default: chosen at random and printed)",
    )
    add("--log-stderr", action="store_true", help="show what the nodes wrote to standard error")
    add(
        "--store",
        type=pathlib.Path,
        metavar="DIR",
        help="save the results, the history and the nodes' logs in this directory",
    )
    add("--json", action="store_true", help="print one JSON document instead of text")
    return result


def _number(convert: Callable, minimum: float, maximum: float = float("inf")) -> Callable[[str], float]:
    """Return an argparse type for a number in the given range."""

    def parse(text: str) -> float:
        value = convert(text)
        if not minimum <= value <= maximum:
            raise argparse.ArgumentTypeError(f"{text} is not between {minimum:g} and {maximum:g}")
        return value

    parse.__name__ = "number"  # argparse shows this name in "invalid number value".
    return parse


def _comma_separated(text: str) -> tuple[str, ...]:
    return tuple(item.strip() for item in text.split(",") if item.strip())


def _subset_of(choices: Collection[str]) -> Callable[[str], tuple[str, ...]]:
    """Return an argparse type for a comma-separated list of items from `choices`."""

    def parse(text: str) -> tuple[str, ...]:
        items = _comma_separated(text)
        for item in items:
            if item not in choices:
                raise argparse.ArgumentTypeError(f"{item!r} is not one of {', '.join(choices)}")
        return items

    return parse


def _concurrency(text: str) -> Callable[[int], int]:
    """Return a function from the number of nodes to the number of clients: "10" means ten, and "2n" two per node."""
    match = re.fullmatch(r"([1-9]\d*)(n?)", text)
    if not match:
        raise argparse.ArgumentTypeError(f"{text!r} is neither a number such as 10 nor a number per node such as 2n")
    count = int(match[1])
    is_per_node = bool(match[2])
    return lambda node_count: count * node_count if is_per_node else count


def _availability(text: str) -> float:
    return 1.0 if text == "total" else _number(float, 0, 1)(text)


def _parse_options(argv: Sequence[str]) -> argparse.Namespace:
    """Return the parsed options, or exit with a usage error if they are invalid."""
    option_parser = parser()
    options = option_parser.parse_args(argv)
    if not options.nodes and not options.node_count:
        option_parser.error("--nodes needs at least one name, such as --nodes n1,n2")
    if not options.consistency_models:
        option_parser.error(f"--consistency-models needs at least one of {', '.join(FORBIDDEN)}")
    return options


def main(argv: Sequence[str]) -> int:
    """Run the command with the arguments that follow ``maelstrom``, and return its exit status.

    The status is 0 for a valid run, 1 for an invalid one, and 2 if the result is unknown or the run was impossible.

    Raises:
        LabError: The run is impossible. With ``--json``, the error is printed as JSON instead.
    """
    separator = argv.index("--") if "--" in argv else len(argv)
    options = _parse_options(argv[:separator])
    link = Link(options.latency, options.latency_dist, least_ms=0.0, loss=options.p_loss, duplicate=options.p_duplicate)
    try:
        if options.store:
            require_replaceable(options.store)
        record = conduct(
            program(options.bin, argv[separator + 1 :]),
            options.workload,
            setting(options),
            rate=options.rate,
            time_limit_s=options.time_limit,
            link=link,
            nemesis=options.nemesis,
            nemesis_interval_s=options.nemesis_interval,
            availability=options.availability,
            recovery_s=options.recovery,
            tell=lambda message: print(message, file=sys.stderr, flush=True),
        )
        if options.store:
            record.keep(options.store)
    except LabError as error:
        if not options.json:
            raise
        print(json.dumps({"valid": UNKNOWN, "error": {"what": error.what, "cause": error.cause, "do": error.do}}))
        return EXIT[UNKNOWN]
    if options.log_stderr:
        for name, log in record.logs.items():
            print(*(f"{name}: {line}" for line in log.splitlines()), sep="\n", file=sys.stderr)
    text = json.dumps(record.results, indent=2) if options.json else as_text(record.results)
    # A node's JSON can contain lone surrogates, which UTF-8 cannot encode.
    print(text.encode("utf-8", "backslashreplace").decode())
    return EXIT[record.results["valid"]]


def setting(options: argparse.Namespace) -> Setting:
    """Return the workload's `Setting` for the parsed options."""
    nodes = tuple(f"n{number}" for number in range(options.node_count)) if options.node_count else options.nodes
    clients_per_node = 2 if options.workload == "lin-kv" else 1
    return Setting(
        nodes=nodes,
        concurrency=options.concurrency(len(nodes)) if options.concurrency else clients_per_node * len(nodes),
        seed=random.randrange(1_000_000) if options.seed is None else options.seed,
        latency_ms=options.latency,
        topology=options.topology,
        key_count=options.key_count,
        max_txn_length=options.max_txn_length,
        max_writes_per_key=options.max_writes_per_key,
        consistency_models=options.consistency_models,
    )


def program(named: str, arguments: Sequence[str] = ()) -> type[Node] | list[str]:
    """Return the `Node` class or the command line that a `Cluster` should run for the value of ``--bin``.

    Args:
        named: The path of a program, or a `Node` class as ``module:Class`` or ``file.py:Class``.
        arguments: The command-line arguments of the program.

    Raises:
        LearnerError: `named` does not identify a `Node` class, or it does and there are arguments.
    """
    path = pathlib.Path(named)
    if path.suffix == ".py" and path.is_file() and not os.access(path, os.X_OK):
        return [sys.executable, named, *arguments]
    if ":" not in named or path.exists():
        return [named, *arguments]
    node_class = load(named)
    if not (isinstance(node_class, type) and issubclass(node_class, Node)):
        raise LearnerError(f"{named} is not a Node class.", do="name a subclass of labsupport.Node")
    if arguments:
        raise LearnerError(f"{named} is a class and takes no arguments.", do=f"remove {' '.join(arguments)}")
    return node_class
