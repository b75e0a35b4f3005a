"""List the names that make up the public API."""

from labsupport import authoring, services

# The names that `labsupport` exports, by topic.
TOPICS = {
    "Exercises and predictions": (
        "check check_file check_activity search_seeds course_file replay debug hint has_passed "
        "progress practice incident predict saw what_you_saw doctor Verdict Outcome"
    ),
    "Nodes and messages": "Node Context message Error RequestFailed",
    "Faults": "Faults Link Crash Pause Partition Skew",
    "Simulation": "World Property explore ByHand Demo",
    "Real processes": "Cluster private_directory",
    "Histories and consistency": "History Operation Ending linearizable Linearizable transactions",
    "Services": (
        f"{' '.join(services.SYSTEMS)} RedisCluster open_session start_all running_services server_url Proxy "
        "load_thrift find_thrift_compiler serve_in_background"
    ),
    "Workbench": "spawn free_port watch_messages crash_at_every_message clean_up",
    "Views": "SpaceTime drawn Logs Sliders Panel HistoryPicture HashRing Latencies LiveChart Assignment Table",
    "Errors": "LabError LearnerError SetupError ServiceError LabBug",
}

# The API reference includes these classes although users never import them, because users receive instances of them or
# inherit their methods.
SUPPORTING_TYPES = {
    "labsupport.services.lifecycle.base": "Service",
    "labsupport.services.lifecycle.partitions": "PartedService",
    "labsupport.services.lifecycle.node": "ServiceNode",
    "labsupport.cluster.client": "ClusterClient",
    "labsupport.sim.core": "ClientContext Violated",
    "labsupport.sim.explore": "Exploration Counterexample",
    "labsupport.sim.exhaustive": "SearchStage SearchLimits",
    "labsupport.node.trace": "Trace Event",
    "labsupport.view.cards": "Card",
    "labsupport.problems.problem": "Problem MarkedProblem Mark",
    "labsupport.incidents.outage": "Incident",
    "labsupport.workbench.process": "Process",
    "labsupport.workbench.watch": "Watch",
    "labsupport.observe.crash_points": "Crashes CrashRun",
}

# Tests receive instances of these classes from the pytest plugin.
PYTEST_PLUGIN = {"labsupport.testing.fault_lab": "FaultLab", "labsupport.testing.program": "Program"}

