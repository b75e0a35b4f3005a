"""Play the donors, the bank, the screen and a subscriber for a telethon that runs in terminals.

Run ``python -m labsupport.lessons.l21_telethon.stand_in`` with the variables that ``labsupport up`` has printed.
"""

from __future__ import annotations

import contextlib
import os
import secrets
import shlex
import socket
import sys
import time
from urllib.parse import urlsplit

import grpc

from labsupport.errors import LabError, SetupError
from labsupport.lessons.l21_telethon.outside import STATE_NAMES, brief
from labsupport.lessons.l21_telethon.surroundings import Surroundings
from labsupport.services.network import ports

SERVER_VARIABLES = ("LAB_REDIS_URL", "LAB_RABBITMQ_URL", "LAB_NATS_URL")
START_SERVERS = "run `python -m labsupport up redis rabbitmq nats` in another terminal, and paste its export lines here"
PLEDGE_INTERVAL_S = 1.0
CONNECT_TIMEOUT_S = 10.0


def report(party: str, line: str) -> None:
    print(f"{party + ':':<12}{line}\n", end="", flush=True)  # With one write, the lines of two threads cannot mix.


def is_listening(url: str) -> bool:
    try:
        parts = urlsplit(url)
        socket.create_connection((parts.hostname, parts.port or 0), CONNECT_TIMEOUT_S).close()
    except (OSError, ValueError):
        return False
    return True


def server_urls() -> dict[str, str]:
    """Return the servers' URLs from the environment, provided that all three servers are running."""
    for name in SERVER_VARIABLES:
        if not os.environ.get(name):
            raise SetupError(f"{name} is not set in this terminal.", do=START_SERVERS)
        if not is_listening(os.environ[name]):
            cause = "the servers have been stopped, and they get new ports at each start"
            raise SetupError(f"No server listens at the address in {name}.", cause=cause, do=START_SERVERS)
    return {name: os.environ[name] for name in SERVER_VARIABLES}


def donate(outside: Surroundings, api_address: str) -> None:
    """Make a pledge each second forever, whenever an API process listens."""
    id_prefix = f"p{secrets.token_hex(2)}n"  # The servers may still hold the pledges of an earlier run.
    while True:
        if not is_listening(f"//{api_address}"):
            report("donors", f"waiting for an API process on {api_address}")
            while not is_listening(f"//{api_address}"):
                time.sleep(PLEDGE_INTERVAL_S)
        pledge, reply = outside.make_pledge(api_address, id_prefix)
        is_accepted = reply.code == grpc.StatusCode.OK
        outcome = STATE_NAMES.get(reply.status.state, "no state") if is_accepted else reply
        report("donors", f"Make({brief(pledge)}) -> {outcome}")
        time.sleep(PLEDGE_INTERVAL_S)


def main() -> None:
    """Print the settings of the learner's processes, and then what each party sees, until Ctrl-C."""
    urls = server_urls()
    with contextlib.ExitStack() as resources:
        outside = Surroundings(resources, urls["LAB_NATS_URL"], report)
        api_address = f"{ports.HOST}:{ports.free_port()}"
        settings = outside.settings(api_address) | urls
        print("Paste this line into each terminal in which you run your program. Ctrl-C stops the stand-in.\n")
        print("export", *(f"{name}={shlex.quote(value)}" for name, value in settings.items()), end="\n\n", flush=True)
        donate(outside, api_address)


if __name__ == "__main__":
    try:
        main()
    except LabError as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        print()
