"""An error shows its exception and only the reader's frames, and gets a note below it while a server is down."""

import nbformat
import pytest
from testbook import testbook
from testbook.exceptions import TestbookRuntimeError

from labsupport.kernel.tracebacks import NOTICE
from tests.support.kernels import lab_variables, started_kernel

SETUP = """
import asyncio, os, socket, sys, traceback, nats, redis
from labsupport import Nats, RabbitMQ, Redis, clean_up, free_port, spawn
server = Redis().start()
store = redis.Redis.from_url(server.url, retry=None, socket_timeout=0.3)
server.nodes[0].kill()
"""
KILLED = (
    "Note: Redis is not running (it was killed in this notebook).\n"
    "If this cell needs it, run `server.nodes[0].restart()`.\n"
)
OWN_MODULE = """
import redis
def ask(store):
    return store.get('in my module')
if __name__ == "__main__":
    ask(redis.Redis(unix_socket_path="no server", retry=None))
"""


@pytest.fixture(scope="module")
def shared_kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("outages")
    (folder / "my_module.py").write_text(OWN_MODULE)
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield kernel
        kernel.run("clean_up()")


@pytest.fixture
def kernel(shared_kernel):
    """Return a kernel whose only server, a Redis, has been killed."""
    assert shared_kernel.run(f"import labsupport\nlabsupport.clean_up()\n{SETUP}").traceback == ""
    return shared_kernel


def test_a_lost_connection_shows_the_readers_frames_the_exception_and_the_note(kernel):
    output = kernel.run("import my_module\ndef look_up():\n    return my_module.ask(store)\nlook_up()")
    assert (output.error, output.stderr) == ("ConnectionError", KILLED)
    for line in ("-> 4 look_up()", "-> 3     return my_module.ask(store)", "'in my module'", "ConnectionError: Error"):
        assert line in output.traceback
    assert NOTICE in output.traceback
    assert "site-packages" not in output.traceback and "ConnectionRefusedError" not in output.traceback


def test_the_whole_error_remains_for_tb_and_the_debugger(kernel):
    kernel.run("store.ping()")
    whole = kernel.run("%tb").traceback
    assert "redis/connection.py" in whole and "ConnectionRefusedError" in whole and NOTICE not in whole
    kernel.run("store.ping()")
    inspection = """
assert type(sys.last_value) is redis.ConnectionError and "_render_traceback_" not in vars(sys.last_value)
for trace in (sys.last_traceback, sys.last_value.__traceback__, get_ipython().InteractiveTB.tb):
    assert traceback.extract_tb(trace)[-1].filename.endswith("redis/connection.py")
assert sys.last_value.__context__.__traceback__
"""
    assert kernel.run(inspection).traceback == ""


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("first = socket.create_server(('127.0.0.1', 0)); socket.create_server(first.getsockname())", "OSError"),
        ("1 / 0", "ZeroDivisionError"),
        ("open('absent/file')", "FileNotFoundError"),
        ("import pickle; pickle.loads(b'')", "EOFError"),
        ("raise nats.errors.NoServersError", "NoServersError"),
        ("redis.Redis.from_url(Redis().start().url).execute_command('NOSUCHCOMMAND')", "ResponseError"),
    ],
)
def test_another_kind_of_error_gets_no_note(kernel, statement, name):
    output = kernel.run(f"def own_step():\n    {statement}\nown_step()")
    assert (output.error, output.stderr) == (name, "")
    assert "in own_step" in output.traceback and "File " not in output.traceback
    assert (NOTICE in output.traceback) == (name in ("OSError", "FileNotFoundError", "ResponseError"))


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("import json; json.loads('not JSON')", "JSONDecodeError"),
        ("with watch_messages(): redis.Redis.from_url(server.url, socket_timeout=0.1).blpop('no')", "TimeoutError"),
        ("print('stop me', flush=True); redis.Redis.from_url(server.url).blpop('no')", "KeyboardInterrupt"),
    ],
)
def test_a_librarys_frames_are_folded_while_every_server_runs(kernel, statement, name):
    kernel.run("from labsupport import watch_messages\nserver.recover()")
    output = kernel.run(f"def own_step():\n    {statement}\nown_step()")
    assert (output.error, output.stderr) == (name, "")
    assert NOTICE in output.traceback and "in own_step" in output.traceback and "File " not in output.traceback
    assert "File " in kernel.run("%tb").traceback


