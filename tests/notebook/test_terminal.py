"""A learner can work in a terminal: each printed command runs, and repeats or continues what it says."""

import ast
import dataclasses
import os
import pty
import re
import select
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

import labsupport
from labsupport import cli, environment, locations
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import production_case, situation
from labsupport.checks.trial import Trial
from labsupport.lessons import catalogue
from labsupport.node.trace import Event
from labsupport.notebook import attempt, cells, record
from tests.support.judging import answer_files
from tests.support.waiting import until

ROLLER = """
from labsupport import Node
class Roller(Node):
    def on_start(self, ctx):
        size = len(ctx.peers) + 1
        print("size", size)
        ctx.note("mine", roll=ctx.random.random())
        ctx.save(bad={})
"""
FILE = "my answer.py"


class Rolls(Trial):
    def roll(self, nodes):
        world = self.play(nodes, 1.0)
        self.play(4, 1.0)  # As after shrinking, the failing simulation is not the last one.
        self.world = world
        is_bad = any(event.fields["bad"] for event in world.trace.of_kind("save"))
        self.must(not is_bad, misconception="", sentence="a bad roll", show=lambda event: event.kind == "save")

    @situation("three")
    def three(self):
        self.roll(3)

    @situation('it\'s "five" $NOW')
    def five(self):
        self.roll(5)

    @production_case("seven")
    def seven(self):
        self.roll(7)


EXERCISE = Exercise("00.9", "Rolls", 1, ("Roller",), f"{__name__}:Rolls", {}, ("a", "b", "c"), {"Small": ("three",)})


@pytest.fixture
def run(monkeypatch, tmp_path, capsys):
    """Return a function that runs a command line, on an answer that fails when the expression `bad` is true."""
    find = catalogue.find
    monkeypatch.setattr(catalogue, "find", lambda name: EXERCISE if name == "00.9" else find(name))
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.setattr(attempt, "ipython_shell", lambda: None)
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    monkeypatch.chdir(tmp_path)

    def run(line, bad=None):
        if bad:
            Path(FILE).write_text(ROLLER.format(bad))
        status = cli.main(shlex.split(line.replace("FILE", shlex.quote(FILE))))
        return status, "".join(capsys.readouterr())

    return run


def offered(output, word):
    return re.search(rf"{locations.PROGRAM} ([^`\n]*{word}[^`\n]*)", output)[1]


@pytest.mark.parametrize(
    ("options", "bad", "status"),
    [
        ("", "size == 5", 1),
        ("", "size == 7", 0),
        ("--search --seed 1", "ctx.random.random() < 0.005", 1),
    ],
)
def test_the_printed_command_repeats_the_run_with_only_its_output(run, options, bad, status):
    first_status, first = run(f"check 00.9 FILE {options}", bad)
    again_status, again = run(offered(first, "--case"))
    details = first.partition("What happened")[2]
    if status == 0:  # The production cases are indented inside the card of the pass.
        details = details.replace("\n  ", "\n")
    assert (first_status, again_status) == (status, 1) and details == again.partition("What happened")[2]
    sizes = re.findall(r"\[0.0000 s n\d\] size (\d)", details)
    assert sizes and sizes == [str(len(sizes))] * details.count("mine roll=") and "4" not in sizes
    assert len(record.entries("check")) == ("--search" not in options)


def test_each_printed_line_names_its_node(run):
    source = """
from labsupport import Node, message
@message
class Nudge: ...
class Roller(Node):
    async def on_start(self, ctx):
        ctx.save(bad=True)
        ctx.set_timer("later", 0.5)
        for wait in (ctx.sleep(0.1), ctx.rpc(ctx.peers[0], Nudge())):
            await wait
            print(ctx.me)
    def on_nudge(self, message, sender, ctx):
        print(ctx.me)
        ctx.reply(message, Nudge())
    def on_timer(self, name, ctx):
        print(ctx.me)
"""
    Path(FILE).write_text(source)
    assert len(re.findall(r" s (n\d)\] \1\n", run("check 00.9 FILE --case three")[1])) == 12


def test_a_part_of_a_check_is_not_recorded_as_a_pass(run):
    starts = {
        "--stage 1": "00.9 · Stage 1 of 1 done",
        "--case three": "One run: PASS",
        "--search 0.002": "Search: PASS",
    }
    for options, start in starts.items():
        status, output = run(f"check 00.9 FILE {options}", "False")
        assert status == 0 and output.startswith(start)
    assert not record.entries("check")


