"""Test the options, the output and the exit status of `maelstrom run`."""

from __future__ import annotations

import json
import pathlib
import sys

import pytest

from labsupport import cli, environment
from labsupport.errors import LearnerError, SetupError
from labsupport.workloads import command
from labsupport.workloads.command import program

NODES = pathlib.Path(__file__).parent / "nodes"
SHORT_RUN = ["--rate", "60", "--time-limit", "0.8", "--recovery", "0.5", "--seed", "3"]


def run(capsys, *args: str) -> tuple[int, str, str]:
    status = command.main(["run", *map(str, args)])
    printed = capsys.readouterr()
    return status, printed.out, printed.err


def parse(*args: str):
    """Parse command-line arguments, and return the resulting `Setting` and the parsed options."""
    options = command.parser().parse_args(["run", "--bin", "x", *args])
    return command.setting(options), options


# ------------------------------------------------------------------------------------------------ options


def test_nodes_are_named_as_in_maelstrom():
    assert parse()[0].nodes == ("n1", "n2", "n3", "n4", "n5")
    assert parse("--node-count", "3")[0].nodes == ("n0", "n1", "n2")
    assert parse("--nodes", "a,b")[0].nodes == ("a", "b")


def test_concurrency_is_a_total_or_a_number_per_node():
    assert parse("-w", "echo")[0].concurrency == 5
    assert parse("-w", "lin-kv")[0].concurrency == 10
    assert parse("-w", "kafka", "--node-count", "2", "--concurrency", "2n")[0].concurrency == 4
    assert parse("--concurrency", "7")[0].concurrency == 7


def test_the_other_maelstrom_options_are_parsed():
    args = "--rate 1000 --time-limit 20 --latency 100 --latency-dist exponential --topology tree4 --nemesis partition"
    args += " --nemesis-interval 2.5 --availability total --consistency-models read-committed,serializable"
    args += " --key-count 3 --max-txn-length 2 --max-writes-per-key 8 --log-stderr"
    setting, options = parse(*args.split())
    assert (options.rate, options.time_limit, options.latency, options.latency_dist) == (1000, 20, 100, "exponential")
    assert (options.nemesis, options.nemesis_interval, options.availability) == (("partition",), 2.5, 1.0)
    assert (setting.topology, setting.latency_ms) == ("tree4", 100)
    assert setting.consistency_models == ("read-committed", "serializable")
    assert (setting.key_count, setting.max_txn_length, setting.max_writes_per_key) == (3, 2, 8)


@pytest.mark.parametrize(
    "args",
    ["--concurrency 2m", "--nemesis flood", "--consistency-models sequential", "--availability 2", "--rate -1", "-w x"],
)
def test_an_invalid_option_value_is_a_usage_error(args, capsys):
    with pytest.raises(SystemExit) as raised:
        parse(*args.split())
    assert raised.value.code == 2 and args.split()[1] in capsys.readouterr().err


@pytest.mark.parametrize("option", ["--nodes", "--consistency-models"])
@pytest.mark.parametrize("value", ["", " , "])
def test_an_empty_list_of_nodes_or_models_is_a_usage_error(option, value, capsys):
    with pytest.raises(SystemExit) as raised:
        command.main(["run", "--bin", "no/such/program", option, value])
    assert raised.value.code == 2 and f"{option} needs at least one" in capsys.readouterr().err


def test_the_default_seed_is_random():
    assert parse()[0].seed != parse()[0].seed


# ------------------------------------------------------------------------------------------------ the --bin option


def test_a_script_that_is_not_executable_runs_with_the_current_interpreter():
    assert program(str(NODES / "echo.py"), ["changes"]) == [sys.executable, str(NODES / "echo.py"), "changes"]


def test_an_executable_runs_with_its_arguments():
    assert program("/bin/true", ["-x"]) == ["/bin/true", "-x"]


def test_a_node_class_is_loaded_from_its_file():
    path = NODES / "gossip.py"
    assert program(f"{path}:SavesAll").__name__ == "SavesAll"
    with pytest.raises(LearnerError, match="takes no arguments"):
        program(f"{path}:SavesAll", ["--fast"])
    with pytest.raises(LearnerError, match="is not a Node class"):
        program(f"{path}:__name__")


# ------------------------------------------------------------------------------------------------ runs


def test_a_valid_run_prints_only_json_and_exits_with_0(capsys):
    status, out, err = run(capsys, "-w", "echo", "--bin", NODES / "echo.py", "--node-count", "2", "--json", *SHORT_RUN)
    results = json.loads(out)
    assert status == 0 and results["valid"] is True and "clients" in err
    assert results["setting"]["seed"] == 3 and results["setting"]["nodes"] == ["n0", "n1"]
    assert set(results["stats"]["latency_ms"]) == {"0.5", "0.95", "0.99", "1"}
    assert set(results["net"]) == {"all", "clients", "servers"}
    net = results["net"]["all"]
    assert set(net) == {"sent", "received", "per_operation"}
    assert results["latency_ms"]["all"] == results["stats"]["latency_ms"]
    assert results["stats"]["by_kind"]["echo"]["ok"] == results["stats"]["ok"] > 10


