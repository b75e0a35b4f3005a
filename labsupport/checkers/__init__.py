"""Consistency checkers: pure functions that take a history and return a `finding.Finding` (pass, fail or unknown).

    linearizability  linearizable(history): registers with reads, writes and compare-and-set
    transactions     transactions(history, workload, model): isolation of list-append and rw-register transactions
    kafka            partitioned_log(history): inconsistent offsets, lost writes and skipped messages
    convergence      broadcast(history) and counter_total(history): eventual consistency of sets and counters
    ids              unique_ids(history): duplicate IDs

Most checkers require that each value is written only once. A read then identifies the write that it saw, so the checker
does not have to search for it.
"""
