"""Generate the gRPC modules that the tour's cells generate, for its checks and for saved answers under pytest."""

from __future__ import annotations

import functools

from labsupport import locations
from labsupport.errors import SetupError


@functools.cache
def generated(proto: str) -> list[str]:
    """Compile a file of lessons/idl, and return the directory of its modules."""
    from grpc_tools import protoc  # Every process that looks up an exercise imports this module.

    from labsupport.processes import orphans

    directory = orphans.private_directory("idl")
    directory.chmod(0o755)  # A check may run the answer as another user.
    outputs = f"--python_out={directory}", f"--grpc_python_out={directory}"
    if protoc.main(["protoc", f"-I{locations.course_file('idl')}", *outputs, proto]):
        raise SetupError(
            f"idl/{proto} cannot be compiled",
            cause="the file is missing or has been modified",
            do="restore the original file, because the tour depends on it",
        )
    return [str(directory)]