# These are the modules that notebooks import from, each with the names that a notebook may import.
LESSON_LIBRARIES = {
    "labsupport.lessons.tour.cards": "cards_per_customer count_duplicates",
    "labsupport.lessons.l01_why_distributed.suspicions": "suspicions",
    "labsupport.lessons.l06_rabbitmq.comparison": "compare_brokers",
    "labsupport.lessons.l07_key_value.quorums": "write_then_read",
    "labsupport.services.etcd_client": (
        "put get delete read changes compact Compacted write_new grant keep_alive revoke create put_if_leader"
    ),
    "labsupport.lessons.l09_leader_election.frozen": "Leaders",
    "labsupport.lessons.l10_raft.raft": (
        "Raft WithoutElections WithoutReplication WithoutPersistence WithoutSnapshots WithoutClients Log "
        "Entry RequestVoteResponse ReadKey WriteKey KeyWritten CompareAndSet Peek"
    ),
    "labsupport.lessons.l10_raft.yours": "your_raft",
    "labsupport.lessons.l10_raft.playground": "Playground",
    "labsupport.lessons.l10_raft.figure_8": "Hasty Scribe SameEntries STAGES",
    "labsupport.lessons.l11_paxos_zab.two_phase_commit": "Prepare Prepared Aborted Commit Abort",
    "labsupport.lessons.l11_paxos_zab.nodes": "Propose Chosen Member QuorumNode",
    "labsupport.lessons.l13_task_frameworks.map_reduce": "Count Counted Free Task Done Leave Worker",
    "labsupport.lessons.l14_order_system.fault_injection": "run_with_faults",
    "labsupport.lessons.l14_order_system.live_shop": "LiveShop",
    "labsupport.lessons.l14_order_system.pieces": "lead pack",
    "labsupport.lessons.l14_order_system.shop": "API_CRASHES",
    "labsupport.lessons.l15_transactions.process": "run_in_process",
    "labsupport.lessons.l16_overload.prices": "GetPrice PriceQuery Price UNAVAILABLE NOT_FOUND",
    "labsupport.lessons.l16_overload.simulation": "simulate Phase",
    "labsupport.lessons.l16_overload.report": "LoadReport",
    "labsupport.lessons.l16_overload.telemetry": "install_opentelemetry waterfall",
    "labsupport.lessons.l15_transactions.shop": (
        "SubmitOrder OrderResult ReserveStock ReleaseStock ChargeAccount RefundAccount ShipOrder StepResult GetFunds "
        "Funds"
    ),
    "labsupport.lessons.l17_raft_project.contract": (
        "StateMachine KeyValueStore ClientRequest ClientResponse NotLeader AddServer RemoveServer MembershipChanged "
        "RequestVote RequestVoteResponse AppendEntries AppendEntriesResponse InstallSnapshot as_client_request "
        "result_response not_leader_response"
    ),
    "labsupport.lessons.l17_raft_project.scores": "score_card",
    "labsupport.lessons.l18_sharded_store.contract": (
        "NUM_SHARDS CONTROLLER shard_of group_of replicas_of StoreRequest StoreResponse"
    ),
    "labsupport.lessons.l18_sharded_store.groups": "GroupMember GroupClient",
    "labsupport.lessons.l18_sharded_store.supplied_raft": "SuppliedRaft",
    "labsupport.lessons.l18_sharded_store.deployment": "Deployment",
    "labsupport.lessons.l18_sharded_store.failures": "StoreFailed",
    "labsupport.lessons.l19_time.comments": "Fetch Fetched Insert Inserted",
    "labsupport.lessons.l20_replication.contract": "ViewPing GetView View Chain Command CommandResult apply_command",
    "labsupport.lessons.l21_telethon.live_telethon": "LiveTelethon",
}

# The libraries that are not in a lesson's folder are documented with the lesson that introduces them.
INTRODUCED_IN = {"labsupport.services.etcd_client": "08", "labsupport.lessons.tour.cards": "tour"}

# The interface for authors of checks, by module. The members of a class are read from its source.
FOR_AUTHORS = authoring.NAMES_BY_MODULE
# An author calls these classes. The course creates the instances of the others.
CREATED_BY_AUTHORS = {"Exercise", "Requirement", "StagePlan", "Lesson", "Action", "FaultInjector", "BrokenInvariant"}

# These members are left out of the reference. Their names are public only because other modules of the package call
# them.
INTERNAL_MEMBERS = {
    "Proxy": "start stall listen call poke announce change until post let_go",
    "ClusterClient": "receive lose",
    "Exploration": "add",
    "Exercise": "requirement_broken_by cite call replay_call module needs_servers lists_processes",
    "Run": "record_goals results cases each wait_until polls",
    "Trial": (
        "check sample sample_rank play_case is_directed has_reached_goals is_reproduced_by replay require_no_violation "
        "complete_failure explain_exception proved_before"
    ),
    "ScriptedWorld": "poll stop",
    "FaultInjector": (
        "later sent isolate absence split one_way partial replay delay duplicate lose pause crash crash_at_save "
        "crash_all"
    ),
    "Stage": "check launch_peer steps must_return went_well each_held is_held",
    "Child": "until returned has_ended is_stopped where broke_down start_failure close worked_s is_asleep excerpt",
    "Wiretap": "is_full dropped refusing admit note_progress show_message show_about have_servers_closed is_over close",
    "Stop": "behind",
    "WireEvent": "text label is_routine",
}
