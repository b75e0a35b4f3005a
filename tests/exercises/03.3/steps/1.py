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
    """Serve requests forever with the named protocol and transport."""
    server = TServer.TThreadedServer(
        processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True
    )
    server.serve()

class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service = service
        self.port = port
        self.protocol_factory = PROTOCOLS[protocol]
        self.transport_factory = TRANSPORTS[transport]
        self.timeout_s = timeout_s
        self.connection = None  # The open transport, or None when disconnected.
        self.client = None

    def close(self):
        """Close the connection if there is one."""
        if self.connection is not None:
            self.connection.close()
        self.connection = None
        self.client = None

    def call(self, method, *arguments):
        """Call the named method once and return its result, connecting first if necessary."""
        if self.connection is None:
            # The factories have the methods getTransport(socket) and getProtocol(connection).
            # Stage 3: No call waits longer than `self.timeout_s` for its reply.
            raise NotImplementedError("Stage 2: Open self.connection and create self.client.")
        # Stage 4: A failure of this call does not affect the next one.
        return getattr(self.client, method)(*arguments)  # getattr looks up a method by its name.
