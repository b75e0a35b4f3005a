"""The exercises of lesson 15: two-phase commit with recovery, in-doubt PostgreSQL transactions, and an order saga."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Distributed transactions and sagas",
    notebook="15_transactions",
    exercises=(
        Exercise(
            id="15.1",
            title="Two-phase commit with recovery",
            points=6,
            takes=("Coordinator", "Participant"),
            checked_by="labsupport.lessons.l15_transactions.checks.commit:CommitCheck",
            requirements=(
                Requirement(
                    1,
                    "The coordinator answers `Book` with `ctx.reply(message, BookResult(txid, committed))` once it "
                    "has decided. A repeated request gets the same result.",
                ),
                Requirement(
                    2,
                    "A participant answers `GetState` immediately and from its own state, with `ctx.reply(message, "
                    'State(txid, state))`. The state is `"prepared"`, `"committed"` or `"aborted"`, or `"unknown"` if '
                    "it has no record of the transaction.",
                ),
                Requirement(
                    3,
                    "A transaction has one outcome, which never changes. If it commits, all its participants end up "
                    '`"committed"`. Otherwise, each ends up `"aborted"` or `"unknown"`.',
                    ["changes_decision", "decides_alone", "forgets_vote", "forgets_decision"],
                ),
                Requirement(
                    4,
                    "No item is booked by two committed transactions. A participant votes no if another prepared or "
                    "committed transaction holds the item.",
                    ["ignores_locks", "forgets_locks"],
                ),
                Requirement(4, "An abort frees the transaction's own item.", ["keeps_locks"], known_as=["frees"]),
                Requirement(5, "A transaction commits if its items are free and nothing fails."),
                Requirement(
                    6,
                    "If a participant is unreachable from the start, the coordinator aborts within 10 seconds.",
                    ["no_vote_timeout"],
                ),
                Requirement(
                    7,
                    "Within 10 seconds after the last fault has ended, no participant is still prepared, even if the "
                    "client never retries. A client that does retry has its result by then.",
                    ["stays_in_doubt"],
                ),
            ),
            misconceptions={
                "commits_without_all_votes": (
                    "Your coordinator committed although one participant had not voted yes. That participant may be "
                    "unable to do its part, and the others cannot outvote it. Commit only when every participant of "
                    "the transaction has voted yes."
                ),
                "counts_duplicate_votes": (
                    "Your coordinator committed when it had received enough yes votes, but some of them were "
                    "duplicates. One participant had not agreed at all. Collect the names of the voters in a set, and "
                    "compare it with the transaction's participants."
                ),
                "ignores_locks": (
                    "Your participant voted yes for two transactions that want the same item, and both committed. A "
                    "yes vote is a promise, so the item is taken from that moment on. Vote no while another prepared "
                    "or committed transaction holds the item, and let an abort release only its own item."
                ),
                "keeps_locks": (
                    "Your participant refused an item whose only earlier transaction had aborted. The item can then "
                    "never be booked. Release the lock when you learn that its transaction has aborted."
                ),
                "changes_vote": (
                    "Your participant voted both yes and no on one transaction, because it treated a duplicate "
                    "Prepare as a new one. The coordinator may already have acted on the first vote. If you know the "
                    "transaction, repeat your earlier vote and change nothing."
                ),
                "no_vote_timeout": (
                    "Your coordinator kept waiting for a vote that did not come. Meanwhile, the client has no result "
                    "and the other participants hold their locks. Until it has decided, the coordinator may always "
                    "abort, so do that after a timeout."
                ),
                "changes_decision": (
                    "Your coordinator announced both commit and abort for one transaction, and did not crash "
                    "in between. Participants act on the first decision that they receive. Save every decision before "
                    "you send it, including an abort in response to an inquiry, and ignore later votes and timeouts."
                ),
                "decides_alone": (
                    "Your participant voted yes and then ended the transaction without the coordinator's decision. "
                    "The others may already have done the opposite. A prepared participant must keep its lock and "
                    "wait, however long that takes."
                ),
                "stays_in_doubt": (
                    "A prepared participant never received the decision, although all nodes were running and "
                    "connected. It holds its lock forever. Let a prepared participant send inquiries until it has the "
                    "decision, also after a restart, and let the coordinator answer even for a transaction that it "
                    "does not know. Alternatively, let the coordinator resend until it is acknowledged, also for "
                    "transactions that a crash interrupted."
                ),
                "prepares_after_abort": (
                    "Your participant received an abort first, and then voted yes on the delayed Prepare of the same "
                    "transaction. No further decision arrived, so it holds its lock forever. Save an abort even for "
                    "an unknown transaction, and vote no on a later Prepare."
                ),
                "forgets_vote": (
                    "Your participant voted yes, crashed, and then reported the transaction as aborted or unknown, "
                    "although the coordinator committed it. Save the prepared state before you send the vote, and "
                    "remain prepared, also after a restart."
                ),
                "forgets_locks": (
                    "After a restart, your participant gave away an item that it had promised to another transaction. "
                    "Both transactions then committed. Save the item and the prepared state with one `ctx.save` before "
                    "you vote, and restore the locks at startup."
                ),
                "forgets_decision": (
                    "Your coordinator announced one outcome before a crash and the opposite one afterward. The first "
                    "decision was not on its disk, or was not used after the restart. Save the decision before you "
                    "send it to anyone, even a presumed abort, and answer all later requests from that record."
                ),
            },
            stages={
                "Votes and decisions": StagePlan(
                    "basics",
                    [
                        "the coordinator starts to book room 7",
                        "all items are free",
                        "one participant's item is already booked",
                        "two transactions compete for an item",
                    ],
                    requirements=[1, 2, 3, 4, 5],
                    question="For t2 of the Example, the airline's yes arrives first: what must `on_book` have stored "
                    "for `on_vote` to know that a vote is missing, and whom to reply to? The `Decision` then names "
                    "only t2. How does the airline know that this frees seat 3?",
                    passage="Recovery in two-phase commit",
                    hint="Let the coordinator send `Prepare` and collect the votes. It decides commit only if all are "
                    "yes, sends the `Decision` and replies to the client. A participant keeps each transaction's "
                    "state and item, votes no if the item is held, applies the decision and answers `GetState`.",
                ),
                "Timeouts and inquiries": StagePlan(
                    "idea",
                    [
                        "every message is duplicated",
                        "the client repeats a request that is still waiting",
                        "a participant is unreachable",
                        "a vote is slow",
                        "an abort overtakes its Prepare",
                        "a participant misses the decision",
                        "random bookings of free items, on a network that loses nothing",
                        "random bookings while one participant stays unreachable",
                    ],
                    requirements=[6, 7],
                    question="`Prepare` for t1 arrives twice: how does your hotel vote the second time, when room 7 is "
                    "held? The airline never votes: what ends the coordinator's wait? The hotel's `Decision` is lost: "
                    "what can it do at the moment when `Impatient` gave up?",
                    passage="Recovery in two-phase commit",
                    hint="Answer a duplicate as you answered the original. Let the coordinator abort after a timeout, "
                    "and let a prepared participant send inquiries until it has the decision. A participant remembers "
                    "an abort that overtakes its `Prepare`, and the coordinator leaves an inquiry unanswered while it "
                    "is collecting votes.",
                ),
                "Crash recovery": StagePlan(
                    "idea",
                    [
                        "a participant crashes after it has voted",
                        "a node crashes, and the client does not retry",
                        "a node crashes while it saves its state",
                        "the client retries while a presumed abort is in transit",
                        "the coordinator crashes while one participant lacks the decision",
                        "all nodes restart after an abort, and the items are booked again",
                        "an aborted transaction is repeated after many others and a restart",
                        "a Prepare or a Vote arrives just after each timeout",
                    ],
                    question="The hotel votes yes on t1 and restarts: is room 7 still held, and what makes it inquire "
                    "again? A restarted coordinator has no record of t1 when that inquiry arrives. Which answer is "
                    "safe, and what keeps a retried `Book` from contradicting it? The airline aborts t2, frees seat 3 "
                    "and restarts: who holds the seat according to its disk?",
                    passage="Recovery in two-phase commit",
                    hint="Save each vote with its item, and each decision, before you send it. At startup, load them "
                    "and resume the inquiries. An inquiry about a transaction that the coordinator has forgotten "
                    "decides abort. Route every outcome through one method that saves the first decision and then "
                    "sends it. Save aborts and released locks too, and never discard a decision.",
                ),
                "Long outages and random faults": StagePlan(
                    "hardening",
                    [
                        "the coordinator is down for minutes while a participant is in doubt",
                        "random crashes, partitions and message faults",
                        "random faults, after which all nodes restart and every item is booked again",
                    ],
                    question="The hotel is prepared for t1 and partitioned for minutes. Is it still inquiring "
                    "afterward, and does the coordinator still know the outcome?",
                    passage="Recovery in two-phase commit",
                    hint="Never stop sending inquiries while you are prepared. Save each change before you send a "
                    "message that depends on it.",
                ),
            },
        ),
        Exercise(
            id="15.2",
            title="Recovering in-doubt transactions in PostgreSQL",
            points=4,
            takes=("recover",),
            checked_by="labsupport.lessons.l15_transactions.checks.recovery:RecoveryCheck",
            requirements=(
                Requirement(
                    1,
                    "Commit each of the shop's prepared transactions whose logged decision is `'commit'`, and roll "
                    "back each one whose decision is `'abort'`.",
                    ["ignores_the_log", "inside_transaction_block"],
                ),
                Requirement(
                    2,
                    "Abort a transaction that has no decision, however recently it was prepared. An `'abort'` row "
                    "must be committed to the log before you roll the transaction back on any server.",
                    ["commits_without_decision", "leaves_undecided", "aborts_without_logging"],
                ),
                Requirement(
                    3,
                    "If the coordinator logs a commit before you can log the abort, commit the transaction in this "
                    "same call.",
                    ["ignores_lost_race"],
                ),
                Requirement(4, "Never change or delete a decision in the log.", ["changes_the_log"]),
                Requirement(
                    5, "Leave prepared transactions with any other GID alone.", ["resolves_foreign_transactions"]
                ),
                Requirement(
                    6,
                    "If another process finishes a transaction while you are working, continue without an error.",
                    ["fails_if_already_finished"],
                ),
                Requirement(
                    7,
                    "If a participant is down, still resolve the transactions on the others. Return a list of the "
                    "unreachable participants' names.",
                    ["stops_at_unreachable"],
                    stage=5,
                ),
                Requirement(7, "Return an empty list if you reached all participants.", known_as=["all reached"]),
                Requirement(
                    8,
                    "Your function can be killed before any statement. A later call must then finish the work "
                    "correctly.",
                ),
            ),
            misconceptions={
                "inside_transaction_block": (
                    "Your code sent COMMIT PREPARED or ROLLBACK PREPARED inside a transaction block, which PostgreSQL "
                    "refuses. By default, psycopg opens a transaction before the first statement on a connection. "
                    "Connect with `autocommit=True`."
                ),
                "ignores_the_log": (
                    "Your code finished a transaction in the opposite way to its logged decision. Other participants "
                    "may already have followed the log, and then the transaction is not atomic. Look the decision up "
                    "under its `txid`, which is all of the GID after `shop:`, and apply it."
                ),
                "commits_without_decision": (
                    "Your code chose to commit a transaction that had no decision in the log. The participants that "
                    "you can see may be prepared, but another one may have failed or never been reached. Without a "
                    "logged commit, the only safe outcome is abort."
                ),
                "leaves_undecided": (
                    "Your code left a transaction prepared because the log had no decision for it. Its coordinator "
                    "has crashed, so it would hold its locks forever. Log an abort for it, and then roll it back."
                ),
                "aborts_without_logging": (
                    "Your code rolled a transaction back before an abort was committed to the log. A slow coordinator "
                    "could still log a commit, and then commit on the other server. Insert and commit the abort "
                    "first, and roll back afterward."
                ),
                "ignores_lost_race": (
                    "Your code rolled a transaction back although the coordinator had logged a commit after your "
                    "first look at the log. Your own insert then had no effect. Let the insert return the decision "
                    "that won, with `DO UPDATE` and `RETURNING` as in the lesson, and follow that decision."
                ),
                "changes_the_log": (
                    "Your code overwrote or deleted a decision in the log. A participant that is still prepared, or a "
                    "later run, then gets a different outcome from those that have already finished. Insert only "
                    "missing decisions, and let an existing one keep its value."
                ),
                "resolves_foreign_transactions": (
                    "Your code finished a prepared transaction of another coordinator. That coordinator has its own "
                    "log, and may have decided otherwise. Handle only the identifiers that start with `shop:`, "
                    "including the colon."
                ),
                "fails_if_already_finished": (
                    "Your code raised an exception because another process had finished a transaction after you "
                    "listed it. The remaining transactions then stay in doubt. Catch `psycopg.errors.UndefinedObject` "
                    "for that one statement, and continue with the next transaction."
                ),
                "stops_at_unreachable": (
                    "Your code stopped when one participant was unreachable. The transactions on the other server "
                    "then keep their locks, although their outcome can be determined. Catch "
                    "`psycopg.OperationalError` for each participant separately, note its name and continue."
                ),
            },
            stages={
                "Follow the log": StagePlan(
                    "basics",
                    [
                        "the bank has prepared shop:t1, and the log says commit",
                        "nothing is in doubt",
                        "the coordinator crashed after it had logged its decisions",
                    ],
                    requirements=[1, 4, 7],
                    question="Compare your loop with the lesson's `commit_prepared`, which commits without consulting "
                    "the log. For the GID `shop:t1`, under which `txid` did `buy_bicycle` log its decision? Which of "
                    "your two connections can read that row?",
                    passage="Two-phase commit in PostgreSQL",
                    hint="Look up the decision under the GID without its prefix `shop:`. Then run `COMMIT PREPARED` "
                    "or `ROLLBACK PREPARED` with `sql.SQL`, as `buy_bicycle` does.",
                ),
                "Presume abort": StagePlan(
                    "idea",
                    ["the coordinator crashed before it had decided", "the procedure is killed and run again"],
                    requirements=[2, 8],
                    question="The log has no row for a prepared transaction. What can the coordinator have told "
                    "anyone so far, and what could it still do after your function has run?",
                    passage="Resolving in-doubt transactions",
                    hint="If the log has no row for a transaction, insert an abort. Roll the transaction back only "
                    "after that.",
                ),
                "Race the coordinator": StagePlan(
                    "idea",
                    [
                        "a slow coordinator tries to commit during recovery",
                        "the coordinator's insert is still in progress during recovery",
                    ],
                    requirements=[3],
                    question="Your `SELECT` finds no row for t1, and the coordinator logs its commit just before your "
                    "`INSERT`. What happens to that `INSERT`? At which point could you read a decision that can no "
                    "longer change?",
                    passage="Resolving in-doubt transactions",
                    hint="Insert the abort with the lesson's `ON CONFLICT` clause, which keeps an existing decision. "
                    "Follow the decision that the statement returns.",
                ),
                "Share the servers": StagePlan(
                    "hardening",
                    [
                        "another application also has prepared transactions",
                        "another process finishes a transaction during recovery",
                    ],
                    requirements=[5, 6],
                    question="`pg_prepared_xacts` lists `billing:7` and `shop:t1`. What does your loop do to "
                    "`billing:7`, which has no row in the shop's log? If another process finishes `shop:t1` after you "
                    "have fetched the list, which of your lines fails?",
                    passage="Two-phase commit in PostgreSQL",
                    hint="Skip every GID that does not start with `shop:`. Catch `psycopg.errors.UndefinedObject` "
                    "around the statement that finishes a transaction.",
                ),
                "Survive an outage": StagePlan(
                    "hardening",
                    ["a participant is down"],
                    requirements=[7],
                    question="The bank is down, and comes first in `participants`. What happens to the depot's locks, "
                    "and what does your caller learn?",
                    passage="Resolving in-doubt transactions",
                    hint="Catch `psycopg.OperationalError` for each participant separately, and add its name to the "
                    "result.",
                ),
            },
        ),
        Exercise(
            id="15.3",
            title="An order saga with idempotent compensation",
            points=6,
            takes=("Orchestrator", "Payments"),
            checked_by="labsupport.lessons.l15_transactions.checks.saga:SagaCheck",
            requirements=(
                Requirement(
                    1,
                    "Every customer starts with a balance of 100. A charge deducts `amount`, or is declined if the "
                    "balance is less than that. `GetFunds(customer)` is answered with `Funds(amount)`, the current "
                    "balance.",
                ),
                Requirement(
                    2,
                    "A repeated charge changes nothing and gets the same result as the first, unless the order has "
                    "been refunded since.",
                    ["charges_twice", "forgets_decline"],
                ),
                Requirement(
                    3,
                    "A refund returns what was charged for the order, at most once. It succeeds even if the charge "
                    "was declined or has not arrived.",
                    ["refunds_twice", "refunds_without_charge"],
                ),
                Requirement(4, "After a refund, every charge for that order is declined.", ["charges_after_refund"]),
                Requirement(5, "The rules for charges and refunds also hold across crashes.", ["payments_not_durable"]),
                Requirement(
                    6,
                    "The orchestrator reserves, charges and ships, in that order, and starts a step only after the "
                    "previous one has succeeded.",
                    ["ignores_declined_step", "accepts_stale_result"],
                ),
                Requirement(
                    7,
                    "Every order ends either completed (reserved, paid and shipped) or canceled (no reservation, "
                    "no payment and not shipped). Compensations may run in any order.",
                    [
                        "skips_compensation",
                        "treats_timeout_as_failure",
                        "compensates_after_pivot",
                        "abandons_compensation",
                        "resumes_canceled_order",
                    ],
                ),
                Requirement(
                    8,
                    "The orchestrator resends unanswered requests, so that an outage of half a second does not cancel "
                    "an order.",
                    ["does_not_resend"],
                ),
                Requirement(
                    8,
                    "If a reservation or a charge stays unanswered, it gives up within 10 seconds and cancels the "
                    "order.",
                    ["never_times_out"],
                    known_as=["time limit"],
                ),
                Requirement(
                    9,
                    "Within 15 seconds after the last fault has ended, every order that has started a step is "
                    "finished, even if the orchestrator crashed and the client never retries.",
                    ["forgets_saga"],
                ),
                Requirement(
                    10,
                    "The orchestrator answers `SubmitOrder` with `ctx.reply(message, OrderResult(order_id, "
                    "completed))` when the order is finished, which for a canceled order includes its compensations. "
                    "A repeated request gets the same result. If several requests for an order are waiting, reply at "
                    "least to the latest.",
                ),
                Requirement(
                    10,
                    "The orchestrator answers `SubmitOrder` with `ctx.reply(message, OrderResult(order_id, "
                    "completed))` when the order is finished, which for a canceled order includes its compensations.",
                    ["replies_before_compensating"],
                ),
            ),
            misconceptions={
                "charges_twice": (
                    "A repeated ChargeAccount changed the balance again. The orchestrator has to resend a request "
                    "whose response is lost, so the customer would pay twice. Record each order's result, and only "
                    "repeat that result for a known order."
                ),
                "refunds_twice": (
                    "A repeated RefundAccount changed the balance again. Compensations are retried like any other "
                    "request, so they must be idempotent too. Mark the order as refunded in the same save that "
                    "returns the money."
                ),
                "refunds_without_charge": (
                    "Your service refunded an order whose charge it had declined. After a timeout, the orchestrator "
                    "cannot know whether the charge succeeded, so it requests a refund in either case. Return only "
                    "the money that you have actually taken."
                ),
                "forgets_decline": (
                    "Your service declined a charge and later accepted a duplicate of it. The orchestrator has "
                    "canceled the order by then, so nothing will refund that money. Record a decline as the order's "
                    "final result."
                ),
                "charges_after_refund": (
                    "Your service applied a charge that arrived after the refund for the same order. The saga is over "
                    "by then, so the money is never returned. Keep a record of every refund, even for an unknown "
                    "order, and decline later charges for that order."
                ),
                "payments_not_durable": (
                    "Your payment service gave a different result after a crash than without one. A balance or an "
                    "order's record was lost, or only one of the two was saved. Save both with a single `ctx.save` "
                    "before you reply, and load both at startup."
                ),
                "ignores_declined_step": (
                    "Your orchestrator started the next step although a service had declined the previous one. A "
                    "customer can then pay for an item that is sold out, or receive one without paying. Check `ok` in "
                    "every result, and start compensating when it is false."
                ),
                "accepts_stale_result": (
                    "When messages were duplicated, your orchestrator started a step before the previous one had "
                    "succeeded. A duplicate result says nothing about the current step, which may still be declined. "
                    "Ignore a StepResult unless its `step` is the one that the order is waiting for."
                ),
                "skips_compensation": (
                    "Your orchestrator canceled an order without undoing a step that had succeeded. Each step is "
                    "committed on its own, so nothing rolls it back automatically. Send the compensation for every "
                    "earlier step."
                ),
                "does_not_resend": (
                    "Your orchestrator sent a request only once, and that request was lost. One lost message then "
                    "cancels or stalls an order. The services are idempotent, so resend the request until it is "
                    "answered or its time limit has passed."
                ),
                "treats_timeout_as_failure": (
                    "Your orchestrator gave up on a step and did not compensate for it. The step had succeeded, and "
                    "only its responses were lost. After a timeout the outcome is unknown, so compensate for that "
                    "step too."
                ),
                "never_times_out": (
                    "Your orchestrator waited for an unresponsive service until it came back. Meanwhile, the order "
                    "blocks its stock and the client has no result. Give up on a reservation or a charge within "
                    "10 seconds, and compensate."
                ),
                "compensates_after_pivot": (
                    "Your orchestrator compensated after it had sent ShipOrder, although shipping had not declined. "
                    "The parcel was on its way, so the customer got it without paying or the stock count is wrong. "
                    "Once ShipOrder may have been sent, resend it until it is answered, also after a restart."
                ),
                "abandons_compensation": (
                    "Your orchestrator stopped resending a compensation that had never arrived. The customer's money "
                    "or the stock then stays blocked forever. A compensation has no fallback, so resend it until the "
                    "service replies."
                ),
                "replies_before_compensating": (
                    "Your orchestrator reported an order as canceled while a compensation was still outstanding. A "
                    "customer who orders again may then find that the money or the item is still taken. Reply only "
                    "when every compensation has been answered."
                ),
                "resumes_canceled_order": (
                    "Your orchestrator began to compensate, crashed, and then shipped the order after its restart. "
                    "The parcel left although a step had already been undone. Save the decision to cancel before you "
                    "send the first compensation, and never go forward from that state."
                ),
                "forgets_saga": (
                    "Your orchestrator crashed after it had begun an order, and did not finish it after the restart. "
                    "The steps that had already run were neither completed nor undone. Save the order and its "
                    "progress before each request, and resume all unfinished orders at startup."
                ),
            },
            stages={
                "The payment service": StagePlan(
                    "idea",
                    [
                        "a charge and a refund are each sent twice",
                        "a charge is declined",
                        "a charge arrives after its refund",
                        "the payment service crashes",
                        "random charges, refunds and crashes with several customers",
                    ],
                    requirements=[1, 2, 3, 4, 5],
                    question='`RefundAccount("o1")` names no customer and no amount, so where does your service find '
                    "them? If that refund arrives before the charge, what should it leave behind that `NaiveInventory` "
                    "did not? Would that survive a restart?",
                    passage="Designing the steps of a saga",
                    hint="Write only `Payments`. Keep one record per order that says charged, declined or refunded, "
                    "and save it together with the balances. Only an order without a record can be charged. A refund "
                    "returns money only if the order was charged, but always marks it as refunded.",
                ),
                "Steps and compensations": StagePlan(
                    "idea",
                    [
                        "every step succeeds",
                        "a service declines its step",
                        "one customer places two equal orders, at once or far apart",
                    ],
                    requirements=[6, 7, 10],
                    question="The lesson's `OneOrder` awaits one step and ignores its result. For o2 of the Example, "
                    "which request comes next after each step if `ok` is True, and which if it is False? What must you "
                    "keep to answer a second `SubmitOrder` for o2?",
                    passage="Designing the steps of a saga",
                    hint="Write the orchestrator as a state machine whose state is the order's next step, with one "
                    "background task per order. Reserve, charge and ship in turn. If a service declines, compensate "
                    "for the earlier steps before you reply. Keep the result for a repeated request.",
                ),
                "Retries and the time limit": StagePlan(
                    "idea",
                    [
                        "every message is duplicated",
                        "the client repeats a request that is still waiting",
                        "a request is lost",
                        "a step succeeds, but its responses are lost for a long time",
                        "the order is shipped, but the responses are lost for a long time",
                        "a service is unreachable during compensation",
                        "random orders while one service does not respond",
                    ],
                    requirements=[8],
                    question="`SubmitOrder` for o1 arrives twice: how many sagas do you start? Its `ChargeAccount` "
                    "stays unanswered despite your retries: is Ann's balance 100 or 70, and which request is right in "
                    "both cases? Is there such a request for an unanswered `ShipOrder`?",
                    passage="Designing the steps of a saga",
                    hint="Start one saga per order, and resend each request until it is answered. Give up only on a "
                    "reservation or a charge, and then compensate for that step too.",
                ),
                "Crash recovery": StagePlan(
                    "idea",
                    [
                        "the orchestrator crashes",
                        "the orchestrator crashes during an outage",
                        "the orchestrator crashes directly after it has given up on a step",
                    ],
                    requirements=[9],
                    question="The orchestrator restarts just after sending `ReserveStock` for o1, and the client never "
                    "retries. Which of your methods still runs? What must it find on disk to build the order's "
                    "remaining requests? If it restarts while it is canceling o1, does its saved state tell it to "
                    "cancel or to carry on?",
                    passage="Designing the steps of a saga",
                    hint="Save each order's fields and its next step before you send that step's request. In "
                    "`on_start`, load the orders, and resume each unfinished one with `ctx.spawn`. Save the "
                    "decision to cancel before you act on it, also after a timeout.",
                ),
                "Long outages and random faults": StagePlan(
                    "hardening",
                    [
                        "a service is unreachable for minutes after the payment",
                        "random crashes, partitions and message faults",
                        "random faults, after which all nodes restart and the orders are repeated",
                    ],
                    question="The payment service is down for minutes while o1 needs its refund. Does the refund still "
                    "reach it once it is back?",
                    passage="Designing the steps of a saga",
                    hint="Never give up on shipping or on a compensation.",
                ),
            },
        ),
    ),
)
