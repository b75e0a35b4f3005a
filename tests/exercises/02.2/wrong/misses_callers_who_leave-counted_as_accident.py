"""Counts whatever did not come to its end as UNKNOWN."""

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def ok(self, call):
        for key, value in call.invocation_metadata:
            if key == "authorization" and value == "Bearer " + self.token:
                return True
        return False

    def finish(self, call, context, code):
        if context.code() is not None:
            code = context.code()
        self.record(call.method, code)
        self.log(call.method + " ended with " + code.name)

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        allowed = self.ok(call)

        def single(function):
            def run(argument, context):
                code = grpc.StatusCode.UNKNOWN
                try:
                    if not allowed:
                        context.abort(grpc.StatusCode.UNAUTHENTICATED, "token please")
                    reply = function(argument, context)
                    code = grpc.StatusCode.OK
                    return reply
                finally:
                    self.finish(call, context, code)

            return run

        def stream(function):
            def run(argument, context):
                code = grpc.StatusCode.UNKNOWN
                try:
                    if not allowed:
                        context.abort(grpc.StatusCode.UNAUTHENTICATED, "token please")
                    yield from function(argument, context)
                    code = grpc.StatusCode.OK
                finally:
                    self.finish(call, context, code)

            return run

        if handler.request_streaming and handler.response_streaming:
            return grpc.stream_stream_rpc_method_handler(
                stream(handler.stream_stream), handler.request_deserializer, handler.response_serializer
            )
        if handler.request_streaming:
            return grpc.stream_unary_rpc_method_handler(
                single(handler.stream_unary), handler.request_deserializer, handler.response_serializer
            )
        if handler.response_streaming:
            return grpc.unary_stream_rpc_method_handler(
                stream(handler.unary_stream), handler.request_deserializer, handler.response_serializer
            )
        return grpc.unary_unary_rpc_method_handler(
            single(handler.unary_unary), handler.request_deserializer, handler.response_serializer
        )
