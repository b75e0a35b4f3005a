"""Compile hello.proto, and import the generated modules. A larger project would run protoc when it is built."""

import importlib
import sys
import tempfile
from pathlib import Path

from grpc_tools import protoc

with tempfile.TemporaryDirectory() as folder:
    outputs = [f"--python_out={folder}", f"--grpc_python_out={folder}"]
    if protoc.main(["protoc", f"-I{Path(__file__).parent}", *outputs, "hello.proto"]) != 0:
        sys.exit("Cannot compile hello.proto.")
    sys.path.insert(0, folder)
    messages = importlib.import_module("hello_pb2")
    services = importlib.import_module("hello_pb2_grpc")
    sys.path.remove(folder)
