"""The exercises of lesson 20: a view service, a primary-backup store, chain replication, and a cache with leases."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Primary-backup, chain replication and caches",
    notebook="20_replication",
    exercises=(
        Exercise(
            id="20.1",
            title="A view service",
            points=4,
            takes=("ViewService",),
            checked_by="labsupport.lessons.l20_replication.checks.views:ViewCheck",
            requirements=(
                Requirement(
                    1,
                    "Answer every `ViewPing` and `GetView` immediately with `ctx.reply` and the current view. It is "
                    "`View(0, None, None, {})` at first. The first server that pings becomes the first primary.",
                ),
                Requirement(
                    2,
                    "Each changed view has a higher number. Its members are different servers, and are alive when you "
                    "create it.",
                ),
                Requirement(
                    3,
                    "The primary of each later view was the primary or the backup of the previous view, in the same "
                    "incarnation.",
                    ["promotes_uninitialized"],
                ),
                Requirement(
                    4,
                    "Promote the backup only if the view is acknowledged: at some time, its primary has sent a ping "
                    "with the incarnation that the view names and with `acked` equal to the view's number.",
                    ["promotes_before_acknowledgement"],
                ),
                Requirement(
                    5,
                    "Change the view only as the table of changes says. Never replace a member that is alive.",
                    ["replaces_live_server"],
                ),
                Requirement(
                    6,
                    "Make each change of the table within 0.5 seconds after it has become possible. This includes "
                    "replacing the backup of a view that is not acknowledged.",
                ),
                Requirement(
                    7,
                    "A member that restarts has failed, even if it misses no ping. Its new incarnation is a spare, "
                    "and can become the backup of a new view.",
                    ["misses_restart"],
                ),
            ),
            misconceptions={
                "promotes_before_acknowledgement": (
                    "Your service promoted the backup of a view that its primary had not acknowledged. That backup "
                    "may not have received the state yet. Promote only after a ping with the current view's number "
                    "from the primary, in the incarnation that the view names."
                ),
                "promotes_uninitialized": (
                    "Your service chose a primary that was a spare or had restarted. Such a server lacks the data, so "
                    "acknowledged writes would vanish. Only the previous view's primary or backup, in the same "
                    "incarnation, can be the primary. If neither is alive, keep the view."
                ),
                "replaces_live_server": (
                    "Your service took the role from a server whose current incarnation had pinged within the "
                    "timeout. Each needless change costs a state transfer, during which no failover is possible. "
                    "Replace a member only after 0.5 seconds of silence or a ping with a higher incarnation, and "
                    "ignore pings with a lower one."
                ),
                "misses_restart": (
                    "Your service kept a view whose backup had restarted between two pings. That server has lost its "
                    "data, although it never timed out. Treat a member as failed when it pings with a higher "
                    "incarnation than the view names, and start a new view even if the names stay the same."
                ),
            },
            passage="Views and the view service",
            hints=(
                (
                    "In the Example's last row, n1 pings on time, so `NaiveViewService` would keep it. What can you "
                    "compare with the view to see that n1 has lost its data? Which earlier ping makes it safe to "
                    "promote n2?"
                ),
                (
                    "A restarted server is alive, and yet it has failed in its role. Which two tests do you therefore "
                    "need? Which of the view changes depends on the backup having the state?"
                ),
                (
                    "On each ping that is not from an old incarnation, record it, and remember an acknowledgement "
                    "from the view's primary. If the primary still holds its role and the backup does not, choose "
                    "another backup or none. If only the backup holds its role and the view is acknowledged, promote "
                    "it. Take a new number only if something has changed."
                ),
            ),
        ),
        Exercise(
            id="20.2",
            title="A primary-backup store",
            points=6,
            takes=("StoreServer",),
            checked_by="labsupport.lessons.l20_replication.checks.primary_backup:PrimaryBackupCheck",
            stages={
                "A primary": StagePlan(
                    "basics",
                    [
                        "a primary serves alone, and then with a backup",
                        "a client retries, and old commands arrive again",
                    ],
                    requirements=[1, 2, 4, 8],
                    question="Compare your server with `NaiveServer`: which of its lines does a primary without a "
                    "backup need? After n1 has received view 1, what does the given `on_timer` send as `acked`, and "
                    "what is the view service waiting for?",
                    passage="Primary-backup replication",
                    hint="In `on_view`, adopt each new view, and set `self.acked` to its number. As the primary, send "
                    "the client the result of `apply_command`, without involving the backup yet. `reset` can be empty "
                    "for now.",
                ),
                "A backup": StagePlan(
                    "idea",
                    [
                        "the primary crashes, and a client retries at its successor",
                        "the primary cannot reach the backup, and then crashes",
                        "the state transfer to a new backup is lost",
                        "a client retries at a server that joined after its first attempt",
                        "messages between the primary and the backup are lost in one direction",
                        "a command arrives during a state transfer whose acknowledgement is delayed",
                        "concurrent commands are reordered, and then the primary fails",
                        "the backup changes while commands are in progress",
                        "a former backup with an outdated state becomes the backup again",
                        "the backup is unreachable for minutes, during a command or a state transfer",
                        "a client retries after many other clients and a long outage",
                        "only a part of a large state reaches a new backup",
                    ],
                    requirements=[2, 4, 5],
                    question="The Example's `Transfer` is lost: what does your n1 send on the next tick, and what is "
                    "`acked` in that ping? Later, a second append arrives while `Forward` 1 is unacknowledged. Where "
                    "can it wait, and which message allows n1 to move on?",
                    passage="Primary-backup replication",
                    hint="Treat a view as a series of steps: the transfer of the data and the sessions, and then one "
                    "queued command after another. Resend the current step on each tick, and let the backup "
                    "acknowledge duplicates again. Only when an acknowledgement matches the view and the step, "
                    "acknowledge the view, or apply the command and reply. A new view restarts the steps.",
                ),
                "Deposed primaries": StagePlan(
                    "idea",
                    [
                        "an isolated primary is deposed and receives a get",
                        "a deposed primary can still reach its former backup",
                        "a stalled primary is deposed, and receives a get before the backup's last acknowledgement",
                        "servers are deposed with commands in flight, return as the backup and are promoted",
                    ],
                    requirements=[3],
                    question="When the old primary returned the stale value, which nodes knew that it had been "
                    "replaced? What part did they play in that get?",
                    passage="Primary-backup replication",
                    hint="Forward gets too, and ignore the messages of other views.",
                ),
                "Restarts and late duplicates": StagePlan(
                    "hardening",
                    [
                        "the backup receives late duplicates, and is then promoted",
                        "the primary restarts before the view changes",
                        "servers receive old views, and commands that are not for them",
                        "the members of an earlier view receive all its messages again, also after a restart",
                        "a server is the backup twice, and the primary misses the view in between",
                        "a former backup returns, and first receives the messages of its earlier view",
                        "a command is in flight when its primary is deposed, and that server later returns",
                        "old acknowledgements arrive while the backup is unreachable",
                        "random requests and faults, and then progress",
                        "a primary learns that it is deposed, or has a new backup, while a command is unreplicated",
                    ],
                    requirements=[6, 7],
                    question="n1 restarts empty, and receives view 2, which names it as the primary: which field shows "
                    "that the role is not its own? The Example's empty `Transfer` reaches n2 again after the append: "
                    'what happens to `"a"`? What does your server do with a `View` or a `BackupAck` of view 2 once '
                    "it is in view 3?",
                    passage="Primary-backup replication",
                    hint="Ignore a view that is old, or that lists your name with another incarnation. Install only "
                    "one state transfer per view. An acknowledgement must match both the view and the step.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    'Every server pings `"views"` every 0.1 seconds, with the number of its starts as the '
                    "incarnation. The given code does this.",
                ),
                Requirement(2, "The results are linearizable.", ["replies_before_backup"]),
                Requirement(
                    2,
                    "A failover loses no append that a client has seen, and does not change the order of appends.",
                    ["replies_before_backup"],
                    stage=2,
                ),
                Requirement(
                    3,
                    "A deposed primary, a backup or a spare never returns a stale value.",
                    ["accepts_old_view", "reads_locally"],
                ),
                Requirement(
                    4,
                    "Each append takes effect once, even if it is retried.",
                    ["applies_twice"],
                    known_as=["exactly once"],
                ),
                Requirement(
                    4,
                    "A server that joined later also recognizes a retried append.",
                    ["transfers_without_sessions"],
                    stage=2,
                ),
                Requirement(
                    5,
                    "A primary acknowledges a view only when the view's backup, if there is one, has the whole state.",
                    ["acknowledges_before_transfer"],
                ),
                Requirement(
                    6,
                    "A restarted server does not act in a role that a view gave to its earlier incarnation.",
                    ["serves_after_restart"],
                ),
                Requirement(
                    7, "Late duplicates of views, commands and your own messages do no harm.", ["duplicate_rolls_back"]
                ),
                Requirement(
                    8,
                    "Once the view's members and the view service are running and connected, the primary acknowledges "
                    "the view within 3 seconds, and a retrying client has its result within 3 seconds.",
                    known_as=["progress"],
                ),
            ),
            misconceptions={
                "applies_twice": (
                    "Your store applied one append twice. A client that receives no result sends the same command "
                    "again, and the network can deliver an old one at any time. Pass every append through "
                    "apply_command with the same session table."
                ),
                "replies_before_backup": (
                    "Your primary answered an append that could not have reached the backup. The failover then lost "
                    "an acknowledged write. Keep resending until the backup acknowledges the command or the view "
                    "changes, and reply only after an acknowledgement."
                ),
                "reads_locally": (
                    "An isolated primary answered a get from its own state. It had been deposed without knowing it, "
                    "and its successor had a newer value. Answer a get only after the backup has confirmed that it is "
                    "still in your view."
                ),
                "accepts_old_view": (
                    "A deposed primary completed a command after contacting its former backup, which was already in a "
                    "later view. Two primaries were then serving at once. Put the view number in every message, let "
                    "the backup accept only its current view, and never count a refusal as an acknowledgement."
                ),
                "acknowledges_before_transfer": (
                    "Your primary acknowledged a view although none of its messages had reached the new backup. The "
                    "view service then promoted an empty server. Keep pinging with the earlier number until the "
                    "backup has confirmed the state transfer."
                ),
                "transfers_without_sessions": (
                    "A server that had joined by state transfer applied a retried append again. It had the append's "
                    "effect, but did not recognize the command. Transfer the session table together with the data."
                ),
                "duplicate_rolls_back": (
                    "Late duplicates of the primary's messages made your backup lose an append that it had already "
                    "acknowledged. Install a state transfer only once per view, and never replace a value with an "
                    "older one. Acknowledge a duplicate without applying it."
                ),
                "serves_after_restart": (
                    "A restarted server answered as the primary, although its data was gone. The view gave that role "
                    "to its earlier incarnation. Ignore a view that lists your name with another incarnation."
                ),
            },
        ),
        Exercise(
            id="20.3",
            title="Chain replication with repair",
            points=6,
            takes=("ChainServer",),
            checked_by="labsupport.lessons.l20_replication.checks.chain:ChainCheck",
            stages={
                "A fixed chain": StagePlan(
                    "basics",
                    [
                        "chains of one to four servers, without faults",
                        "the tail answers a get on its own",
                        "a client retries, and old commands arrive again",
                        "an update is delayed on its way to the tail",
                    ],
                    requirements=[1, 2, 3, 5, 8],
                    question="Start from `NaiveChainServer`, which treats a client's command and a forwarded one "
                    "alike. If a client sends an append straight to n2, which server never sees it? Which of the "
                    "suggested messages lets n2 tell the two apart, and which server should create it?",
                    passage="Chain replication",
                    hint="Let the head number every append, including a retry. Each server applies it with "
                    "`apply_command` and passes it to its successor. Only the tail responds, and it also answers gets.",
                ),
                "Repair": StagePlan(
                    "idea",
                    [
                        "the head or the tail crashes",
                        "updates overtake each other, and then the tail crashes",
                        "the middle server crashes with an update that it has not passed on",
                        "each server crashes at each of the first messages of two appends",
                        "many updates are lost on their way to the tail",
                        "an update is held up while a server crashes, or is lost for minutes",
                        "a client retries after many other clients and a long outage",
                    ],
                    requirements=[4, 8],
                    question="n3 has applied update 1, and update 3 arrives: how can it notice the gap? n2 has crashed "
                    "without passing on update 2. Where could your n1 still find that update, and when may it forget "
                    "it?",
                    passage="Chain replication",
                    hint="Apply only the update with the next number. Keep each update until the tail has "
                    "acknowledged it, and resend those updates to your current successor on a timer. Acknowledgements "
                    "travel backward, and are repeated for duplicates.",
                ),
                "A new tail": StagePlan(
                    "idea",
                    [
                        "a new tail receives a get before the state",
                        "a client retries at a server that joined after its first attempt",
                        "the former tail receives a get during a join",
                        "a new tail joins an empty store",
                        "a long history reaches a new tail one message at a time",
                        "a server crashes while a new tail waits for the state",
                        "a server misses configurations during a join",
                        "a server learns of a join late, and clients send only appends",
                        "one new tail after another joins, and the first of them crashes",
                        "the tail waits for minutes for an update or for the state",
                        "only a part of a large state reaches a new tail",
                    ],
                    requirements=[5, 6],
                    question='n4 joins a chain that holds `"ab"` after two updates. What does your n4 answer to a '
                    "get, and which field of `Chain` could warn it? Besides the data, what does it need to accept "
                    'update 3, and to recognize a retry of `"b"`? If n3 crashes before n4 has any state, which '
                    "server sends it?",
                    passage="Chain replication",
                    hint="Keep sending the data, the sessions and the last update's number while your successor is "
                    "joining. It does nothing until it has installed them from its predecessor, and the former tail "
                    "stops answering. A server may have missed any earlier configuration, including the first.",
                ),
                "Late duplicates and combined faults": StagePlan(
                    "hardening",
                    [
                        "old messages and configurations arrive after a join",
                        "the tail receives old messages at each stage of a join and a repair",
                        "the chain changes while the tail is waiting for an update or for the state",
                        "a server misses configurations, including the first",
                        "a server crashes while a new tail joins",
                        "a removed server's messages arrive before its replacement has caught up",
                        "random requests and faults, and then progress",
                        "a server that has joined receives the state again after the next tail has joined",
                    ],
                    requirements=[7],
                    question='The new tail n4 has reached `"abc"` when its `ChainState` with `"ab"` arrives again: '
                    "what does it hold afterward? What does your server do with `Chain` 1 after `Chain` 2?",
                    passage="Chain replication",
                    hint="Ignore old configurations, and install a state only once, even if a later one is newer.",
                ),
            },
            requirements=(
                Requirement(
                    1, "Updates travel along the chain: a server sends nothing to the servers beyond its successor."
                ),
                Requirement(2, "The tail answers gets from its own state, even while it cannot reach any other node."),
                Requirement(
                    3,
                    "The results are linearizable. In particular, no result contains an append that the tail has not "
                    "applied.",
                    ["replies_before_tail", "reads_before_tail"],
                ),
                Requirement(
                    4,
                    "All servers apply the appends in the same order, so that the results stay linearizable after any "
                    "server crashes.",
                    ["applies_out_of_order"],
                ),
                Requirement(
                    5,
                    "Each append takes effect once, even if it is retried.",
                    ["applies_twice"],
                    known_as=["exactly once"],
                ),
                Requirement(
                    5,
                    "A server that joined later also recognizes a retried append.",
                    ["transfers_without_sessions"],
                    stage=3,
                ),
                Requirement(
                    6, "A new tail answers only when it has every committed append.", ["new_tail_serves_early"]
                ),
                Requirement(7, "Late duplicates of configurations, commands and your own messages do no harm."),
                Requirement(
                    8,
                    "Once the crashed servers are removed and the network delivers all messages in order again, a "
                    "retrying client has its result within 3 seconds.",
                    ["no_resend"],
                    known_as=["progress"],
                    stage=2,
                ),
                Requirement(8, "Without faults, a client has its result within 3 seconds."),
            ),
            misconceptions={
                "applies_twice": (
                    "Your store applied one append twice. A client that receives no result sends the same command "
                    "again, and the network can deliver an old one at any time. Pass every append through "
                    "apply_command with the same session table, on every server."
                ),
                "replies_before_tail": (
                    "A server answered an append that had not reached the tail, so a later get missed it. This also "
                    "happens if the head answers a retry from its session table. Send a result only once the tail has "
                    "applied the update."
                ),
                "reads_before_tail": (
                    "A server other than the tail answered a get with an update that was not committed. A later get "
                    "at the tail returned an older value. Answer gets only at the tail."
                ),
                "applies_out_of_order": (
                    "Your tail applied two updates in the order of their arrival, which differed from the head's "
                    "order. The replicas then had different values. Number the updates at the head, and apply only "
                    "the next number."
                ),
                "no_resend": (
                    "After the middle server had crashed, its predecessor never sent the missing update to its new "
                    "successor, and the chain stalled. Keep each update until the tail, and not only your successor, "
                    "has acknowledged it. Resend those updates to the current successor."
                ),
                "new_tail_serves_early": (
                    "A new tail answered a get before it had received anything from the chain, so committed appends "
                    "were missing. While the configuration names you as joining, answer nothing until you have "
                    "installed your predecessor's state."
                ),
                "transfers_without_sessions": (
                    "A server that had joined by state transfer applied a retried append again. It had the append's "
                    "effect, but did not recognize the command. Transfer the session table together with the data."
                ),
            },
        ),
        Exercise(
            id="20.4",
            title="A cache with leases",
            points=6,
            takes=("Origin", "Cache"),
            checked_by="labsupport.lessons.l20_replication.checks.cache:CacheCheck",
            stages={
                "Invalidations": StagePlan(
                    "basics",
                    [
                        "an append to a key that no cache holds",
                        "gets and appends without faults",
                        "one key is read often while another is written",
                        "a cache holds leases on many keys",
                    ],
                    requirements=[1, 6, 7, 8],
                    question="`NaiveOrigin` makes an append wait for up to a second, but yours has 0.25 seconds. When "
                    'the Example\'s append arrives, how does your origin know which caches hold `"a"`? At which '
                    "moment can it be sure that none of them will serve it again?",
                    passage="Cache coherence with leases",
                    hint="After a miss, fetch the value with `ctx.rpc` and cache it. Let the origin remember which "
                    "caches hold a key. Before it applies an append, it invalidates their entries and waits for their "
                    "responses.",
                ),
                "Leases": StagePlan(
                    "idea",
                    [
                        "a cache stays partitioned for a long time",
                        "a partitioned cache is read directly after an append",
                        "the clocks show different times",
                        "a partitioned cache holds a renewed lease, or a lease on one of two keys",
                    ],
                    requirements=[3],
                    question='A cache holds `"a"` and is partitioned for a minute, so no `Invalidate` reaches it. '
                    'What stops it from serving `"a"`? How can the origin know that it has stopped, although their '
                    "clocks show different times?",
                    passage="Cache coherence with leases",
                    hint="Let each lease expire at both nodes, each by its own clock. The origin waits until a holder "
                    "has responded or its lease has expired.",
                ),
                "Races": StagePlan(
                    "idea",
                    [
                        "an invalidation overtakes a fill",
                        "a lease reaches its cache late",
                        "a cache that receives nothing keeps requesting a key",
                        "both caches are read while an append waits for one of them",
                        "old acknowledgements and fills arrive again, while the origin keeps running",
                        "a lease is renewed, or two caches hold leases of different ages",
                        "a cache gives up its lease on one key, and keeps its lease on another",
                        "a cache cannot reach the origin for minutes",
                        "a busy cache's next request, or the response to it, is delayed past an append",
                    ],
                    requirements=[2, 8],
                    question='`Invalidate("x")` arrives while your cache awaits the fill `"a"`: how could the '
                    "waiting handler notice that? Another fill takes 0.6 seconds to arrive: how much of its lease is "
                    "left at the origin? While an append waits, what does each new `Fetch` do to that wait?",
                    passage="Cache coherence with leases",
                    hint="Before a fetch, note the time and the key's count of invalidations. Count the lease from "
                    "that time, and store the fill only if the count is unchanged. Let the origin count the waiting "
                    "appends per key, and grant no lease while there are any. Invalidate with `ctx.rpc`, so that an "
                    "old acknowledgement cannot count.",
                ),
                "Drift and restarts": StagePlan(
                    "hardening",
                    [
                        "a client retries, also after the origin has restarted",
                        "the origin restarts while a cache holds a lease",
                        "the origin's clock is fast, and a cache's clock is slow",
                        "old acknowledgements reach the origin during a later append",
                        "old fills reach a cache, also after it has restarted",
                        "the origin or a cache crashes at each save of a get and an append",
                        "more commands and a restart occur while an append waits",
                        "a client retries after many other clients and a long outage",
                        "random requests and faults, and then progress",
                        "the caches are effective again after faults",
                        "the origin restarts after it has granted a cache a second lease",
                    ],
                    requirements=[3, 4, 5],
                    question="The cache's clock runs 5% slow and the origin's 5% fast: where does a one-second lease "
                    "end first? The origin grants a lease and restarts at once: when is the next append safe? What "
                    "does it need from its disk to answer a retry of an earlier append?",
                    passage="Cache coherence with leases",
                    hint="Let the origin honor each lease about 1.2 times as long as the cache uses it. Save the data "
                    "and the sessions before you reply, and delay appends for that longer term after every start.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "The results are linearizable. In particular, once an append has returned, no cache returns an "
                    "older value for a later get.",
                    ["never_expires", "writes_during_lease"],
                ),
                Requirement(
                    2,
                    "The results stay linearizable when fills, invalidations and acknowledgements are delayed, "
                    "reordered or duplicated, and when a cache pauses or restarts.",
                    ["stale_fill", "times_lease_from_receipt", "accepts_old_acknowledgement"],
                ),
                Requirement(
                    3, "The results stay linearizable when the clocks show different times.", ["compares_clocks"]
                ),
                Requirement(
                    3,
                    "The results stay linearizable for all clocks within the given bounds.",
                    ["ignores_drift"],
                    stage=4,
                ),
                Requirement(4, "A restarted origin keeps its data and honors its earlier leases.", ["forgets_leases"]),
                Requirement(
                    5,
                    "Each append takes effect once, even if it is retried after a restart.",
                    ["applies_twice"],
                    known_as=["exactly once"],
                ),
                Requirement(
                    6,
                    "In a calm system, one without recent faults, a cache that gets a request for an unchanged key "
                    "every 50 ms answers at least 80% of them immediately, even while other keys are written.",
                ),
                Requirement(
                    7,
                    "In a calm system, a command that runs alone has its result within 0.25 seconds. An append "
                    "therefore cannot wait for the lease of a reachable cache to expire.",
                ),
                Requirement(
                    8,
                    "While the origin is running, a retried append has its result within 3 seconds. The same limit "
                    "applies to a get at a cache that is connected to the origin.",
                    known_as=["progress"],
                ),
                Requirement(
                    8,
                    "An append meets its limit even if a cache keeps requesting the key.",
                    ["starves_writes"],
                    stage=3,
                ),
            ),
            misconceptions={
                "applies_twice": (
                    "Your store applied one append twice. A client that receives no result sends the same command "
                    "again, and the network can deliver an old one at any time. Pass every append through "
                    "apply_command with the same session table, and save that table together with the data."
                ),
                "never_expires": (
                    "Your cache served an old value after more than six seconds without contact with the origin. An "
                    "invalidation cannot reach a partitioned cache. Store an expiry time with each entry, and test it "
                    "on every get."
                ),
                "writes_during_lease": (
                    "Your origin completed an append while an unreachable cache was still serving the old value. "
                    "Sending an invalidation is not enough. Wait until each holder has acknowledged it or its lease "
                    "has expired, also when the append is a retry."
                ),
                "stale_fill": (
                    "Your cache stored a value that arrived after the invalidation that was meant to remove it. The "
                    "origin believes that this lease has ended. Record each invalidation even if the key is not "
                    "cached, and do not store a fill that was requested before it, even if another fetch has started "
                    "since."
                ),
                "times_lease_from_receipt": (
                    "A fill reached your cache late, and the cache still used it after the lease had ended at the "
                    "origin. A message or a process can be delayed for any length of time. Count the lease from the "
                    "moment when the cache sent the request."
                ),
                "forgets_leases": (
                    "Your restarted origin completed an append while a lease from before its crash was still valid. "
                    "Either save each lease before you grant it, or delay appends for a whole lease term after every "
                    "start."
                ),
                "compares_clocks": (
                    "Your cache outlived its lease when the nodes' clocks showed different times. A time on one clock "
                    "means nothing on another. Send the lease as a duration, and let each node measure it on its own "
                    "clock."
                ),
                "ignores_drift": (
                    "A lease ended on the origin's fast clock while it was still valid on the cache's slow one. Let "
                    "the origin wait longer than the cache, by a factor of at least 1.05 / 0.95. The wait after a "
                    "restart needs that margin too."
                ),
                "starves_writes": (
                    "An append did not finish while a cache that could not receive invalidations kept requesting the "
                    "key. If each request extends the lease, it never expires. Grant no lease on a key while an "
                    "append to it is waiting."
                ),
                "accepts_old_acknowledgement": (
                    "Your origin took a duplicate of an earlier acknowledgement as the end of a newer lease. The "
                    "cache was still serving the old value. Match each acknowledgement to its invalidation, with "
                    "ctx.rpc or with an ID that is not reused after a restart."
                ),
            },
        ),
    ),
)
