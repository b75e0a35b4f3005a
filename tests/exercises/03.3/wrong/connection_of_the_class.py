"""Keeps the connection in the class."""

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.server import TServer
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {"buffered": TTransport.TBufferedTransportFactory(), "framed": TTransport.TFramedTransportFactory()}


def serve(processor, listener, protocol, transport):
    server = TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True)
    server.serve()


class Caller:
    stack = None

    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport = PROTOCOLS[protocol], TRANSPORTS[transport]

    def close(self):
        if Caller.stack is not None:
            Caller.stack.close()
        Caller.stack = None

    def call(self, method, *arguments):
        if Caller.stack is None:
            socket = TSocket.TSocket("127.0.0.1", self.port)
            socket.setTimeout(1000 * self.timeout_s)
            Caller.stack = self.transport.getTransport(socket)
            Caller.stack.open()
        client = self.service.Client(self.protocol.getProtocol(Caller.stack))
        try:
            return getattr(client, method)(*arguments)
        except TTransport.TTransportException:
            self.close()
            raise