def test_an_invalid_run_prints_the_anomaly_and_exits_with_1(capsys):
    args = ("-w", "unique-ids", "--bin", NODES / "ids.py", "--node-count", "2", *SHORT_RUN, "--", "counter")
    status, out, _ = run(capsys, *args)
    assert status == 1 and out.rstrip().endswith("INVALID.")
    assert "duplicate id: the ID 0 was issued 2 times" in out and "per operation" in out


def test_a_run_without_operations_is_unknown_and_exits_with_2(capsys):
    args = ("-w", "lin-kv", "--bin", NODES / "store.py", "--node-count", "1", *SHORT_RUN, "--rate", "0")
    status, out, _ = run(capsys, *args)
    assert status == 2 and "Unknown" in out


def test_a_node_class_runs_under_faults_and_the_results_are_stored(capsys, tmp_path):
    args = ("-w", "broadcast", "--bin", f"{NODES / 'gossip.py'}:SavesAll", "--node-count", "3", "--json", *SHORT_RUN)
    faults = ("--nemesis", "kill,partition", "--nemesis-interval", "0.4", "--p-loss", "0.1", "--p-duplicate", "0.1")
    timing = ("--time-limit", "2", "--recovery", "10")  # Killed nodes need time to restart before the final reads.
    status, out, _ = run(capsys, *args, *faults, *timing, "--store", tmp_path / "store")
    results = json.loads(out)
    assert status == 0, results
    assert {fault.partition("(")[0] for fault in results["nemesis"]} == {"Crash", "Partition"}
    assert json.loads((tmp_path / "store/results.json").read_text())["valid"] is True
    lines = (tmp_path / "store/history.jsonl").read_text().splitlines()
    assert len(lines) == results["stats"]["count"] and json.loads(lines[0])["kind"] in ("read", "broadcast")
    assert {path.name for path in (tmp_path / "store/node-logs").iterdir()} == {"n0.log", "n1.log", "n2.log"}


@pytest.mark.parametrize("name", ["results.json", "history.jsonl", "node-logs/n0.log"])
def test_a_store_does_not_replace_a_file_that_no_run_wrote(capsys, tmp_path, name):
    (tmp_path / "node-logs").mkdir()
    (tmp_path / name).write_text('{"valid": "mine"}')
    with pytest.raises(LearnerError, match="not part of a run"):
        run(capsys, "-w", "broadcast", "--bin", f"{NODES / 'gossip.py'}:SavesAll", "--store", tmp_path)
    assert (tmp_path / name).read_text() == '{"valid": "mine"}'


def test_a_second_run_replaces_the_stored_one(capsys, tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    args = ("-w", "broadcast", "--bin", f"{NODES / 'gossip.py'}:SavesAll", "--node-count", "1", "--json", *SHORT_RUN)
    for seed in (1, 2):
        _, out, _ = run(capsys, *args, "--seed", seed, "--store", tmp_path)
        assert json.loads((tmp_path / "results.json").read_text()) == json.loads(out)
    assert {path.name for path in tmp_path.iterdir()} == {"notes.txt", "results.json", "history.jsonl", "node-logs"}


def test_log_stderr_shows_the_standard_error_of_nodes(capsys):
    args = ("-w", "echo", "--bin", NODES / "echo.py", "--nodes", "a", "--log-stderr", *SHORT_RUN, "--", "dies")
    status, out, err = run(capsys, *args)
    assert status == 1 and "a: these are my last words" in err
    assert "a exited unexpectedly with exit status 3." in out


def test_a_missing_program_raises_an_error_or_is_reported_as_json(capsys):
    with pytest.raises(SetupError, match="cannot be started"):
        run(capsys, "-w", "echo", "--bin", "no/such/program")
    status, out, _ = run(capsys, "-w", "echo", "--bin", "no/such/program", "--json")
    assert status == 2 and json.loads(out)["valid"] == "unknown" and json.loads(out)["error"]["do"]


def test_the_cli_forwards_all_arguments_to_the_command(monkeypatch):
    seen = []

    def fake_main(argv):
        seen.append(argv)
        return 2

    monkeypatch.setattr(environment, "enter", lambda argv, **needs: None)
    monkeypatch.setattr(command, "main", fake_main)
    args = ["maelstrom", "run", "-w", "echo", "--bin", "x", "--json", "--", "--help", "-v"]
    assert cli.main(args) == 2 and seen == [args[1:]]