@pytest.mark.parametrize(
    "cell",
    [
        "button = ipywidgets.Button()\nbutton.on_click(lambda _: my_module.ask(store))\nbutton.click()",
        "%run my_module.py",
    ],
    ids=["callback", "script"],
)
def test_an_error_in_a_callback_or_a_script_is_folded_too(kernel, cell):
    shown = kernel.run(f"import ipywidgets, my_module\n{cell}").traceback
    assert NOTICE in shown and "'in my module'" in shown and "redis/connection.py" not in shown
    assert "redis/connection.py" in kernel.run("%tb").traceback


def test_a_second_press_of_the_stop_button_does_not_end_the_folding(kernel):
    cell = """
import json, signal
presses = [signal.SIGINT]
class Stopped(KeyboardInterrupt):
    @property
    def exceptions(self):  # The folding reads this, so the second press arrives during it.
        if presses:
            signal.raise_signal(presses.pop())
raise Stopped
"""
    output = kernel.run(cell)
    assert (output.error, output.stdout, output.stderr) == ("Stopped", "", "")
    assert NOTICE in kernel.run("json.loads('not JSON')").traceback


def test_the_readers_frames_in_a_process_pool_are_shown(kernel):
    cell = """
import concurrent.futures, multiprocessing, my_module
with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
    pool.submit(my_module.ask, None).result()
"""
    output = kernel.run(cell)
    assert output.error == "AttributeError" and "store.get('in my module')" in output.traceback


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("await asyncio.wait_for(asyncio.Event().wait(), 0.01)", "TimeoutError"),
        ("redis.Redis.from_url(Redis().start().url, socket_timeout=0.1, retry=None).blpop('no')", "TimeoutError"),
        ("raise ConnectionError('some other server')", "ConnectionError"),
    ],
)
def test_an_error_that_may_be_unrelated_keeps_its_frames_and_is_given_no_cause(kernel, statement, name):
    output = kernel.run(f"async def own_step():\n    {statement}\nawait own_step()")
    assert (output.error, output.stderr) == (name, KILLED)
    assert "in own_step" in output.traceback


@pytest.mark.parametrize("ending", ["", " from error"])
def test_each_error_of_a_chain_keeps_the_readers_frames(kernel, ending):
    kernel.run("def ask():\n    store.ping()")
    cell = f"try:\n    ask()\nexcept redis.ConnectionError as error:\n    raise KeyError('mine'){ending}"
    output = kernel.run(cell)
    assert (output.error, output.stderr) == ("KeyError", KILLED)
    for line in ("-> 2     store.ping()", "ConnectionError: Error", "-> 4     raise KeyError", "KeyError: 'mine'"):
        assert line in output.traceback


def test_a_cause_that_the_reader_names_is_shown_even_without_frames_of_theirs(kernel):
    cell = """
import redis.asyncio
[failure] = await asyncio.gather(redis.asyncio.from_url(server.url).ping(), return_exceptions=True)
raise KeyError("mine") from failure
"""
    assert "ConnectionError: Error" in kernel.run(cell).traceback


def test_an_error_that_cannot_be_changed_and_is_its_own_cause_is_shown(kernel):
    cell = """
class Frozen(ConnectionError):
    def __setattr__(self, name, value): raise AttributeError(name)
error = Frozen("gone")
raise error from error
"""
    output = kernel.run(cell)
    assert (output.error, output.stderr) == ("Frozen", KILLED)


