#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Prints the dashboard for Grafana: ./dashboard.py > grafana.json"""
import json

NODES = 'job="quorate",cluster="$cluster",instance=~"$instance"'
WRITES = 'page=~"(POST|PUT|DELETE) (/keyspaces/[^/]+)?/(append_log|log|command|txn|kv|leases).*"'
FAILED = 'code=~"5..|429"'
QUEUE = "{{workflow}} {{queue}} {{keyspace}}"


def now(name):
    return f"{name}{{{NODES}}}"


def rate(name, by="instance", only=""):
    """Per second."""
    return f"sum by ({by}) (rate({name}{{{NODES}{only and ',' + only}}}[$__rate_interval]))"


def quantile(q, name, by="instance", only=""):
    """Of a histogram. Its buckets double, so 1 (the longest) is at most twice too long."""
    return f"histogram_quantile({q}, {rate(name + '_bucket', by + ', le', only)})"


def of_queues(name, only=""):
    """Each replica of a queue's shard reports it."""
    return f"max by (keyspace, workflow, queue) ({name}{{{NODES}{only and ',' + only}}})"


def taken_over():
    """Each protocol has another word for it."""
    words = ["quorate_mencius_revocations_total", "quorate_paxos_takeovers_total", "quorate_raft_elections_total"]
    return "sum by (instance) (" + " or ".join(f"increase({now(word)}[1d])" for word in words) + ")"


# Title, unit, and queries with their legends. Four make a row.
PANELS = [
    ("Nodes that reach a majority", "none", {
        f"sum({now('quorate_has_majority')})": "with majority",
        f"max({now('quorate_members')})": "members"}),
    ("Write gap", "s", {
        now("quorate_write_gap_recent_seconds"): "1 min max {{instance}}",
        now("quorate_write_gap_open_seconds"): "current {{instance}}"}),
    ("Write latency", "s", {
        quantile(0.5, "quorate_http_request_seconds", only=WRITES): "p50 {{instance}}",
        quantile(0.99, "quorate_http_request_seconds", only=WRITES): "p99 {{instance}}"}),
    ("Commands by outcome", "ops", {
        rate("quorate_commands_total", "instance, outcome"): "{{outcome}} {{instance}}"}),

    ("Requests", "reqps", {
        rate("quorate_http_requests_total"): "{{instance}}",
        f"{rate('quorate_http_requests_total', '', FAILED)} or vector(0)": "failed"}),
    ("Commands waiting", "none", {now("quorate_commands_waiting"): "{{instance}}"}),
    ("Streams and connections", "none", {
        now("quorate_watch_streams"): "streams {{instance}}",
        now("quorate_http_connections"): "connections {{instance}}"}),
    ("Time blocked by slot owner", "percentunit", {
        rate("quorate_mencius_held_up_seconds_sum", "instance, owner"): "{{owner}} blocked {{instance}}"}),

    ("Lag and execution queue", "s", {
        now("quorate_lag_seconds"): "{{instance}} lag",
        now("quorate_execution_queue_seconds"): "{{instance}} queue"}),
    ("Revocations, takeovers or elections per day", "none", {taken_over(): "{{instance}}"}),
    ("Balancer: commands routed", "ops", {
        rate("quorate_balancer_commands_total", "instance, to"): "{{instance}} → {{to}}"}),
    ("Round trip between members, p99", "s", {
        quantile(0.99, "quorate_peer_rtt_seconds", "instance, peer"): "{{instance}} → {{peer}}"}),

    ("Disk sync, p99", "s", {
        quantile(0.99, "quorate_journal_sync_seconds"): "journal {{instance}}",
        quantile(0.99, "quorate_state_flush_seconds"): "state {{instance}}"}),
    ("Disk usage", "bytes", {
        now("quorate_state_disk_bytes"): "state {{instance}}",
        now("quorate_journal_disk_bytes"): "journal {{instance}}"}),
    ("Free disk above the reserve", "bytes", {
        f"{now('quorate_disk_free_bytes')} - {now('quorate_disk_reserve_bytes')}": "{{instance}}"}),
    ("History of the key-value store", "bytes", {now("quorate_kv_history_bytes"): "{{instance}}"}),

    ("Client traffic", "Bps", {
        rate("quorate_http_received_bytes_total"): "in {{instance}}",
        rate("quorate_http_sent_bytes_total"): "out {{instance}}"}),
    ("Traffic between members", "Bps", {
        rate("quorate_peer_received_bytes_total"): "in {{instance}}",
        rate("quorate_peer_sent_bytes_total"): "out {{instance}}"}),
    ("Messages dropped", "ops", {
        rate("quorate_peer_dropped_messages_total", "instance, peer"): "{{instance}} → {{peer}}"}),
    ("Certificates expire in", "d", {
        f"({now('quorate_tls_certificate_expiry_timestamp_seconds')} - time()) / 86400": "{{certificate}} {{instance}}"}),

    ("Memory", "bytes", {now("process_resident_memory_bytes"): "{{instance}}"}),
    ("CPU cores used", "none", {rate("process_cpu_seconds_total"): "{{instance}}"}),
    ("Event loop lag, p99", "s", {quantile(0.99, "quorate_http_loop_lag_seconds"): "{{instance}}"}),
    ("Log lines", "ops", {rate("quorate_log_lines_total", "instance, level"): "{{level}} {{instance}}"}),

    ("Shard replicas", "none", {
        f"sum by (instance) ({now('quorate_shard_replicas')})": "{{instance}}",
        f"sum by (instance) ({now('quorate_shard_awake')})": "awake {{instance}}"}),
    ("Shards moving or unavailable", "none", {
        f"max by (keyspace) ({now('quorate_shard_moving')})": "moving {{keyspace}}",
        f"max by (keyspace) ({now('quorate_shard_degraded')})": "degraded {{keyspace}}",
        f"max by (keyspace) ({now('quorate_shard_unavailable')})": "unavailable {{keyspace}}"}),
    ("Keyspace writes", "ops", {
        rate("quorate_shard_commands_total", "keyspace"): "{{keyspace}}",
        rate("quorate_shard_forwarded_total", "keyspace"): "forwarded {{keyspace}}"}),
    ("Keyspace writes per batch", "none", {
        f"{rate('quorate_shard_commands_total', 'keyspace')} / ({rate('quorate_shard_batches_total', 'keyspace')} > 0)":
            "{{keyspace}}"}),

    ("Waiting tasks", "none", {of_queues("quorate_queue_waiting_tasks"): QUEUE}),
    ("Running tasks", "none", {
        of_queues("quorate_queue_running_tasks"): QUEUE,
        of_queues("quorate_queue_limit", 'limit="concurrency"'): "limit " + QUEUE}),
    ("Oldest waiting task", "s", {of_queues("quorate_queue_oldest_task_seconds"): QUEUE}),
    ("Task workers", "none", {of_queues("quorate_queue_workers"): QUEUE}),
]
# Shown as numbers; the others as curves.
NUMBERS = ["Nodes that reach a majority", "Certificates expire in"]

