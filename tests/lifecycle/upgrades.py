# SPDX-License-Identifier: BSD-3-Clause
"""The steps of a rolling upgrade, and the upgrades of features that the main cluster cannot have."""
import contextlib
import threading
import time
from collections.abc import Callable
from pathlib import Path
from types import ModuleType

from bank_client import GROUP_0, REMINDED, Bank, Group, Worker
from cluster import BUILD, Cluster, Node, wait_until
from deployment import ACTOR_NODE, Deployment, Origin, level_of, set_level
from etcd_mode import EtcdCluster
from pools_rig import PoolCluster
from released_client import TASK_EVENTS_RELEASE, TASK_QUEUES_LEVEL, released_client
from split_workload import KEYSPACES, PRICE, SplitWorkload
from workload import Client

COUNTED_KEYS = 5_000  # A store keeps a count index from 4,096 keys on.
VIRTUAL_ACTORS_LEVEL = 9


def rollout_builds(earlier: Origin) -> list[Path]:
    """Returns the builds that all nodes get in turn: an upgrade, a rollback, and the upgrade again."""
    return [BUILD, earlier.build, BUILD]


def rollout(nodes: list[Node], earlier: Origin) -> list[tuple[Node, Path]]:
    """Returns each restart of a rollout, as the node and the build that it gets."""
    return [(node, build) for build in rollout_builds(earlier) for node in nodes]


def raise_level(cluster: Cluster, earlier: Origin) -> None:
    """Checks that the upgrade has kept the feature level, and raises it if it can."""
    level = cluster.nodes[0].ok("GET", "/cluster").json()["level"]
    assert level == earlier.level, level
    set_level(cluster, level_of(BUILD))


def count_and_backup_checks(cluster: Deployment) -> list[Callable[[], None]]:
    """Prepares the count index and encrypted backups. Returns checks that hold at each step of an upgrade."""
    def check_count() -> None:
        request = {"key": b"counted/", "range_end": b"counted0", "count_only": True}
        for node in cluster.nodes:
            with Client(cluster, node) as reader:
                count = int(reader.send("POST", "/v3/kv/range", request, etcd=True).json()["count"])
            assert count == COUNTED_KEYS, f"{node.name} counts {count} keys"

    def check_backup() -> None:
        cluster.admin("backup", "create", "upgrade", "--key-file=backup.key", "--keep=1",
                      build=cluster.origin.build)
        cluster.admin("backup", "verify", "upgrade", "--key-file=backup.key")

    with Client(cluster) as client:
        for first in range(0, COUNTED_KEYS, 100):
            puts = [{"request_put": {"key": b"counted/%d" % number}} for number in range(first, first + 100)]
            client.send("POST", "/v3/kv/txn", {"success": puts}, etcd=True)
    cluster.admin("backup", "key", "backup.key", build=cluster.origin.build)
    return [check_count, check_backup]


def check_no_divergence(cluster: Cluster) -> None:
    def states() -> set[tuple[int, str, int]]:
        logs = [node.ok("GET", "/cluster").json()["log"] for node in cluster.nodes]
        return {(log["applied"], log["state_hash"], log["divergences"]) for log in logs}

    wait_until("equal states", lambda: [divergences for _, _, divergences in states()] == [0])


def upgrade_actor_effects(earlier: Origin) -> None:
    """Timers and messages run during each restart. Consumers and a dead letter last through all of them."""
    places = {GROUP_0: ("", "local_orders"), Group("orders", 0): ("/keyspaces/orders", "orders")}
    with Cluster(tls=False) as cluster:
        first = earlier.start(cluster, program=earlier.build / ACTOR_NODE, BANK_TIMERS="1")[0]
        first.ok("PUT", "/keyspaces/orders", {"shards": 1, "machine": "services"})
        first.wait_until_stable("orders")
        bank = Bank(first.address)
        bank.remind("", "overdrawn", -5)
        assert bank.consume(GROUP_0) == ["overdrawn"] * 2
        balances = {"overdrawn": 2}
        for step, (node, build) in enumerate(rollout(cluster.nodes, earlier)):
            for base, actor in places.values():
                bank.call("POST", f"{base}/actors/{actor}/Drip", account=f"{actor}-{step}", left=100)
                balances[f"{actor}-{step}"] = 100
                bank.remind(base, f"step-{step}", 0)
            node.stop().start(program=build / ACTOR_NODE, BANK_TIMERS="1")
            wait_until("the node's shards", lambda: node.request("GET", "/readyz?shards").status == 200)
            for group in places:
                assert Bank(node.address).consume(group) == [f"step-{step}"] * 2, group
        raise_level(cluster, earlier)
        bank.deposit("overdrawn", 7)
        assert bank.repair(GROUP_0, "retry", all="true") == 1
        wait_until("an empty backlog", lambda: bank.is_idle(places))
        for node in cluster.nodes:
            found = Bank(node.address).balances(balances)
            assert found == balances, f"{node.name}: {found}"
        check_no_divergence(cluster)


