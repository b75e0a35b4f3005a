"""Compile hello.proto, and import the generated modules. A larger project would run protoc when it is built."""

import importlib
import sys
import tempfile
from pathlib import Path

from grpc_tools import protoc

standard_types = Path(protoc.__file__).with_name("_proto")  # This has google/protobuf/timestamp.proto and others.
includes = [f"-I{Path(__file__).parent}", f"-I{standard_types}"]

with tempfile.TemporaryDirectory() as folder:
    outputs = [f"--python_out={folder}", f"--grpc_python_out={folder}"]
    if protoc.main(["protoc", *includes, *outputs, "hello.proto"]) != 0:
        sys.exit("Cannot compile hello.proto.")
    sys.path.insert(0, folder)
    messages = importlib.import_module("hello_pb2")
    services = importlib.import_module("hello_pb2_grpc")
    sys.path.remove(folder)