@pytest.mark.parametrize("cell", ["store.ping(", "if store:\nstore.ping()", "compile('(', 'text', 'exec')", "1 / 0"])
def test_an_ordinary_error_looks_as_it_does_without_the_course(kernel, cell):
    def shown():
        output = kernel.run(cell)
        return output.error, [line for line in output.traceback.splitlines() if "In[" not in line]

    with_handler = shown()
    kernel.run("shell = get_ipython()\nfolding = vars(shell).pop('showtraceback')")
    without_handler = shown()
    kernel.run("shell.showtraceback = folding")
    assert with_handler == without_handler


@pytest.mark.parametrize(
    ("fault", "note"),
    [
        (
            "node.pause()",
            "is paused (by a call in this notebook).\nIf this cell needs it, run `server.nodes[0].resume()`",
        ),
        ("os.kill(node.pid, 9)\nwhile node.state != 'stopped': pass", "exited unexpectedly (status -9"),
        ("node.kill()\ndel server", "If this cell needs it, restart it."),
    ],
    ids=["paused", "crashed", "without a variable"],
)
def test_the_note_states_what_happened(kernel, fault, note):
    assert note in kernel.run(f"node = server.nodes[0]\nnode.restart()\n{fault}\nstore.ping()").stderr


def test_the_advised_call_works(kernel):
    assert kernel.run("server.nodes[0].restart()\nstore.ping()").error == ""


def test_outside_a_lesson_a_note_follows_clean_up_until_something_starts(kernel):
    output = kernel.run("clean_up()\nclean_up()\nstore.ping()")
    assert output.error == "ConnectionError" and output.stderr.startswith("Note: `clean_up()` has stopped")
    assert kernel.run("1 / 0").stderr == ""
    assert kernel.run("server.start()\nstore.ping()").stderr == ""


def test_an_error_of_the_course_keeps_the_readers_frames_above_its_message(kernel):
    output = kernel.run("def address():\n    return server.url\nserver.stop()\nspawn(print)\naddress()")
    assert (output.error, output.stderr) == ("ServiceError", "")
    frames, message = output.traceback.split("Service error: ")
    assert "-> 2     return server.url" in frames and "labsupport" not in frames
    assert "has been stopped" in message and "has been stopped" not in frames
    assert "lifecycle/base.py" in kernel.run("%tb").traceback
    assert "lifecycle/base.py" not in kernel.run("raise sys.last_value").traceback


NATS = """
broker = Nats().start()
connection = await nats.connect(broker.url, allow_reconnect=False)
broker.nodes[0].pause()
await connection.request("greetings", b"", timeout=0.2)
"""
PIKA = """
import pika
rabbit = RabbitMQ().start()
channel = pika.BlockingConnection(pika.URLParameters(rabbit.url)).channel()
rabbit.nodes[0].kill()
channel.queue_declare("jobs")
"""
GRPC = """
import concurrent.futures, grpc
def serve(port):
    rpc_server = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
    rpc_server.add_insecure_port(f"127.0.0.1:{port}")
    rpc_server.start()
    rpc_server.wait_for_termination()
port = free_port()
greeter = spawn(serve, port)
spawn(serve, free_port(), name="no longer needed").stop()
greeter.kill()
grpc.insecure_channel(f"127.0.0.1:{port}").unary_unary("/Greeter/SayHello")(b"", timeout=5)
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("cell", "name", "call"),
    [
        (NATS, "TimeoutError", "broker.nodes[0].resume()"),
        (PIKA, "StreamLostError", "rabbit.nodes[0].restart()"),
        (GRPC, "_InactiveRpcError", "greeter.restart()"),
    ],
    ids=["nats", "pika", "grpc"],
)
def test_the_note_lists_only_the_servers_of_the_failing_client(kernel, cell, name, call):
    output = kernel.run(cell)
    assert output.error == name
    assert output.stderr.count("Note:") == 1 and f"`{call}`" in output.stderr
    assert cell.splitlines()[-1] in output.traceback and "site-packages" not in output.traceback


@pytest.mark.long
def test_testbook_gets_the_real_exception():
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(SETUP)])
    with testbook(notebook, execute=True) as book, pytest.raises(TestbookRuntimeError) as caught:
        book.inject("store.ping()")
    assert caught.value.eclass is ConnectionError
    assert caught.value.evalue.startswith("Error ")