def upgrade_actor_events(earlier: Origin) -> None:
    """A wait, a worker's lease and the retention limit last through each restart."""
    places = {GROUP_0: "", Group("orders", 0): "/keyspaces/orders"}
    worker = Worker("mailer", (REMINDED,), "only")
    with Cluster(tls=False) as cluster:
        first = earlier.start(cluster, program=earlier.build / ACTOR_NODE, BANK_TIMERS="1")[0]
        first.ok("PUT", "/keyspaces/orders", {"shards": 1, "machine": "services"})
        first.wait_until_stable("orders")
        for group in places:
            assert Bank(first.address).set_retention(group, max_events=1) == 1
        balances = {}
        for step, (node, build) in enumerate(rollout(cluster.nodes, earlier)):
            bank = Bank(node.address)
            account = f"step-{step}"
            balances[account] = len(places)
            epochs = {group: bank.lease(group, worker)["epoch"] for group in places}
            events = {group: bank.remind_and_wait(base, account, 1) for group, base in places.items()}
            node.stop().start(program=build / ACTOR_NODE, BANK_TIMERS="1")
            wait_until("the node's shards", lambda: node.request("GET", "/readyz?shards").status == 200)
            for group, base in places.items():
                assert bank.remind_and_wait(base, account, 1) == events[group], group
                assert bank.lease(group, worker, epoch=epochs[group])["epoch"] == epochs[group], group
                assert bank.work(group, worker) == [account], group
                wait_until("the handled events to go", lambda: bank.page(group, "retention")["events"] == 1)
        raise_level(cluster, earlier)
        wait_until("an empty backlog", lambda: Bank(first.address).is_idle(places))
        for node in cluster.nodes:
            found = Bank(node.address).balances(balances)
            assert found == balances, f"{node.name}: {found}"
        check_no_divergence(cluster)


def upgrade_pools(earlier: Origin) -> None:
    """The earlier release's client calls a pool and a singleton throughout. No call runs twice.

    The new program also has virtual actors, which start only at their feature level.
    """
    calls = ("client-work", "client-again", "client-write")
    with PoolCluster(tls=False) as cluster:
        earlier.start(cluster, program=earlier.build / ACTOR_NODE, POOLS="process")
        client = cluster.spawn("client", earlier.build / ACTOR_NODE, POOLS="client",
                               **cluster.client_environment())
        cluster.wait_for_calls(*calls)
        for node, build in rollout(cluster.nodes, earlier):
            node.stop().start(program=build / ACTOR_NODE, POOLS="process", POOLS_KEYS="1").wait_until_ready()
            wait_until(f"a write through {node.name}", lambda: cluster.write(node) == "ok")
            cluster.wait_for_calls(*calls)
            if earlier.level < VIRTUAL_ACTORS_LEVEL:
                assert {cluster.call(one, "keyed/Work")[1] for one in cluster.nodes} == {"rejected"}
                assert not cluster.lines("validity")
        raise_level(cluster, earlier)
        for node in cluster.nodes:
            cluster.holder(node, "keyed", key=node.name)
        cluster.wait_for_calls(*calls)
        cluster.stop_callers(client)
        for node in cluster.nodes:
            violations = cluster.history(node).violations()
            assert not violations, violations
        check_no_divergence(cluster)


def refusal_of_worker(module: ModuleType, node: Node) -> str:
    """Starts a worker of this Python client and stops it at once. Returns its error, if it has one."""
    stop = threading.Event()
    stop.set()
    with module.Cluster(node.address, identity=None) as client:
        try:
            client.workflow("trip").serve("GetQuote", "quotes", print, stop=stop)
        except module.Refused as refused:
            return str(refused)
    return ""


