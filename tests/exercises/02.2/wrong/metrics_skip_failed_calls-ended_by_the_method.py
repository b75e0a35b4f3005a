"""Records what it refuses itself, and what ends well; not a call that its method ends."""

import hmac

import grpc

MAKERS = {
    (False, False): grpc.unary_unary_rpc_method_handler,
    (False, True): grpc.unary_stream_rpc_method_handler,
    (True, False): grpc.stream_unary_rpc_method_handler,
    (True, True): grpc.stream_stream_rpc_method_handler,
}


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def note(self, method, code):
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        method = handler.unary_unary or handler.unary_stream or handler.stream_unary or handler.stream_stream
        wanted = f"Bearer {self.token}".encode()
        allowed = any(
            key == "authorization" and hmac.compare_digest(value.encode(), wanted)
            for key, value in call.invocation_metadata
        )

        def begin(context):
            if not allowed:
                self.note(call.method, grpc.StatusCode.UNAUTHENTICATED)
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "a valid token, please")

        def end(context):
            self.note(call.method, context.code() or grpc.StatusCode.OK)

        def one_reply(argument, context):
            begin(context)
            reply = method(argument, context)
            end(context)
            return reply

        def many_replies(argument, context):
            begin(context)
            try:
                yield from method(argument, context)
            except GeneratorExit:
                self.note(call.method, grpc.StatusCode.CANCELLED)
                raise
            end(context)

        return MAKERS[handler.request_streaming, handler.response_streaming](
            many_replies if handler.response_streaming else one_reply,
            handler.request_deserializer,
            handler.response_serializer,
        )
