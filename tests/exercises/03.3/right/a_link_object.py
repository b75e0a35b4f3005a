"""A connection is an object of its own, made when it is needed."""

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


class Link:
    def __init__(self, caller):
        socket = TSocket.TSocket("localhost", caller.port)
        socket.setTimeout(int(caller.timeout_s * 1000))
        self.transport = caller.transport.getTransport(socket)
        self.client = caller.service.Client(caller.protocol.getProtocol(self.transport))
        self.transport.open()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.link = PROTOCOLS[protocol], TRANSPORTS[transport], None

    def close(self):
        link, self.link = self.link, None
        if link:
            link.transport.close()

    def call(self, method, *arguments):
        self.link = self.link or Link(self)
        done = False
        try:
            result = getattr(self.link.client, method)(*arguments)
            done = True
            return result
        finally:
            if not done:
                self.close()
