"""The reference solution of release 1.0."""

import contextlib
import hmac

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token = token
        self.log = log
        self.record = record

    def intercept_service(self, continuation, handler_call_details):
        """Return a handler that authenticates the call and reports how it ends."""
        handler = continuation(handler_call_details)
        if handler is None:
            return None

        if handler.request_streaming and handler.response_streaming:
            method = handler.stream_stream
            make_handler = grpc.stream_stream_rpc_method_handler
        elif handler.request_streaming:
            method = handler.stream_unary
            make_handler = grpc.stream_unary_rpc_method_handler
        elif handler.response_streaming:
            method = handler.unary_stream
            make_handler = grpc.unary_stream_rpc_method_handler
        else:
            method = handler.unary_unary
            make_handler = grpc.unary_unary_rpc_method_handler

        def return_response(request_or_iterator, context):
            with self.guarded(handler_call_details, context):
                return method(request_or_iterator, context)

        def stream_responses(request_or_iterator, context):
            with self.guarded(handler_call_details, context):
                yield from method(request_or_iterator, context)

        return make_handler(
            stream_responses if handler.response_streaming else return_response,
            request_deserializer=handler.request_deserializer,
            response_serializer=handler.response_serializer,
        )

    @contextlib.contextmanager
    def guarded(self, details, context):
        """Authenticate the call on entry, and record its status on exit."""
        presented = dict(details.invocation_metadata).get("authorization", "")
        expected = f"Bearer {self.token}"
        # If the method raises an exception, gRPC sends UNKNOWN to the client.
        code = grpc.StatusCode.UNKNOWN
        try:
            if not hmac.compare_digest(presented.encode(), expected.encode()):
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "missing or invalid token")
            yield
            code = grpc.StatusCode.OK
        finally:
            if not context.is_active():
                code = grpc.StatusCode.CANCELLED
            elif context.code() is not None:
                code = context.code()
            self.record(details.method, code)
            self.log(f"{details.method} {code.name}")