SOURCE = {"type": "prometheus", "uid": "${datasource}"}


def panel(number, title, unit, queries):
    out = {
        "id": number + 1,
        "title": title,
        "datasource": SOURCE,
        "gridPos": {"x": number % 4 * 6, "y": number // 4 * 7, "w": 6, "h": 7},
        "targets": [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": query, "legendFormat": legend}
                    for i, (query, legend) in enumerate(queries.items())],
    }
    if title in NUMBERS:
        return out | {
            "type": "stat",
            "fieldConfig": {"defaults": {"unit": unit, "decimals": 0}, "overrides": []},
            "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "none", "graphMode": "none"},
        }
    return out | {
        "type": "timeseries",
        "fieldConfig": {"defaults": {"unit": unit, "custom": {"axisSoftMin": 0, "showPoints": "never"}}, "overrides": []},
        "options": {"tooltip": {"mode": "multi", "sort": "desc"}},
    }


def choice(name, query, **more):
    return {"name": name, "type": "query", "datasource": SOURCE, "query": query, "refresh": 2, "sort": 1} | more


print(json.dumps({
    "title": "Quorate",
    "uid": "quorate",
    "tags": ["quorate"],
    "schemaVersion": 39,
    "refresh": "10s",
    "time": {"from": "now-15m", "to": "now"},
    "templating": {"list": [
        {"name": "datasource", "type": "datasource", "query": "prometheus"},
        choice("cluster", "label_values(quorate_node_info, cluster)"),
        choice("instance", 'label_values(quorate_node_info{cluster="$cluster"}, instance)',
               multi=True, includeAll=True, allValue=".*"),
    ]},
    "panels": [panel(number, *one) for number, one in enumerate(PANELS)],
}, indent=1, ensure_ascii=False))
