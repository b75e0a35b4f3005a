"""Does without TServer: accepts connections itself and gives each a thread."""

import threading

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {"buffered": TTransport.TBufferedTransportFactory(), "framed": TTransport.TFramedTransportFactory()}


def talk(processor, connection, protocol, transport):
    stack = TRANSPORTS[transport].getTransport(connection)
    speech = PROTOCOLS[protocol].getProtocol(stack)
    try:
        while True:
            processor.process(speech, speech)
    except Exception:
        pass  # the client has left, or speaks something else
    finally:
        stack.close()


def serve(processor, listener, protocol, transport):
    listener.listen()
    while True:
        connection = listener.accept()
        if connection:
            threading.Thread(target=talk, args=(processor, connection, protocol, transport), daemon=True).start()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.stack = PROTOCOLS[protocol], TRANSPORTS[transport], None

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    def call(self, method, *arguments):
        if self.stack is None:
            self.open()
        try:
            function = getattr(self.client, method)
            return function(*arguments)
        except:
            self.close()
            raise

    def open(self):
        socket = TSocket.TSocket(host="localhost", port=self.port)
        socket.setTimeout(int(self.timeout_s * 1000))
        stack = self.transport.getTransport(socket)
        stack.open()
        self.stack, self.client = stack, self.service.Client(self.protocol.getProtocol(stack))
