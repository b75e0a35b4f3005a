"""Run the ``review`` command."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import threading
import webbrowser

from labsupport import locations
from labsupport.instructor.grading import review_advice
from labsupport.instructor.grading.review.desk import Desk
from labsupport.instructor.grading.review.server import LOOPBACK, Server
from labsupport.processes import garbage
from labsupport.submissions.file_names import printable


@garbage.rarely_collected()
def main(arguments: argparse.Namespace) -> int:
    """Serve a results folder until Ctrl-C."""
    desk = Desk(arguments.out)
    with desk.current():
        print(f"Learners in {desk.out}: {len(desk.owners)}. Press Ctrl-C to stop the review.")
        if desk.exported:  # The folder had an earlier format, and has just been converted.
            for line in (line for line in desk.exported.warnings if line not in desk.exported.known_warnings):
                print(f"! {printable(line)}")
    ip = getattr(arguments, "ip", None)
    if locations.IN_COMPOSE and not ip:
        print("Your browser cannot reach this container's 127.0.0.1. Stop the review, and run this outside it:")
        print(f"    {review_advice.command_for(arguments.out)}")
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(_serve(desk, arguments.port, opens_browser=not arguments.no_browser, ip=ip or LOOPBACK))
    if desk.has_unexported:
        print("\nYour decisions are saved, but not exported yet. Start the review again, and open Export.")
    return 0


async def _serve(desk: Desk, port: int, opens_browser: bool, ip: str = LOOPBACK) -> None:
    server = Server(desk, port, ip)
    print(f"Open {server.url}", flush=True)
    if opens_browser:  # Some browsers return only when they are closed.
        threading.Thread(target=webbrowser.open, args=[server.launch_url], daemon=True).start()
    await asyncio.Event().wait()
