"""The commands that lessons and runbooks print work as printed, on a newcomer's computer."""

import html
import re

import pytest

from labsupport.lessons import catalogue
from labsupport.services.network import ports
from tests.support import given
from tests.support.waiting import until

# For one cause of each incident: the server that an earlier notebook has left, and what the runbook's tools show.
INCIDENTS = {
    "02": ("mismatched field numbers", "Redis", "SERVING"),
    "05": ("poison message", "Kafka", r"billing +orders"),
    "09": ("leader key without a lease", "Etcd", r"(is healthy.*){3}scheduler-"),
}


def notebook_of(lesson):
    return f"{catalogue.lesson(lesson).notebook}.ipynb"


def printed(lesson, words):
    """Return the lesson's command that contains these words."""
    text = given.path(f"lessons/{notebook_of(lesson)}").read_text("utf-8")
    return re.search(rf'"(python[^"]*{words}[^"]*)\\n"', text)[1]


def test_an_rpc_client_fails_after_ctrl_c_in_the_servers_terminal_and_reconnects(newcomer):
    [port] = ports.draw(1)
    serve = f"{printed('02', 'hello_server.py')} {port}"
    with newcomer.jupyter_lab() as jupyter:
        server, client = jupyter.terminal(), jupyter.terminal()
        server.type(serve)
        server.shows("listening")
        assert "hello.Greeter.SayHello" in client.run(f"grpcurl -plaintext 127.0.0.1:{port} list hello.Greeter")
        client.type(f"{printed('02', 'hello_client.py')} {port}")
        client.shows("Hello, visitor")
        server.press_ctrl_c()
        client.shows("failed with UNAVAILABLE")
        server.type(serve)
        client.shows("Hello, visitor")
        client.press_ctrl_c()
        server.press_ctrl_c()
    ports.give_back([port])


@pytest.mark.parametrize("left_running", ["Redis", pytest.param("RabbitMQ", marks=pytest.mark.long)])
def test_no_job_is_lost_after_ctrl_c_in_the_workers_terminal(newcomer, left_running):
    produce, work = printed("12", "jobs_producer.py"), printed("12", "jobs_worker.py")
    with newcomer.jupyter_lab(left_running) as jupyter:
        kernel = jupyter.kernel(notebook_of("12"))
        kernel.run("from labsupport import RabbitMQ\nbroker = RabbitMQ().start()")
        producer, worker = jupyter.terminal(), jupyter.terminal()
        choice = ""
        if left_running == "RabbitMQ":
            choice = re.search(r"LAB_\w+=\S+", producer.run(produce, status=1))[0]
        producer.type(f"{choice} {produce}")
        worker.type(f"{choice} {work} 120")
        worker.shows("started job 1")
        producer.shows("sent job 2")
        worker.press_ctrl_c()
        unacknowledged = "print(broker.queue_depth('terminal-jobs', 60).unacked)"
        until(lambda: kernel.run(unacknowledged) == "0\n", "the job to be requeued")
        worker.type(f"{choice} {work} 0")
        for line in (r"started job 1 \(redelivered\)", "finished job 1", "finished job 2"):
            worker.shows(line)
        producer.press_ctrl_c()
        worker.press_ctrl_c()


@pytest.mark.long
@pytest.mark.parametrize("lesson", INCIDENTS)
def test_a_runbooks_commands_reach_the_incident_which_is_then_resolved(newcomer, lesson):
    """test_incident.py solves the incident of lesson 12, in the browser."""
    cause, left_running, evidence = INCIDENTS[lesson]
    with newcomer.jupyter_lab(left_running) as jupyter:
        kernel = jupyter.kernel(notebook_of(lesson))
        kernel.run(f"from tests.incidents import repairs\nalert = repairs.alerting({lesson!r}, {cause!r})")
        runbook = kernel.run("outage = alert.__enter__()\nprint(outage.runbook().html())")
        follow_logs, *commands = html.unescape(re.search("tail -f[^<]*", runbook)[0]).splitlines()
        terminal = jupyter.terminal()
        terminal.type(follow_logs)
        terminal.shows(r"\.log <==")
        terminal.press_ctrl_c(status=130)
        for shown in ("".join(map(terminal.run, commands)), kernel.run("\n".join(f"!{line}" for line in commands))):
            assert re.search(evidence, shown, re.DOTALL), shown
        kernel.run(f"repairs.REPAIRS[{lesson!r}][{cause!r}](outage)\noutage.restart()")
        kernel.run(f"result = repairs.verdict(outage, {cause!r})\nassert result, result")


@pytest.mark.long
def test_a_project_starts_in_the_terminal_and_an_example_passes_its_test(newcomer):
    with newcomer.jupyter_lab() as jupyter:
        terminal = jupyter.terminal()
        terminal.run(printed("17", "--starter"))
        assert (newcomer.lessons / "raft.py").is_file()
        readme = (newcomer.lessons / "examples" / "README.md").read_text("utf-8")
        assert "1 passed" in terminal.run(re.search("python -m pytest .*", readme)[0])
