"""The tour's notebooks run, show what their text says, and cover the source document in plain code."""

import ast
import itertools
import re

import nbformat
import pytest

from labsupport.documents import conversion
from labsupport.lessons import catalogue
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints, text_of, verdicts

# For each notebook and cell, a pattern for the output that the surrounding text promises.
CLAIMS = {
    "T.1": {
        "setup": "Hello from another process",
        "first-order": r"Redis -> ann: .*Ada.*Redis -> shop: .*Hello, Ada",
        "live": "customers.*Redis.*worker-1.*○ Keep the list empty",
        "failure": "bob's silence.*kill bob, pause cy.*resume cy",
        "saw": "  no  ",
    },
    "T.2": {
        "protoc": re.escape(r"b'\n\x03Ada'"),
        "program": r"\d\s+greeting Ada\s+greeting Ken",
        "lost-request": "The client sees DEADLINE_EXCEEDED",
        "saw": "  the same error  ",
        "live": "client.*network.*server.*○ Greet",
    },
    "T.3": {
        "program": "SUB greetings.*PUB greetings.*MSG greetings",
        "fan-out": "PUB.*Ada.*MSG.*Ada.*MSG.*Ada",
        "saw": "  Ken  ",
        "late": "-> shipping: MSG.*Grace.*-> billing: MSG.*Ken",
        "live": "publisher.*NATS.*manager.*○ Reach",
    },
    "T.4": {
        "program": "node 1: bar\nnode 2: None",
        "partitions": "server 0.*server 1.*server 2",
        "lost-partition": "Hello, Ken\nAda's card is unavailable\nHello, Leslie",
        "replication": "replica: Hello, Ada",
        "live": "writer.*redis-0.*reader.*○ Read",
        "stale": "SET.*GET.*primary: Happy birthday, Ada\nreplica: Hello, Ada\n.*healed: Happy birthday, Ada",
    },
    "T.5": {
        "program": r"\[4\]",
        "split": r"\[2, 4\]",
        "lease": "ann: True\nbob: None\n.*later: True",
        "pause": r"True\s+True.*We paused (\w+)\n.*report from (?!\1)",
        "live": "ann.*Redis.*bob.*○ Have two leaders",
        "saw": "  it sends a report  ",
    },
    "T.6": {
        "first-job": r"4 \+ 6 = 10.*basic.publish.*-> producer: basic.ack.*basic.deliver.*basic.ack",
        "saw": "  the same job  ",
        "live": "producer.*RabbitMQ.*printer.*Redis.*○ Lose",
        "sweep": r"the result is \['Hello, Ada'\].*RPUSH[^\n]*\[\]",
    },
    "T.7": {
        "journey": "OrderCard.*basic.deliver.*RPUSH.*LLEN.*-> dashboard",
        "repeat": "RPUSH.*Edsger.*RPUSH.*Edsger",
        "live": "customers.*api.*RabbitMQ.*worker.*Redis.*ann.*bob.*NATS.*dashboard.*○ Get a card",
        "saw": "  2  ",
    },
}
WITH_THE_ANSWER = {"T.6": "['Hello, Ada', 'Hello, Ada']", "T.7": "with no duplicate"}
# The ideas and systems that each section of the source document names.
SUBJECTS = {
    "T.1": "distributed system, node, concurrency, scalability, fault tolerance, transparency, network communication, "
    "consistency, coordination, failure detection",
    "T.2": "grpc, thrift, http/2, protocol buffers, idl, bidirectional streaming, interceptor, transport, versioning",
    "T.3": "publisher, topic, subscriber, loose coupling, flexibility, reliability, nats, kafka, rabbitmq",
    "T.4": "partition, replication, eventual consistency, strong consistency, raft, paxos, cassandra, dynamodb, etcd",
    "T.5": "coordination, criteria, term, network partition, consensus, paxos, raft, zab, goroutine",
    "T.6": "producer, worker, idempotent, celery, gearman, kafka, spark, rdd, parallelism, granularity, monitoring",
}
every_stop = pytest.mark.parametrize("stop", catalogue.TOUR, ids=lambda stop: stop.exercises[0].id)


def cells_of(stop):
    return nbformat.read(catalogue.solved_notebook(stop), 4).cells


def run_all(book, stop, outcome):
    code = [cell for cell in book.nb.cells if cell.cell_type == "code"]
    book._display_id_map.clear()  # Otherwise nbclient would update the outputs of the previous run.
    book.execute_cell([book.nb.cells.index(cell) for cell in code])
    assert_as_described(code, stop, outcome)


