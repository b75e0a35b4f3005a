"""Lesson 03, RPC with Apache Thrift: three exercises, each checked by making real calls.

Sources for the behavior that the checks rely on:
- exceptions, field IDs, `required`, `oneway`: https://thrift.apache.org/docs/idl
- schema evolution: Slee, Agarwal and Kwiatkowski, Thrift: Scalable Cross-Language Services Implementation,
  2007, section 5
- TApplicationException (INTERNAL_ERROR for an undeclared exception, MISSING_RESULT for no result) and framing:
  https://github.com/apache/thrift/blob/master/doc/specs/thrift-rpc.md
- the encodings: thrift-binary-protocol.md and thrift-compact-protocol.md in the same folder
"""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="RPC with Apache Thrift",
    notebook="03_thrift",
    exercises=(
        Exercise(
            id="03.1",
            title="A calculator with declared exceptions",
            points=3,
            takes=("Calculator",),
            checked_by="labsupport.lessons.l03_thrift.checks.calculator:CalculatorStage",
            requirements=(
                Requirement(
                    1,
                    "Return the sum, difference, product or quotient of `left` and `right`.",
                    ["integer_division", "zero_taken_for_nothing"],
                ),
                Requirement(2, "Raise `CannotCalculate` for a division by zero."),
                Requirement(
                    3,
                    "Raise `CannotCalculate` for an operation that is not one of the four.",
                    ["unknown_operation_calculated"],
                ),
                Requirement(
                    4,
                    "Always set the exception's `operation` to the value that the client sent, and its `reason` to a "
                    "non-empty string.",
                    ["text_in_the_first_field", "exception_without_its_fields"],
                ),
                Requirement(
                    5,
                    "Concurrent calls do not affect each other. The server calls one handler object from many threads.",
                    ["state_shared_between_calls"],
                ),
            ),
            misconceptions={
                "undeclared_exception": "Your handler raised an exception that the IDL does not declare. Thrift "
                "replaces it with a generic internal error, so the client cannot tell a bad request from a broken "
                "server. Detect the problem yourself and raise self.api.CannotCalculate.",
                "integer_division": "Your handler returned a whole number for a division that has a remainder. The "
                "IDL declares the result as a double, so the client expects the fractional part too. Divide with / "
                "instead of //, and do not round the result.",
                "returns_null_for_errors": "Your handler returned None for a calculation that has no result. The "
                "reply then contains neither a value nor an exception, so the client gets a missing-result error "
                "with no explanation. Raise CannotCalculate instead.",
                "returns_a_number_for_errors": "Your handler returned a number for a calculation that has no result. "
                "The client cannot distinguish a special value such as 0, -1 or NaN from a real result, and will "
                "keep calculating with it. Raise CannotCalculate instead.",
                "unknown_operation_calculated": "Your handler treated an unknown operation as one of the four known "
                "ones. An enum is sent as a plain integer, so a newer client can send any value and would get a "
                "wrong result. Test for each of the four operations explicitly, and raise CannotCalculate for every "
                "other value.",
                "returns_the_exception": "Your handler returned the CannotCalculate object instead of raising it. "
                "Thrift tries to serialize the return value as a double and fails, so the client never receives the "
                "exception. Use `raise` instead of `return`.",
                "text_in_the_first_field": "Your handler put a string into the exception's `operation` field. "
                "Positional arguments fill the fields in order, and the first field is an i32, so the server cannot "
                "serialize the exception. Pass `operation` and `reason` as keyword arguments.",
                "zero_taken_for_nothing": "Your handler failed on a valid calculation that involves zero. Common "
                "causes are a test such as `if not result`, or computing all four results, including the division, "
                "before choosing one. Compute only the requested operation, and reject zero only as a divisor.",
                "state_shared_between_calls": "Your handler gave a wrong answer when another call ran at the same "
                "time. The server calls one handler object from many threads, so calls overwrite each other's data "
                "in shared attributes. Keep the operands, the result and the exception in local variables.",
                "exception_without_its_fields": "Your handler raised CannotCalculate without setting both of its "
                "fields. Only the fields are sent to the client, and a field that is not set arrives as None. Set "
                "`operation` to the value that you received and `reason` to a short explanation.",
            },
            stages={
                "Calculate": StagePlan(
                    "basics",
                    ["the example: 7 divided by 2", "the four arithmetic operations", "zero as an operand or a result"],
                    requirements=[1],
                    passage="The Thrift IDL",
                    question=(
                        "The supplied branch turns `ADD`, 7 and 2 into 9. Which two parts of it differ for "
                        "`SUBTRACT`? Which of Python's two division operators suits the IDL's result type, `double`?"
                    ),
                    hint="Add a branch like that of `ADD` for each of the other three operations. Divide with `/`.",
                ),
                "Raise a declared exception": StagePlan(
                    "idea",
                    ["a division by zero"],
                    requirements=[2, 4],
                    passage="Declared and undeclared exceptions",
                    question=(
                        "If 7 divided by 0 raises `ZeroDivisionError` in your handler, the client sees "
                        "only an internal error. Which of the two errors of `AdditionOnlyHandler` arrived intact, and "
                        "how was it created? At which line can you first know that the division will fail?"
                    ),
                    hint="Before you divide, raise `self.api.CannotCalculate` if `right` is zero. Pass both fields "
                    "by keyword.",
                ),
                "Serve any client": StagePlan(
                    "hardening",
                    [
                        "concurrent calls",
                        "a division by zero during concurrent calls",
                        "operations that are not in the enum",
                    ],
                    requirements=[3, 5],
                    passage="Declared and undeclared exceptions",
                    question=(
                        "A client with a newer IDL sends `operation=9`. Which of your branches does it match, "
                        "and what does `calculate` do after the last of them?"
                    ),
                    hint=(
                        "Raise `self.api.CannotCalculate`, with both fields, if none of the four operations matches. "
                        "Keep a call's data in local variables."
                    ),
                ),
            },
        ),
        Exercise(
            id="03.2",
            title="Evolve a schema",
            points=4,
            takes=("new_version",),
            checked_by="labsupport.lessons.l03_thrift.checks.evolution:EvolutionStage",
            requirements=(
                Requirement(1, "Rename `quantity` to `pieces`.", ["renamed_as_a_new_field"]),
                Requirement(
                    2,
                    "Remove `coupon`. No field may receive the coupons that old clients still send.",
                    ["reused_field_number"],
                ),
                Requirement(
                    3,
                    "Add a comment that mentions the coupon's field ID, so that the ID is not reused later.",
                    ["removed_without_reserving"],
                ),
                Requirement(
                    4,
                    "Add a string field `note`. If a client does not send it, the server reads an empty string.",
                    ["no_default"],
                ),
                Requirement(
                    5,
                    "Add a string field `customer_name`. Keep the numeric `customer` field, because old programs "
                    "still need it.",
                ),
                Requirement(
                    6,
                    "Old clients can call `place` on a new server, and new clients can call it on an old server. The "
                    "item, the quantity and the customer arrive intact in both directions.",
                    ["changed_type", "renumbering", "renamed_method"],
                ),
                Requirement(
                    7,
                    "An order that lacks any of the fields is still accepted.",
                    ["new_required_field", "old_field_made_required"],
                ),
            ),
            misconceptions={
                "reused_field_number": "Your schema gives the coupon's field ID to another field. Old programs still "
                "use that ID for the coupon, so the two versions mistake one field for the other. Leave ID 3 unused, "
                "and give each new field an ID that has never been used.",
                "changed_type": "Your schema changes the type of an existing field. A reader silently skips a field "
                "that has an unexpected type, so the value is lost between old and new programs. Keep the original "
                "type, and add a new field with a new ID if you need a different type.",
                "new_required_field": "Your schema declares a new field as required. Old clients never send that "
                "field, so a server that enforces the rule rejects all of their orders. Remove `required`, and use "
                "`optional` or a default value instead.",
                "renumbering": "Your schema changes the ID of an existing field. Fields are matched by ID, and old "
                "programs keep using the IDs of version 1. Keep the original ID of every remaining field, even "
                "though that leaves a gap.",
                "removed_without_reserving": "Your schema removes the coupon but does not record its field ID. The "
                "next developer will see ID 3 as free and may reuse it while old clients are still sending coupons. "
                "Add a comment that says that ID 3 must not be reused.",
                "reserved_as_in_protobuf": "Your schema uses `reserved`, which is protobuf syntax. The Thrift "
                "compiler does not support that keyword and rejects the file. Record the removed field ID in a "
                "comment instead.",
                "renamed_as_a_new_field": "Your schema adds `pieces` as a new field instead of renaming `quantity`. "
                "Old programs know only field ID 2, so they neither send nor read the new field. Names are not sent "
                "on the wire, so change the name of field 2 and keep its ID and type.",
                "old_field_made_required": "Your schema makes an existing field required. Version 1 allowed clients "
                "to leave that field out, so orders that used to be valid are now rejected. Keep the requiredness "
                "that the field had in version 1.",
                "renamed_method": "Your schema renames the `place` method. Unlike a field, a method is identified on "
                "the wire by its name, so calls between old and new programs fail. Keep the name `place`.",
                "no_default": "Your `note` field has no default value. Old clients never send a note, so the server "
                "reads None instead of an empty string. Give the field an empty string as its default in the IDL.",
            },
            stages={
                "Rename a field": StagePlan(
                    "basics",
                    ["the example: a new server reads an old client's quantity as pieces"],
                    requirements=[1, 6],
                    passage="Serialization formats",
                    question=(
                        "An old client sends a quantity of 5. What in those bytes tells the server which field the 5 "
                        "belongs to?"
                    ),
                    hint="Delete the `raise` line. Change the name of field 2, and keep its ID and type.",
                ),
                "Remove a field": StagePlan(
                    "idea",
                    ["an old client that still sends a coupon", "a developer who adds another field later"],
                    requirements=[2, 3],
                    passage="Schema evolution",
                    question=(
                        "Next year, a developer who has seen only your file adds a string field. Which ID will they "
                        "choose, and what do old clients send under it?"
                    ),
                    hint="Replace the coupon's line with a `//` comment that mentions its ID. Leave the other IDs "
                    "unchanged.",
                ),
                "Add fields": StagePlan(
                    "idea",
                    [
                        "a schema that compiles and has the fields of version 2",
                        "an old client and a new server",
                        "an old client that omits fields",
                        "a new client and an old server",
                        "a new client and a new server",
                    ],
                    requirements=[4, 5, 7],
                    passage="Schema evolution",
                    question=(
                        "An old client's order contains the field IDs 1 to 4. What would a new server read if "
                        "`note` had ID 3? When the lesson's `NewItem` read old data, why was `tags` None while `unit` "
                        "had a value?"
                    ),
                    hint=(
                        "Give each new field an ID that has never been used, and make neither `required`. Give the "
                        'note a default value by writing `= ""` after its name.'
                    ),
                ),
            },
        ),
        Exercise(
            id="03.3",
            title="A Thrift server and a reconnecting client",
            points=4,
            takes=("serve", "Caller"),
            checked_by="labsupport.lessons.l03_thrift.checks.serving:ServerStage",
            requirements=(
                Requirement(1, "Serve requests forever, with the given protocol and transport."),
                Requirement(
                    2,
                    "Keep serving other clients while one client stalls in the middle of a request, or while 40 "
                    "clients are connected but idle.",
                    ["one_slow_client_blocks", "silent_clients_fill_the_pool"],
                ),
                Requirement(
                    3, "`call` calls the named method with the given protocol and transport, and returns its result."
                ),
                Requirement(
                    4,
                    "Each `Caller` opens its own connection on the first call and reuses it for later calls.",
                    ["connection_per_call", "connection_of_the_class"],
                ),
                Requirement(
                    5,
                    "If no reply arrives within `timeout_s` seconds, raise an exception.",
                    ["seconds_for_milliseconds", "returns_nothing_for_a_timeout", "waits_for_ever"],
                    known_as=["a call waits for its timeout"],
                ),
                Requirement(
                    5,
                    "A late reply must never be returned as the result of another call.",
                    ["late_reply_taken_for_the_next"],
                    stage=4,
                ),
                Requirement(
                    6,
                    "Never retry a call, because the server may already have executed it.",
                    ["calls_again_without_a_reply"],
                ),
                Requirement(
                    7,
                    "A call may raise an exception if the connection is broken. The next call then opens a new "
                    "connection.",
                    ["keeps_a_broken_connection"],
                ),
                Requirement(
                    7, "If a connection cannot be opened, the next call tries again.", ["first_failure_sticks"], stage=5
                ),
            ),
            misconceptions={
                "framed_server_with_buffered_client": "Your code did not use the requested transport, so a buffered "
                "client was talking to a framed server. The server expects a length before each message and misreads "
                "the first four bytes. Choose the transport factory from the `transport` argument in both serve and "
                "Caller.",
                "one_protocol_for_all": "Your code used a different protocol from the one that was requested. The "
                "client and the server must use the same protocol, or they cannot decode each other's messages. "
                "Choose the protocol factory from the `protocol` argument in both serve and Caller.",
                "one_slow_client_blocks": "Your server stopped serving other clients while one client was in the "
                "middle of a request. With a single thread or a global lock, the server waits for that client's next "
                "byte indefinitely. Use a server class that handles each connection in its own thread.",
                "silent_clients_fill_the_pool": "Your server stopped responding once 40 idle clients were connected. "
                "A thread pool server assigns a thread to each connection, not to each call, so idle clients can use "
                "up the pool. Use a server class that starts a new thread for each connection.",
                "connection_per_call": "Your Caller opened more than one connection for a series of successful "
                "calls. Each new connection costs an extra round trip. Store the open connection on self and reuse "
                "it until a transport error occurs.",
                "late_reply_taken_for_the_next": "Your Caller returned the late reply to a timed-out call as the "
                "result of the next call. The Python client does not check sequence IDs, so it accepts whichever "
                "reply arrives next on the connection. Close the connection after a timeout, and open a new one for "
                "the next call.",
                "calls_again_without_a_reply": "Your Caller sent a request again after it had received no reply. The "
                "server may already have executed it, and Caller cannot know whether the method is idempotent. Close "
                "the connection and re-raise the exception, so that the application can decide whether to retry.",
                "keeps_a_broken_connection": "Your Caller did not recover after its connection had failed. A broken or "
                "closed connection never works again, so every later call on it fails too. After every "
                "TTransportException, and not only a timeout, close and discard the connection so that the next call "
                "opens a new one.",
                "seconds_for_milliseconds": "Your Caller timed out much earlier than timeout_s. TSocket.setTimeout() "
                "takes milliseconds, so a value in seconds is a thousand times too short. Multiply timeout_s by "
                "1000.",
                "connection_of_the_class": "One Caller did not get its reply from its own server. A connection in a "
                "class attribute or a global variable is shared by all Caller objects, even if they have different "
                "ports. Store the connection and the client on self.",
                "first_failure_sticks": "Your Caller kept failing after its first attempt to connect had failed. If "
                "it stores the transport before open() succeeds, later calls mistake that transport for an open "
                "connection. Store the connection only after open() has returned.",
                "returns_nothing_for_a_timeout": "Your Caller returned normally from a call that had timed out. The "
                "application cannot tell that apart from a successful call, because methods can legitimately return "
                "None. Close the connection and then re-raise the exception.",
                "waits_for_ever": "Your Caller kept waiting long after timeout_s had passed. A Thrift socket has no "
                "timeout by default, so an unresponsive server blocks the client forever. Call setTimeout() on every "
                "new socket, with the value in milliseconds.",
                "keeps_a_half_written_request": (
                    "Your Caller kept its connection after a request had failed during serialization. The first part "
                    "of that request is still in the buffer, and it corrupts the next one. Close the connection after "
                    "every exception that the IDL does not declare."
                ),
            },
            stages={
                "Serve": StagePlan(
                    "basics",
                    ["a server for each combination of protocol and transport"],
                    requirements=[1],
                    passage="A first server and client",
                    question=(
                        "The lesson's `Bookshop` server is built from four objects. Which of them does "
                        '`serve` receive ready-made, and which only as a name, such as `"framed"`? Which call did '
                        "`serve_in_background` make for that server?"
                    ),
                    hint=(
                        "Build a server as in the lesson's first program, from `processor`, `listener`, "
                        "`TRANSPORTS[transport]` and `PROTOCOLS[protocol]`. Then call its `serve` method."
                    ),
                ),
                "Connect": StagePlan(
                    "basics",
                    ["a Caller for each combination of protocol and transport", "two Callers for different servers"],
                    requirements=[3, 4],
                    passage="A first server and client",
                    question=(
                        "The lesson's first client takes a few lines to get from a `TSocket` to "
                        '`client.find("book")`. Which of them are tied to `Shop`, the buffered transport or the '
                        "binary protocol, and what does your `Caller` have instead? Which objects will its second call "
                        "need again?"
                    ),
                    hint=(
                        "If there is no connection, create a `TSocket.TSocket` for the port, and wrap it with "
                        "`self.transport_factory.getTransport`. Open the result, and store it as `self.connection`. "
                        "Wrap that with `self.protocol_factory.getProtocol`, and pass the protocol to "
                        "`self.service.Client` to get `self.client`."
                    ),
                ),
                "Time out": StagePlan(
                    "idea",
                    [
                        "sequential calls with each protocol and transport, starting with a slow reply",
                        "a server that does not reply",
                    ],
                    requirements=[5, 6],
                    passage="Timeouts and late replies",
                    question=(
                        "The lesson's first client would wait only ten seconds for a silent server. Which of "
                        "its layers enforces that limit, and in which unit? What does that layer of your `Caller` know "
                        "about `self.timeout_s`?"
                    ),
                    hint="Call `setTimeout` on the new socket. It takes milliseconds, so pass `1000 * self.timeout_s`.",
                ),
                "Reconnect": StagePlan(
                    "idea",
                    [
                        "a reply that arrives after the timeout",
                        "a server that closes the connection after or instead of a reply",
                    ],
                    requirements=[5, 7],
                    passage="Timeouts and late replies",
                    question=(
                        "How long does your `call` wait for a reply if `timeout_s` is 1.5? If it then times out, or "
                        "the server closes the connection, what decides whether your next `call` reads from that "
                        "connection or opens another? Which supplied method affects that decision?"
                    ),
                    hint="Wait for all of `timeout_s`, which need not be a whole number. Catch "
                    "`TTransport.TTransportException` around the remote call. Call `self.close()`, so that the next "
                    "call connects again, and then raise the exception again.",
                ),
                "Stay available": StagePlan(
                    "hardening",
                    ["one stalled client and 40 idle clients", "a server that starts after the first call"],
                    requirements=[2, 7],
                    passage="Protocols, transports and servers",
                    question=(
                        "The server is not running yet, so `open()` raises an exception: what does "
                        "`self.connection` hold when the next call tests it? And can your server class serve a new "
                        "client while 40 idle ones stay connected?"
                    ),
                    hint=(
                        "Use `TServer.TThreadedServer`, which starts a thread for each connection. In `call`, store "
                        "the connection only after `open` has succeeded."
                    ),
                ),
            },
        ),
    ),
)
