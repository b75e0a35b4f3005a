"""Lesson 16, Overload and observability: load shedding, retry budgets, circuit breakers and distributed tracing."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Overload and observability",
    notebook="16_overload",
    exercises=(
        Exercise(
            id="16.1",
            title="A server that keeps its goodput",
            points=4,
            takes=("PriceServer",),
            checked_by="labsupport.lessons.l16_overload.checks.shedding:SheddingCheck",
            requirements=(
                Requirement(
                    1,
                    "A response is either the `Price` that the database returned for that item, or an `Error`. A "
                    "request succeeds if its price reaches the user by the deadline.",
                ),
                Requirement(
                    2, "At 30 requests per second and the normal capacity, at least 95% of the requests succeed."
                ),
                Requirement(
                    3,
                    "At least 95% also succeed when bursts of 15 simultaneous requests arrive at least half a second "
                    "apart, at the normal capacity.",
                    ["rejects_bursts"],
                ),
                Requirement(
                    4,
                    "When the offered load is three times the current capacity, whether that is 50 or 10, the goodput "
                    "is at least 70% of that capacity.",
                    [
                        "queue_in_the_database",
                        "serves_expired_requests",
                        "starts_too_late",
                        "sheds_too_much",
                        "assumes_fixed_capacity",
                    ],
                ),
                Requirement(
                    5,
                    "During that overload, at least 90% of the requests receive a response, either a price or an "
                    "error, by their deadline.",
                    ["no_timely_rejection"],
                ),
                Requirement(
                    6,
                    "Two seconds after any overload has ended, at least 95% of the requests succeed again, both at 30 "
                    "per second and in bursts of 15.",
                    ["does_not_recover"],
                ),
            ),
            misconceptions={
                "queue_in_the_database": "Your server sent queries faster than the database could execute them. They "
                "waited in the database's queue, where nothing can cancel them, until their deadlines had passed. "
                "Limit the number of queries in flight, and count a query until the database has responded, even if "
                "its user has given up.",
                "serves_expired_requests": "Your server queried the database for requests whose deadline had already "
                "passed. The database was busy with responses that no user was waiting for. Check the remaining time "
                "when you take a request out of your queue, and reject it if too little is left.",
                "starts_too_late": "Your server sent most queries with less time left than the database needed to "
                "respond. Under overload, the oldest unexpired request is always about to expire, so its price "
                "arrives too late. Require enough remaining time for all the queries in flight on a slow database, or "
                "serve the newest request first.",
                "sheds_too_much": "Your server left the database idle while requests were failing. Capacity that is "
                "not used during an overload is lost goodput. Send the next query as soon as one finishes, and reject "
                "only the excess.",
                "no_timely_rejection": "Your server dropped requests without a response, or rejected them so late that "
                "the error missed the deadline. Their users waited for the full timeout and could not try another "
                "server. Reply with an Error while there is still time, also to the requests that are waiting in your "
                "queue.",
                "rejects_bursts": "Your server rejected part of a short burst that the database could have served "
                "well before the deadline. A burst is not an overload if the average load is below the capacity. Let "
                "the excess wait in a queue for as long as it can still be served in time.",
                "assumes_fixed_capacity": "Your server admitted more queries than the slowed database could finish in "
                "time. A rate or a concurrency limit that suits the normal capacity builds a backlog when the capacity "
                "drops. Keep only a few queries in flight, and let only a response admit the next query. A timeout "
                "must not free a slot, because the database still executes that query.",
                "does_not_recover": "Your server still rejected requests, or left them waiting, after the overload had "
                "ended and the database had caught up. Some of its state has outlasted the overload, so a brief fault "
                "becomes a lasting one. Let every limit or estimate return to its normal value, and free each slot or "
                "worker on every path, including the one that rejects a request.",
            },
            passage="Load shedding",
            hints=(
                "In “Load shedding”, both the low and the high limit fail. Where do requests wait in your failing "
                "run, and how old are they when the database finishes their queries?",
                "How few queries in flight are enough to keep the database busy? How long can the last of them take "
                "when the database is slow, and how much time must a request therefore have left when you send its "
                "query?",
                "Put each request in a queue. Whenever a request arrives or a query finishes, take requests from the "
                "queue while fewer than about two queries are in flight. Reject a request that has too little time "
                "left for the slowest case, and otherwise query the database in a background task and reply.",
            ),
        ),
        Exercise(
            id="16.2",
            title="A client with a retry budget and a circuit breaker",
            points=5,
            takes=("PriceClient",),
            checked_by="labsupport.lessons.l16_overload.checks.retries:RetriesCheck",
            requirements=(
                Requirement(
                    1,
                    "Reply to every request by its deadline, and send at most three queries for it.",
                    ["too_many_attempts", "attempts_outlast_the_deadline"],
                ),
                Requirement(
                    2,
                    "Hide isolated failures from the users by retrying.",
                    [
                        "never_retries",
                        "timeouts_not_retried",
                        "breaker_opens_too_early",
                        "budget_never_refills",
                        "budget_refills_too_slowly",
                    ],
                ),
                Requirement(
                    3,
                    "Pass `NOT_FOUND` on as an `Error` with that code, without a retry. Any number of these responses "
                    "must leave the other requests unaffected.",
                    ["retries_permanent_errors", "permanent_errors_open_the_breaker"],
                ),
                Requirement(
                    4,
                    "In any period of ten seconds, send at most 20 retries plus 20% of the number of requests in that "
                    "period, however long the database was healthy before.",
                    ["no_retry_budget", "budget_without_cap"],
                ),
                Requirement(
                    5,
                    "In an outage, every query fails. From two seconds after its start until its end, send at most "
                    "five queries in any one second.",
                    ["no_circuit_breaker", "breaker_ignores_timeouts", "unlimited_probes"],
                ),
                Requirement(
                    6,
                    "From two seconds into an outage until its end, fail fast: reply with an `Error` within 0.1 "
                    "seconds.",
                    ["waits_while_open"],
                ),
                Requirement(
                    7,
                    "Serve prices again within three seconds after each outage.",
                    ["breaker_stays_open", "not_found_does_not_close_the_breaker"],
                ),
            ),
            misconceptions={
                "never_retries": "Your client did not retry any query that the database had refused. Users then see "
                "every isolated failure, although one more attempt would have succeeded. Retry after UNAVAILABLE "
                "while the budget allows it.",
                "timeouts_not_retried": "Your client retried refused queries, but not those that received no response. "
                "A lost query is as temporary as a refused one. Give each attempt a timeout that leaves time for "
                "another, and retry after a TimeoutError too.",
                "breaker_opens_too_early": "Your client rejected requests without querying the database, although "
                "failures were rare. A breaker that opens on isolated failures turns them into an outage. Open it only "
                "after several consecutive failures, and reset the count after each success.",
                "too_many_attempts": "Your client sent more than three queries for one request. A query that keeps "
                "failing then uses up the retries that other requests need. Stop after three attempts, counting the "
                "first one.",
                "attempts_outlast_the_deadline": "Your client was still waiting for the database, or retrying, when "
                "the request's deadline passed. The user has given up by then, so further attempts only add load. "
                "Choose timeouts and backoff delays that add up to less than the deadline, or cap each one at the "
                "remaining time.",
                "retries_permanent_errors": "Your client retried a query after NOT_FOUND. The item will not exist on "
                "the next attempt either, so the retry only adds load. Pass this error on to the user at once.",
                "permanent_errors_open_the_breaker": "Your client stopped querying the database after a series of "
                "NOT_FOUND responses. They come from a healthy database, so a few users with wrong item IDs could "
                "cause an outage for everyone. Count NOT_FOUND as a success for the circuit breaker.",
                "no_retry_budget": "Your client retried almost every failed query while failures were frequent. A "
                "limit per request still multiplies the load when many requests fail. Share one small token bucket "
                "among all requests, and take a whole token for every retry, after an error and after a timeout alike.",
                "budget_without_cap": "Your client saved up retries during a long healthy period, and spent them when "
                "failures began. The database then receives the most retries when it can least afford them. Limit the "
                "bucket to a few tokens, such as 10, however slowly it refills.",
                "budget_never_refills": "Your client no longer retried isolated failures, long after the frequent "
                "ones had ended. A budget that stays empty disables retries permanently. Add a fraction of a token "
                "for each new request or each success.",
                "budget_refills_too_slowly": "Your client retried only some of the isolated failures, long after the "
                "frequent ones had ended. A budget that gains less than one token in 25 requests cannot pay for a "
                "retry in every 25 requests. Add more for each new request or each success, such as 0.1 tokens.",
                "no_circuit_breaker": "Your client kept sending nearly every request to a database that refused all of "
                "them. A retry budget limits only the retries, so the database gets no relief. Open a circuit breaker "
                "after several consecutive failures, and reject requests while it is open.",
                "breaker_ignores_timeouts": "Your client stopped querying a database that returned errors, but not one "
                "that had stopped responding. An overloaded database usually fails in the second way. Count a "
                "TimeoutError as a failure for the circuit breaker.",
                "unlimited_probes": "Your client let many queries through at once after its breaker had opened. While "
                "one probe is waiting for its timeout, more requests arrive, and together they can overload a "
                "recovering database. In the half-open state, allow one probe and reject the other requests until it "
                "has finished.",
                "waits_while_open": "Your client made requests wait, or never responded to them, while its breaker was "
                "open. Waiting requests tie up their callers, which spreads the failure upstream. Reply with an Error "
                "immediately when the breaker does not allow a query.",
                "breaker_stays_open": "Your client was still rejecting requests more than three seconds after the "
                "database had recovered. A breaker learns of a recovery only from a query. Send a probe after a short "
                "cooldown, close the breaker if it succeeds, and start an equally short cooldown if it fails.",
                "not_found_does_not_close_the_breaker": "Your client went on rejecting requests after the recovered "
                "database had responded to a probe with NOT_FOUND. That response proves that the database is working, "
                "just as a price does. Treat it as a successful probe, and close the breaker.",
            },
            stages={
                "Timeouts and retries": StagePlan(
                    "basics",
                    [
                        "the database is healthy",
                        "an occasional query is refused",
                        "an occasional query is lost",
                        "every query for one item is refused",
                        "every query for one item is lost",
                        "users ask for many items that do not exist",
                    ],
                    requirements=[1, 2, 3],
                    question="Start from the lesson's `RetryingClient`, which catches only `TimeoutError`. What "
                    "happens to it when `ctx.rpc` raises `RequestFailed`? For which of the two error codes could a "
                    "second query give a different result?",
                    passage="Retries under overload",
                    hint="Make up to three attempts, each with a timeout of about 0.2 seconds. Reply at once after a "
                    "price or `NOT_FOUND`, and with an `Error` if no attempt succeeds.",
                ),
                "The retry budget": StagePlan(
                    "idea",
                    [
                        "40% of the first attempts are refused, and later only an occasional one",
                        "40% of the first attempts are lost",
                        "40% of the first attempts are refused after a long healthy period",
                    ],
                    requirements=[4],
                    question="Of 400 requests in ten seconds, 160 fail at first, but only 100 retries are allowed. "
                    "What could one call of `on_get_price` consult to know whether it may retry? Would that still hold "
                    "the limit after an hour without failures?",
                    passage="Retry budgets",
                    hint="Share one token bucket, capped at about 10 tokens, among all requests. Each request adds "
                    "0.1 tokens, and each retry takes a whole one. Without a token, reply with an error.",
                ),
                "The circuit breaker": StagePlan(
                    "idea",
                    [
                        "the database refuses all queries, and then recovers",
                        "the database stops responding twice",
                        "after an outage, users first ask for items that do not exist",
                    ],
                    requirements=[5, 6, 7],
                    question="The last five queries, for different requests, have all failed. Where could the next "
                    "call of `on_get_price` learn that before it sends a sixth? Once you stop sending, how and when "
                    "will you notice that the database has recovered?",
                    passage="Circuit breakers",
                    hint="Share one breaker, ask it before every attempt, and report each outcome to it, with "
                    "`NOT_FOUND` as a success. Open it after about five consecutive failures, and reject requests "
                    "while it is open. After a cooldown of a second, let only one probe through, whose outcome closes "
                    "or reopens it.",
                ),
                "High loads and long outages": StagePlan(
                    "hardening",
                    [
                        "at the highest load, a quarter of the first attempts are refused after a healthy period",
                        "a slow database has a long outage after a healthy period, and then short ones",
                        "queries are lost in bursts, while slow queries still succeed",
                        "random loads, latencies and patterns of failure",
                    ],
                    question="Your bucket is full, and 800 requests arrive in ten seconds: can it pay for more than "
                    "the 180 retries that are allowed? A long outage ends just after a failed probe: how long is it "
                    "until your next one?",
                    passage="Retry budgets",
                    hint="Keep the bucket's size below 20 tokens, and its refill below 0.2 per request. Keep the "
                    "cooldown at about a second, however long an outage lasts.",
                ),
            },
        ),
        Exercise(
            id="16.3",
            title="Trace context that survives the broker",
            points=3,
            takes=("outbox_record", "publish", "process"),
            checked_by="labsupport.lessons.l16_overload.checks.propagation:PropagationCheck",
            requirements=(
                Requirement(
                    1, "`outbox_record` returns a dictionary that can be stored as JSON. Its layout is up to you."
                ),
                Requirement(
                    2,
                    "`publish` sends one message to the queue `pack`. Its body is a JSON object whose field `order` "
                    "is the order ID.",
                ),
                Requirement(
                    3,
                    "`publish` records a span of the kind `PRODUCER`, whose parent is the span that was current in "
                    "`outbox_record`.",
                    ["context_not_in_outbox", "joins_the_relays_trace"],
                ),
                Requirement(
                    4,
                    "The message's `traceparent` header identifies that `PRODUCER` span. The trace's sampled flag and "
                    "its `tracestate` header are passed on unchanged, also for a trace that is not sampled.",
                    ["no_context_in_headers", "forwards_the_stored_context", "incomplete_context"],
                ),
                Requirement(
                    5,
                    "`process` calls `pack(order)` once, while a span of the kind `CONSUMER` is current. The parent "
                    "of this span is the span in the message's `traceparent` header, whose sampled flag it inherits.",
                    ["consumer_starts_a_new_trace", "span_not_current"],
                ),
                Requirement(
                    6,
                    "If the message has no valid trace context, `process` packs the order in a `CONSUMER` span that "
                    "starts a new trace.",
                    ["joins_the_packers_trace", "requires_headers"],
                ),
                Requirement(
                    7,
                    "If `pack` raises an exception, the `CONSUMER` span gets the status `ERROR`, and the exception "
                    "propagates.",
                    ["swallows_the_error", "error_not_recorded"],
                ),
                Requirement(
                    8,
                    "Each function ends the spans that it starts, and leaves the same span current as before the call.",
                    ["context_leaks"],
                ),
            ),
            misconceptions={
                "no_context_in_headers": "Your relay published a message without a traceparent header. Consumers and "
                "instrumentation libraries look for the trace context there, so the trace ends at the broker. Inject "
                "the context into a dictionary, and pass it as the headers of the message's properties.",
                "context_not_in_outbox": "Your outbox record does not contain the order's trace ID. The relay runs "
                "later and in another process, so the record is its only source for the context. Inject the current "
                "context into a dictionary, whether or not the trace is sampled, and store that dictionary in the "
                "record.",
                "joins_the_relays_trace": "Your code stored the order's context but sent the context of the relay's "
                "polling trace. All orders of a batch then share a trace that is not connected to their payments. "
                "Extract the context from the record, start the span with it, and inject while that span is current.",
                "forwards_the_stored_context": "Your relay sent the API service's context instead of the context of "
                "its PRODUCER span. The packer's span then bypasses the relay, and the trace does not show which "
                "publication it came from. Inject into new headers while the PRODUCER span is current.",
                "incomplete_context": "Your code passed on the trace ID but lost the sampled flag or the tracestate. "
                "Services then disagree on whether to record the trace, and tracing systems lose their own data. Let "
                "the propagator write and read the headers, and keep all the entries that it writes.",
                "consumer_starts_a_new_trace": "Your packer started its span without a parent, although the message "
                "carried a trace context. The packing then appears in a separate trace from the payment. Extract the "
                "context from the headers, and pass it when you start the span.",
                "joins_the_packers_trace": "For a message without a valid trace context, your packer made its span a "
                "child of the span that happened to be current. Unrelated orders then share one trace. context=None "
                "means the current context, so pass the result of propagate.extract even if there are no headers.",
                "span_not_current": "Your packer created a span, but it was not the current span while the order was "
                "packed. Spans and log records from the packing code are then not attached to it. Start it with "
                "start_as_current_span, and call pack inside the with block.",
                "context_leaks": "Your function changed the current context and did not restore it. Later work in the "
                "same thread is then attributed to the wrong order. Pass the context to start_as_current_span, or "
                "detach every context that you attach in a finally block.",
                "requires_headers": "Your packer raised an exception for a message without headers. pika reports "
                "missing headers as None, and a producer that does not use tracing must not stop orders from being "
                "packed. Use an empty dictionary in that case.",
                "swallows_the_error": "Your packer caught the exception from pack and returned normally. The message "
                "would be acknowledged although the order was never packed. Let the exception propagate, because "
                "instrumentation must not change the behavior of the code that it observes.",
                "error_not_recorded": "Your span ended without the status ERROR although pack had failed. A search for "
                "failed traces would miss this order. Let the exception pass through the with block of "
                "start_as_current_span, which sets the status, or set it yourself.",
            },
            stages={
                "Cross the outbox": StagePlan(
                    "basics",
                    ["the API service stores order-3", "the relay publishes order-3"],
                    requirements=[1, 2, 3, 8],
                    question="`place_order` hands its span to `handle_pay` in gRPC metadata. Which call does each side "
                    "make for that? What is the only thing that travels from `outbox_record` to `publish`?",
                    passage="Context propagation",
                    hint="In `outbox_record`, inject into a dictionary and store it beside the order. In `publish`, "
                    "extract from that dictionary, and pass the result as the span's `context`.",
                ),
                "Send the context": StagePlan(
                    "idea",
                    ["the relay publishes several orders in one batch, one of which is not sampled"],
                    requirements=[4],
                    question="`place_order` sends its carrier as gRPC metadata. Which part of a RabbitMQ message can "
                    "play that role? If you sent the record's carrier there, would it name span B or span C?",
                    passage="Context propagation",
                    hint="Inject into a new dictionary while the `PRODUCER` span is current, and pass it as the "
                    "message's `headers`.",
                ),
                "Continue the trace": StagePlan(
                    "idea",
                    ["the packer receives messages from several traces, one of which is not sampled"],
                    requirements=[5],
                    question="`handle_pay` continued the customer's trace, but `plain_process` began a new one. Where "
                    "does each of their spans get its parent?",
                    passage="Context propagation",
                    hint="Extract the context from `properties.headers`, and pass it as `context` when you start a "
                    "`CONSUMER` span. Call `pack` inside that span's `with` block.",
                ),
                "Missing headers and errors": StagePlan(
                    "hardening",
                    ["messages arrive without a valid trace context", "packing an order fails"],
                    requirements=[6, 7],
                    question="Another producer sends a message without headers: what does your `process` pass to "
                    "`propagate.extract`? If `pack` raises an exception, does the span's `with` block get to see it?",
                    passage="Context propagation",
                    hint="If there are no headers, extract from an empty dictionary. Let an exception from `pack` pass "
                    "through the span's `with` block.",
                ),
            },
        ),
    ),
)
