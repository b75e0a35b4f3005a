"""Records in context.add_callback, when gRPC says that the call is over."""

import hmac
import time

import grpc

KINDS = {
    "unary_unary": grpc.unary_unary_rpc_method_handler,
    "unary_stream": grpc.unary_stream_rpc_method_handler,
    "stream_unary": grpc.stream_unary_rpc_method_handler,
    "stream_stream": grpc.stream_stream_rpc_method_handler,
}


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def _welcome(self, call):
        shown = [value for key, value in call.invocation_metadata if key == "authorization"]
        return any(hmac.compare_digest(value.encode(), b"Bearer " + self.token.encode()) for value in shown)

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return handler
        welcome = self._welcome(call)
        kind = next(kind for kind in KINDS if getattr(handler, kind))
        behaviour = getattr(handler, kind)

        def watch(context):
            """The call's outcome, empty while it runs: who leaves before it is there has left."""
            outcome = []

            def ended():
                code = outcome[0] if outcome else grpc.StatusCode.CANCELLED
                self.record(call.method, code)
                self.log(f"{call.method} ended with {code.name}")

            if not context.add_callback(ended):
                ended()
            return outcome

        def settle(outcome, context, usual):
            if handler.request_streaming and usual is grpc.StatusCode.OK:
                time.sleep(0.02)  # a leaver's requests may end like anybody's, just before gRPC knows
            if context.is_active():
                outcome.append(context.code() or usual)

        def single(argument, context):
            outcome = watch(context)
            try:
                if not welcome:
                    context.abort(grpc.StatusCode.UNAUTHENTICATED, "a valid token is needed")
                reply = behaviour(argument, context)
            except Exception:
                settle(outcome, context, grpc.StatusCode.UNKNOWN)
                raise
            settle(outcome, context, grpc.StatusCode.OK)
            return reply

        def several(argument, context):
            outcome = watch(context)
            try:
                if not welcome:
                    context.abort(grpc.StatusCode.UNAUTHENTICATED, "a valid token is needed")
                yield from behaviour(argument, context)
            except Exception:
                settle(outcome, context, grpc.StatusCode.UNKNOWN)
                raise
            settle(outcome, context, grpc.StatusCode.OK)

        return KINDS[kind](
            several if kind.endswith("_stream") else single, handler.request_deserializer, handler.response_serializer
        )