def upgrade_workflows_and_splits(earlier: Origin) -> None:
    """Runs stay open under load, and keyspaces double before, during and after the mixed versions.

    A worker of 0.6.0 shares the tasks with a new one until the level rises, and is refused afterwards.
    """
    old_client = released_client(TASK_EVENTS_RELEASE) if earlier.level < TASK_QUEUES_LEVEL else None
    errands = "/workflows/errand"
    counts = dict.fromkeys(KEYSPACES, 1)

    def begin_split(*names: str) -> None:
        for name in names:
            counts[name] *= 2
            result = cluster.cli("--timeout=60s", "keyspace", "split", name, f"--shards={counts[name]}")
            assert result.returncode == 0, result.stderr

    def finish_splits() -> None:
        for name, count in counts.items():
            cluster.nodes[0].wait_until_stable(name, lambda shards: len(shards) == count)
        load.wait_for_progress()

    def restart(node: Node, build: Path) -> None:
        node.stop().start(program=build / ACTOR_NODE, WORKFLOWS="first")
        wait_until("the node's shards", lambda: node.request("GET", "/readyz?shards").status == 200)
        load.wait_for_progress()

    with Cluster(tls=False) as cluster:
        cluster.token = None
        first, second, third = earlier.start(cluster, program=earlier.build / ACTOR_NODE, WORKFLOWS="first")
        load = SplitWorkload(cluster)
        load.fill()
        # These wait for a signal and for a task through all steps.
        for key in "signal", "task":
            first.ok("POST", errands, {"trip": key, "quotes": 2})
        first.ok("POST", errands + "/signals/Confirm", {"trip": "task"})
        with load.serving("trip"), contextlib.ExitStack() as old_worker:
            if old_client:
                old_worker.enter_context(load.serving("trip", old_client))
            with load.running():
                begin_split(*KEYSPACES)
                finish_splits()
            for build, name in zip(rollout_builds(earlier), ("trips", "users", "users")):
                with load.running():
                    restart(first, build)
                    begin_split(name)
                    restart(second, build)
                    finish_splits()
                    restart(third, build)
                load.check()
            with load.running():
                old_worker.close()
                raise_level(cluster, earlier)
                begin_split("trips")
                finish_splits()
            load.check()
        if old_client:
            wait_until("the refusal", lambda: "task queues" in refusal_of_worker(old_client, first))
        first.ok("POST", errands + "/signals/Confirm", {"trip": "signal"})
        with load.serving("errand"):
            for key in "signal", "task":
                result = first.ok("GET", f"{errands}/result?key={key}&timeout_ms=60000").json()
                assert result == {"status": "completed", "result": 2 * PRICE}, result
        check_no_divergence(cluster)
        assert not [path for node in cluster.nodes for path in node.directory.rglob("*diverged-*")]


def upgrade_etcd_mode(earlier: Origin) -> None:
    """No request fails at a running member, and the members keep their IDs."""
    def install(build: Path) -> None:
        cluster.program.unlink()
        cluster.program.symlink_to(build / "runtime/node_runtime")

    with EtcdCluster(http=True) as cluster:
        install(earlier.build)
        first, second, _ = cluster.start()
        ids = [first.id_of(node) for node in cluster.nodes]
        for node, build in rollout(cluster.nodes, earlier):
            install(build)
            with (second if node is first else first).under_load() as written:
                node.stop().start().wait_until_ready()
                goal = len(written) + 20
                wait_until("more writes", lambda: len(written) >= goal)
            assert int(node("kv/deleterange", key=b"load/", range_end=b"load0")["deleted"]) == len(written)
        raise_level(cluster, earlier)
        assert [first.id_of(node) for node in cluster.nodes] == ids
        check_no_divergence(cluster)


def upgrade_other_clusters(earlier: Origin) -> None:
    """Runs the upgrades of those features that the feature level has."""
    # A cluster in etcd mode always begins at the highest level.
    for level, upgrade in ((6, upgrade_actor_effects), (7, upgrade_actor_events), (8, upgrade_pools),
                           (8, upgrade_workflows_and_splits), (level_of(earlier.build), upgrade_etcd_mode)):
        if earlier.level < level:
            continue
        start = time.monotonic()
        upgrade(earlier)
        print(f"{upgrade.__name__}: {time.monotonic() - start:.1f} s", flush=True)
