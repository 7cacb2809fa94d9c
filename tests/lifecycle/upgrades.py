# SPDX-License-Identifier: BSD-3-Clause
"""The steps of a rolling upgrade, and the upgrades of features that the main cluster cannot have."""
import time
from collections.abc import Callable
from pathlib import Path

from bank_client import GROUP_0, REMINDED, Bank, Group, Worker
from cluster import BUILD, Cluster, Node, wait_until
from deployment import ACTOR_NODE, Deployment, level_of
from etcd_mode import EtcdCluster
from pools_rig import PoolCluster
from split_workload import KEYSPACES, PRICE, SplitWorkload
from workload import Client

COUNTED_KEYS = 5_000  # A store keeps a count index from 4,096 keys on.


def rollout_builds(earlier: Path) -> list[Path]:
    """Returns the builds that all nodes get in turn: an upgrade, a rollback, and the upgrade again."""
    return [BUILD, earlier, BUILD]


def rollout(nodes: list[Node], earlier: Path) -> list[tuple[Node, Path]]:
    """Returns each restart of a rollout, as the node and the build that it gets."""
    return [(node, build) for build in rollout_builds(earlier) for node in nodes]


def raise_level(cluster: Cluster, earlier: Path) -> None:
    """Checks that the upgrade has kept the earlier build's feature level, and raises it if it can."""
    def level() -> int:
        return cluster.nodes[0].ok("GET", "/cluster").json()["level"]

    def is_accepted() -> bool:
        result = cluster.cli("--timeout=60s", "level", str(level_of(BUILD)))
        # As the manual says, a member may not have reported its new version yet.
        assert result.returncode == 0 or b"upgrade it first" in result.stderr, result.stderr
        return result.returncode == 0

    assert level() == level_of(earlier), level()
    wait_until("all nodes to report their version", is_accepted)
    wait_until("the newest level", lambda: level() == level_of(BUILD))


def level_6_features(cluster: Deployment, earlier: Path) -> list[Callable[[], None]]:
    """Prepares the count index and encrypted backups. Returns checks that hold at each step of an upgrade."""
    def check_count() -> None:
        request = {"key": b"counted/", "range_end": b"counted0", "count_only": True}
        for node in cluster.nodes:
            with Client(cluster, node) as reader:
                count = int(reader.send("POST", "/v3/kv/range", request, etcd=True).json()["count"])
            assert count == COUNTED_KEYS, f"{node.name} counts {count} keys"

    def check_backup() -> None:
        cluster.admin("backup", "create", "upgrade", "--key-file=backup.key", "--keep=1", build=earlier)
        cluster.admin("backup", "verify", "upgrade", "--key-file=backup.key")

    with Client(cluster) as client:
        for first in range(0, COUNTED_KEYS, 100):
            puts = [{"request_put": {"key": b"counted/%d" % number}} for number in range(first, first + 100)]
            client.send("POST", "/v3/kv/txn", {"success": puts}, etcd=True)
    cluster.admin("backup", "key", "backup.key", build=earlier)
    return [check_count, check_backup]


def check_no_divergence(cluster: Cluster) -> None:
    def states() -> set[tuple[int, str, int]]:
        logs = [node.ok("GET", "/cluster").json()["log"] for node in cluster.nodes]
        return {(log["applied"], log["state_hash"], log["divergences"]) for log in logs}

    wait_until("equal states", lambda: [divergences for _, _, divergences in states()] == [0])


def upgrade_actor_effects(earlier: Path) -> None:
    """Timers and messages run during each restart. Consumers and a dead letter last through all of them."""
    places = {GROUP_0: ("", "local_orders"), Group("orders", 0): ("/keyspaces/orders", "orders")}
    with Cluster(tls=False) as cluster:
        first = cluster.start(program=earlier / ACTOR_NODE, BANK_TIMERS="1")[0]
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