def assert_as_described(code, stop, outcome):
    assert complaints(code) == []
    assert list(verdicts(code).values()) == [outcome]
    shown = {cell["id"]: text_of(cell) for cell in code}
    for name, pattern in CLAIMS[stop.exercises[0].id].items():
        assert re.search(pattern, shown[name], re.DOTALL), f"{name} shows: {shown[name]}"


@every_stop
@pytest.mark.usefixtures("scratch")
def test_a_solved_notebook_shows_what_its_text_says_and_passes(stop):
    path = catalogue.solved_notebook(stop)
    with opened(path, path.parent) as book:
        tries = [cell for cell in book.nb.cells if cell.id in ("try", "finale")]
        for cell in tries:
            cell.source = cell.source.removeprefix("# ")
        run_all(book, stop, "pass")
    assert WITH_THE_ANSWER.get(stop.exercises[0].id, "") in "".join(map(text_of, tries))


@pytest.mark.long
@every_stop
@pytest.mark.usefixtures("scratch")
def test_an_unsolved_notebook_runs_twice_and_then_with_each_cell_repeated(stop, tmp_path):
    path = tmp_path / "unsolved.ipynb"
    path.write_bytes(conversion.unedited(stop))
    with opened(path, ROOT / "lessons" / "tour") as book:
        for _ in range(2):
            run_all(book, stop, "not started")
        for index, cell in enumerate(book.nb.cells):
            for _ in range(2 * (cell.cell_type == "code")):
                book._display_id_map.clear()
                book.execute_cell(index)
                assert complaints([cell]) == []


@every_stop
def test_a_notebook_begins_with_code_and_does_not_need_its_answer(stop):
    [task] = stop.exercises
    cells = cells_of(stop)
    assert cells[1].cell_type == "code"
    for cell in cells:
        tags = conversion.tags_of(cell)
        if (
            cell.cell_type == "code"
            and not tags & {"exercise", "check"}
            and not cell.source.startswith("if has_passed(")
        ):
            names = {node.id for node in ast.walk(ast.parse(cell.source)) if isinstance(node, ast.Name)}
            assert names.isdisjoint(task.takes), cell.id


@every_stop
def test_a_figure_comes_before_the_first_program(stop):
    after_setup = [cell for cell in cells_of(stop) if "setup" not in conversion.tags_of(cell)]
    opening = itertools.takewhile(lambda cell: cell.cell_type == "markdown", after_setup)
    [figure] = re.findall(r"!\[.+\]\((.+)\)\n\n\*Figure: .+\*", "\n".join(cell.source for cell in opening))
    assert (catalogue.solved_notebook(stop).parent / figure).is_file()


@pytest.mark.parametrize("stop", catalogue.TOUR[1:], ids=lambda stop: stop.exercises[0].id)
def test_only_a_panels_bookkeeping_is_collapsed_and_the_text_names_it(stop):
    cells = cells_of(stop)
    [index] = [index for index, cell in enumerate(cells) if "folded" in conversion.tags_of(cell)]
    text, helpers, user = (cell.source for cell in cells[index - 1 : index + 2])
    assert helpers.startswith("# Helper")
    assert not re.search(r"widgets\.|spawn\(", helpers)
    assert not re.search(r"\bre\.", user)

    # A rerun of the panel's cell alone must reset the experiment, so the helpers hold no state.
    statements = ast.parse(helpers).body
    assert all(isinstance(one, ast.FunctionDef | ast.Import | ast.ImportFrom) for one in statements)
    defined = {one.name for one in statements if isinstance(one, ast.FunctionDef)}
    used = {node.id for node in ast.walk(ast.parse(user)) if isinstance(node, ast.Name)}
    assert defined & used == defined & set(re.findall(r"`(\w+)`", text)) != set()


@every_stop
def test_a_verdict_quotes_the_bullets_of_its_task(stop):
    [statement] = [cell.source for cell in cells_of(stop) if cell.id == "task"]
    bullets = [bullet.lower() for bullet in re.findall(r"(?m)^- (.+)\.$", statement)]
    assert bullets == [one.text.lower().rstrip(".") for one in stop.exercises[0].requirements]


def test_the_tour_covers_the_source_document():
    texts = {
        stop.exercises[0].id: "\n".join(cell.source for cell in cells_of(stop) if cell.cell_type == "markdown")
        for stop in catalogue.TOUR
    }
    for task, subjects in SUBJECTS.items():
        assert [subject for subject in subjects.split(", ") if subject not in texts[task].lower()] == []
    assert "".join(texts.values()).count("### The article's program: ") == 6
