"""Generate the gRPC modules that the tour's cells generate, so that a saved answer can import them under pytest."""

from __future__ import annotations

from labsupport import locations


def generated(proto: str) -> list[str]:
    """Compile a file of lessons/idl, and return the directory of its modules."""
    from grpc_tools import protoc  # Every process that looks up an exercise imports this module.

    from labsupport.processes import orphans

    directory = orphans.private_directory("idl")
    outputs = f"--python_out={directory}", f"--grpc_python_out={directory}"
    protoc.main(["protoc", f"-I{locations.course_file('idl')}", *outputs, proto])
    return [str(directory)]