def upgrade_actor_events(earlier: Path) -> None:
    """A wait, a worker's lease and the retention limit last through each restart."""
    places = {GROUP_0: "", Group("orders", 0): "/keyspaces/orders"}
    worker = Worker("mailer", (REMINDED,), "only")
    with Cluster(tls=False) as cluster:
        first = cluster.start(program=earlier / ACTOR_NODE, BANK_TIMERS="1")[0]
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


def upgrade_pools(earlier: Path) -> None:
    """The earlier release's client calls a pool and a singleton throughout. No call runs twice.

    The new program also has virtual actors, which start only with the new level.
    """
    calls = ("client-work", "client-again", "client-write")
    with PoolCluster(tls=False) as cluster:
        cluster.start(program=earlier / ACTOR_NODE, POOLS="process")
        client = cluster.spawn("client", earlier / ACTOR_NODE, POOLS="client", **cluster.client_environment())
        cluster.wait_for_calls(*calls)
        for node, build in rollout(cluster.nodes, earlier):
            node.stop().start(program=build / ACTOR_NODE, POOLS="process", POOLS_KEYS="1").wait_until_ready()
            wait_until(f"a write through {node.name}", lambda: cluster.write(node) == "ok")
            cluster.wait_for_calls(*calls)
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


def upgrade_workflows_and_splits(earlier: Path) -> None:
    """Runs stay open under load, and keyspaces double before, during and after the mixed versions."""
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
        first, second, third = cluster.start(program=earlier / ACTOR_NODE, WORKFLOWS="first")
        load = SplitWorkload(cluster)
        load.fill()
        # These wait for a signal and for a task through all steps.
        for key in "signal", "task":
            first.ok("POST", errands, {"trip": key, "quotes": 2})
        first.ok("POST", errands + "/signals/Confirm", {"trip": "task"})
        with load.serving("trip"):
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
                raise_level(cluster, earlier)
                begin_split("trips")
                finish_splits()
            load.check()
        first.ok("POST", errands + "/signals/Confirm", {"trip": "signal"})
        with load.serving("errand"):
            for key in "signal", "task":
                result = first.ok("GET", f"{errands}/result?key={key}&timeout_ms=60000").json()
                assert result == {"status": "completed", "result": 2 * PRICE}, result
        check_no_divergence(cluster)
        assert not [path for node in cluster.nodes for path in node.directory.rglob("*diverged-*")]


def upgrade_etcd_mode(earlier: Path) -> None:
    """No request fails at a running member, and the members keep their IDs."""
    def install(build: Path) -> None:
        cluster.program.unlink()
        cluster.program.symlink_to(build / "runtime/node_runtime")

    with EtcdCluster(http=True) as cluster:
        install(earlier)
        first, second, _ = cluster.start()
        ids = [first.id_of(node) for node in cluster.nodes]
        for node, build in rollout(cluster.nodes, earlier):
            install(build)
            with (second if node is first else first).under_load() as written:
                node.stop()
                if build == earlier and level_of(earlier) == 6:
                    # The rollback of docs/operations/upgrading.md.
                    assert "not an etcd database" in node.refusal()
                    for path in list(node.directory.glob("member/quorate/*")):
                        path.rename(node.directory / path.name)
                    (node.directory / "member/snap/db").unlink()
                    (node.directory / "member/snap/db").symlink_to("missing/db")
                node.start().wait_until_ready()
                goal = len(written) + 20
                wait_until("more writes", lambda: len(written) >= goal)
            assert int(node("kv/deleterange", key=b"load/", range_end=b"load0")["deleted"]) == len(written)
        raise_level(cluster, earlier)
        assert [first.id_of(node) for node in cluster.nodes] == ids
        check_no_divergence(cluster)


def upgrade_other_clusters(earlier: Path) -> None:
    """Runs the upgrades of those features that the earlier release has."""
    for level, upgrade in ((6, upgrade_actor_effects), (7, upgrade_actor_events), (8, upgrade_pools),
                           (8, upgrade_workflows_and_splits), (6, upgrade_etcd_mode)):
        if level_of(earlier) < level:
            continue
        start = time.monotonic()
        upgrade(earlier)
        print(f"{upgrade.__name__}: {time.monotonic() - start:.1f} s", flush=True)
