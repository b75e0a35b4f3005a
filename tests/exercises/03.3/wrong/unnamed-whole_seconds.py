"""Rounds the timeout down to whole seconds."""

import contextlib

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.server import TServer
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {
    "buffered": TTransport.TBufferedTransportFactory(),
    "framed": TTransport.TFramedTransportFactory(),
}


def serve(processor, listener, protocol, transport):
    TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service = service
        self.port = port
        self.protocol_factory = PROTOCOLS[protocol]
        self.transport_factory = TRANSPORTS[transport]
        self.timeout_s = timeout_s
        self.connection = None
        self.client = None

    def close(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None
        self.client = None

    def connect(self):
        socket = TSocket.TSocket("127.0.0.1", self.port)
        socket.setTimeout(int(self.timeout_s) * 1000)
        connection = self.transport_factory.getTransport(socket)
        connection.open()
        self.connection = connection
        self.client = self.service.Client(self.protocol_factory.getProtocol(connection))

    def call(self, method, *arguments):
        if self.connection is None:
            self.connect()
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(self.close)
            try:
                result = getattr(self.client, method)(*arguments)
            except Exception as error:
                if hasattr(error, "thrift_spec"):
                    on_failure.pop_all()
                raise
            on_failure.pop_all()
            return result
