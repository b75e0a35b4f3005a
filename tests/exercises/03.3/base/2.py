"""The code that several wrong answers to 03.3 share. Each adds its own mistake with `edited_answer`."""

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
    TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport = PROTOCOLS[protocol], TRANSPORTS[transport]
        self.stack = None

    def call(self, method, *arguments):
        if self.stack is None:
            socket = TSocket.TSocket("127.0.0.1", self.port)
            socket.setTimeout(self.timeout_s * 1000)
            stack = self.transport.getTransport(socket)
            stack.open()
            self.stack, self.client = stack, self.service.Client(self.protocol.getProtocol(stack))
        try:
            return getattr(self.client, method)(*arguments)
        except TTransport.TTransportException:
            self.close()
            raise

    def close(self):
        if self.stack is not None:
            self.stack.close()
            self.stack = None
