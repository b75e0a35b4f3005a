"""The ``grade-worker`` command."""

from __future__ import annotations

import argparse
import os
import sys

from labsupport import environment, services
from labsupport.errors import SetupError
from labsupport.instructor.grading.execution.orders import Settings
from labsupport.instructor.grading.execution.pool import at_once
from labsupport.instructor.grading.remote import addresses
from labsupport.instructor.grading.sandbox import sandbox, users
from labsupport.submissions.reader import load_lessons


def main(arguments: argparse.Namespace) -> int:
    """Run a worker until it is stopped, and return its exit status.

    Raises:
        SetupError: A URL is refused, or this machine cannot isolate submitted code.
        ServiceError: A server is unreachable or refuses the login.
    """
    servers = addresses.parse(arguments.broker, arguments.results, arguments.tls_ca)
    if weaknesses := sandbox.weaknesses():
        raise SetupError(
            "This machine cannot be a grading worker, because it has no sandbox with namespaces. Submitted code could "
            "reach the servers that carry the verdicts.",
            cause=" ".join(weaknesses),
            do="enable user namespaces, or use another machine",
        )
    for kind in services.kinds():
        # Unset the variable that selects an external server, because submitted code must never reach such a server.
        os.environ.pop(kind.pin.variable, None)
    lessons, problems = load_lessons(getattr(arguments, "modules", ()))
    for problem in (*users.root_warnings(isolated=True), *problems):
        print(f"Warning: {problem}", file=sys.stderr)
    environment.add("celery")
    # This import comes late, because the line above may have just installed Celery.
    from labsupport.instructor.grading.remote.worker import Worker

    return Worker(servers, Settings(tuple(lessons), isolated=True), arguments.jobs or at_once()).serve()