def test_a_passed_milestone_offers_a_search(run, monkeypatch):
    monkeypatch.setattr(attempt, "is_milestone", lambda exercise: True)
    assert offered(run("check 00.9 FILE", "False")[1], "--search").endswith("--search 5")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("check 00.9 FILE --case four", "choose from 'three'"),
        ("check 00.9 FILE --stage 0", "no stage 0"),
        ("check 00.9 FILE --search nan", "above 0"),
        ("check 00 FILE --search", "one exercise"),
        ("check 07.1 FILE --search", "not checked in the simulator"),
        ("check 07.1 FILE --case x", "has no test case called"),
        ("check 08.1 FILE --search", "not checked in the simulator"),
        ("check 08.1 FILE --case x", "no test case called 'x'"),
        ("hint 17", "17.1"),
        ("hint 00.1 4", "from 1 to 3"),
    ],
)
def test_bad_options_are_explained(run, line, message):
    status, output = run(line, "False")
    assert status == 2 and message in output


def test_hints_lead_to_the_solution(run):
    output = run("hint 00.2")[1]
    for _ in range(2):
        assert "class Pinger" not in output
        output = run(offered(output, "hint"))[1]
    assert "class Pinger" in output
    assert "solution=True" in cells.hint("00.2").text()


@pytest.mark.parametrize("installed", [False, True])
def test_an_edition_without_solutions_says_where_to_turn(run, monkeypatch, installed):
    monkeypatch.setattr(catalogue, "solution_of", lambda exercise: "")
    monkeypatch.setattr(locations, "INSTALLED", installed)
    text = cells.hint("00.2", solution=True).text()
    assert "instructor" in text and ("repository" in text) == installed


def test_not_started_offers_only_the_first_hint():
    verdict = labsupport.Verdict("00.1", labsupport.Outcome.NOT_STARTED, "")
    html = cells.VerdictCard(verdict, hints=("FIRST", "SECOND"), solution="SOLVED").html()
    assert "FIRST" in html and "SECOND" not in html and "SOLVED" not in html


def test_ctrl_c_ends_a_search_and_its_processes(run):
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "labsupport", "check", "00.1", answer_files("00.1")[0], "--search"]
    process = subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=theirs,
        env=os.environ | {"PYTHONPATH": str(locations.COURSE)},
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # A background job inherits SIG_IGN.
    )
    try:
        shown = b""
        while not re.search(rb"#.*\] [1-9][\d,]* runs passed", shown):
            assert select.select([ours], [], [], 120)[0], shown
            shown += os.read(ours, 10_000)
        children = psutil.Process(process.pid).children(recursive=True)
        process.send_signal(signal.SIGINT)
        assert b"found no failure" in process.communicate(timeout=120)[0] and process.returncode == 130
        assert b"Traceback" not in os.read(ours, 10_000)
        assert children
        until(lambda: not any(map(is_alive, children)))
    finally:
        process.kill()
        os.close(ours)
        os.close(theirs)


def is_alive(process):
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def test_a_partition_is_described_by_its_sides():
    event = Event(0, 0.0, "partition", "", label="a -> b, a -> c, b -> a, c -> a")
    assert event.words == "partition: a | b, c"
    assert dataclasses.replace(event, label="a -> c, b -> c").words == "partition: from a, b to c"


def test_the_stub_declares_every_export():
    stub = ast.parse((locations.PACKAGE / "__init__.pyi").read_text("utf-8"))
    homes = {one.asname: node.module for node in stub.body if isinstance(node, ast.ImportFrom) for one in node.names}
    assert sorted(homes) == dir(labsupport)
    assert all(getattr(labsupport, name) is getattr(sys.modules[home], name) for name, home in homes.items())


@pytest.mark.long
def test_mypy_understands_a_message_class(tmp_path):
    source = (
        "from labsupport import message\n@message\nclass PreVote:\n    term: int\nPreVote(term=1)\nPreVote(term='')"
    )
    variables = os.environ | {"PYTHONPATH": str(locations.COURSE)}
    command = [sys.executable, "-m", "mypy", "-c", source]
    output = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True).stdout
    assert re.findall(r":(\d+): error", output) == ["6"], output
