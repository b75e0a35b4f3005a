"""The stop button ends a cell with top-level ``await``. Without the fix, each of these cells would wait for ever."""

import subprocess
import sys

import pytest

from tests.support.kernels import lab_variables, started_kernel

# The request to stop is printed only when the main thread is inside `select`, so no later event wakes the loop.
SETUP = """
import asyncio, contextvars, sys, threading, time

def stop_when_idle():
    def watch():
        while sys._current_frames()[threading.main_thread().ident].f_code.co_name != "select":
            time.sleep(0.01)
        time.sleep(0.05)
        print("stop me", flush=True)
    threading.Thread(target=contextvars.copy_context().run, args=[watch]).start()

async def block():
    print("stop me", flush=True)
    time.sleep(3600)
"""
WAITS = [
    "await asyncio.sleep(3600)",
    "await asyncio.Event().wait()",
    "await asyncio.gather(asyncio.sleep(3600), asyncio.Queue().get())",
    "await asyncio.wait_for(asyncio.Future(), 3600)",
    "await asyncio.shield(asyncio.Future())",
]
if sys.version_info >= (3, 11):
    WAITS.append("async with asyncio.TaskGroup() as group:\n    group.create_task(asyncio.sleep(3600))")


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("kernel")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        assert not kernel.run(SETUP).error
        yield kernel


def assert_usable(kernel):
    assert kernel.run("await asyncio.sleep(0.01)\nprint('next')").stdout == "next\n"


@pytest.mark.parametrize("wait", WAITS)
def test_a_waiting_cell_is_cancelled_each_time(kernel, wait):
    for _ in range(2):
        assert kernel.run(f"stop_when_idle()\n{wait}").error == "CancelledError"
    assert_usable(kernel)


def test_a_nats_client_still_works_after_a_wait_and_a_publishing_loop_were_stopped(kernel):
    connect = """
import nats
from labsupport import Nats
server = Nats().start()
client = await nats.connect(server.url, ping_interval=3600)
orders = await client.subscribe("orders")
"""
    assert not kernel.run(connect).error
    assert kernel.run("stop_when_idle()\nawait orders.next_msg(timeout=3600)").error == "CancelledError"
    receive = "await client.publish('orders', b'one')\nprint((await orders.next_msg(timeout=120)).data)"
    assert kernel.run(receive).stdout == "b'one'\n"
    # nats-py discards a cancellation that arrives while `publish` waits for its buffer to be flushed.
    flood = "print('stop me', flush=True)\nwhile True:\n    await client.publish('unread', bytes(100))"
    assert kernel.run(flood).error in ("KeyboardInterrupt", "CancelledError")
    assert kernel.run(receive).stdout == "b'one'\n"
    assert not kernel.run("await client.close()\nserver.stop()").error


def test_a_second_press_ends_a_cleanup_that_hangs(kernel):
    wait = "    stop_when_idle()\n    await asyncio.Future()\n"
    output = kernel.run(f"try:\n{wait}finally:\n{wait}")
    assert (output.error, output.stdout.count("stop me")) == ("CancelledError", 2)


@pytest.mark.parametrize(
    "work",
    ["await asyncio.sleep(0.8)\n    time.sleep(0.5)", "try: raise OSError\n    except OSError: time.sleep(1)"],
    ids=["plain", "with an error of its own"],
)
def test_one_press_lets_a_long_cleanup_finish(kernel, work):
    cleanup = f"finally:\n    {work}\n    print('cleaned')"
    output = kernel.run(f"try:\n    stop_when_idle()\n    await asyncio.Future()\n{cleanup}")
    assert (output.error, output.stdout) == ("CancelledError", "stop me\ncleaned\n")


@pytest.mark.parametrize(
    ("cell", "error"),
    [
        ("await block()", "KeyboardInterrupt"),
        ("await asyncio.sleep(0)\nprint('stop me', flush=True)\nwhile True:\n    pass", "KeyboardInterrupt"),
        ("await asyncio.gather(block(), asyncio.Future())", "CancelledError"),
    ],
)
def test_a_cell_that_blocks_the_event_loop_is_stopped_and_the_kernel_survives(kernel, cell, error):
    assert kernel.run(cell).error == error
    assert_usable(kernel)


@pytest.mark.parametrize(
    "wait", ["await flood()", *(["await asyncio.gather(flood())"] if sys.version_info >= (3, 11) else [])]
)
def test_a_loop_around_a_call_that_discards_cancellations_is_stopped(kernel, wait):
    library = "async def publish():\n    try:\n        await sleep(0.01)\n    except CancelledError:\n        pass"
    kernel.run(f"library = dict(vars(asyncio))\nexec({library!r}, library)")
    kernel.run(
        "async def flood():\n    print('stop me', flush=True)\n    while True:\n        await library['publish']()"
    )
    assert kernel.run(wait).error in ("KeyboardInterrupt", "CancelledError")
    assert kernel.run("print(sys.getprofile())").stdout == "None\n"


def test_a_cell_without_await_keeps_pythons_own_handler(kernel):
    assert_usable(kernel)
    code = "import signal\nprint(signal.getsignal(signal.SIGINT) is signal.default_int_handler)"
    assert kernel.run(code).stdout == "True\n"


def test_the_cell_that_first_imports_the_package_can_be_stopped(tmp_path):
    with started_kernel(tmp_path, lab_variables(tmp_path) | {"PYTHONSTARTUP": ""}) as kernel:
        cell = f"{SETUP}\nimport labsupport\nstop_when_idle()\nawait asyncio.Future()"
        assert kernel.run(cell).error == "CancelledError"


@pytest.mark.parametrize("program", [[], ["-m", "IPython"]], ids=["script", "IPython's terminal"])
def test_nothing_is_installed_outside_a_kernel(program, tmp_path):
    code = "import sys, labsupport; print([name for name in sys.modules if name.endswith(('stop_button', 'advice'))])"
    command = [sys.executable, *program, "-c", code]
    assert subprocess.check_output(command, env=lab_variables(tmp_path), text=True).endswith("[]\n")
