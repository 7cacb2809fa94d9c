# SPDX-License-Identifier: BSD-3-Clause
"""Timers and messages of replicated actors through a snapshot and on full disks."""
import os
import time
import unittest

from cluster import BUILD, Cluster, wait_until
from full_disk_test import RESERVE_MIB, in_private_mounts, mount_small_disks

START = {"program": BUILD / "tests/scenarios/actor_node/actor_node", "BANK_TIMERS": "1"}
IN_GROUP_0 = "/actors/local_orders/Drip"
IN_A_SHARD = "/keyspaces/orders/actors/orders/Drip"
ENDLESS = 10**9


def drip(node, path, account, steps):
    """Starts a timer that sends a deposit of 1 to group 0 every 20 ms."""
    node.ok("POST", path + "?wait=true&timeout_ms=60000", {"account": account, "left": steps})


def balance(node, account):
    response = node.ok("POST", "/actors/bank/GetBalance?wait=true&timeout_ms=60000", {"account": account})
    return response.json().get("amount", 0)


def shard_backlog(node):
    return node.ok("GET", "/keyspaces/orders/actors/backlog?timeout_ms=60000").json()["shards"][0]


def wait_until_constant(goal, read):
    def is_constant():
        before = read()
        time.sleep(0.7)
        return read() == before
    wait_until(goal, is_constant)


def fill_disk(node):
    """Leaves three quarters of the reserve, and returns the file that takes the rest."""
    space = os.statvfs(node.directory)
    filler = node.directory / "filler"
    with open(filler, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_frsize - (RESERVE_MIB << 20) * 3 // 4)
    return filler


class SnapshotTest(unittest.TestCase):
    def test_timers_go_on_after_a_restore(self):
        cluster = self.enterContext(Cluster(1, tls=False))
        [node] = cluster.start(**START)
        drip(node, IN_GROUP_0, "endless", ENDLESS)
        drip(node, IN_GROUP_0, "counted", 100)
        wait_until("deposits", lambda: balance(node, "counted") >= 10)
        (cluster.path / "backup").write_bytes(node.ok("GET", "/snapshot").body)
        node.wipe().start("--restore=backup", **START).wait_until_ready()
        restored = balance(node, "endless")
        wait_until("more deposits", lambda: balance(node, "endless") > restored + 100)
        wait_until("the last timer", lambda: node.ok("GET", "/actors/backlog").json()["timers"] == 1)
        wait_until("all deposits, once each", lambda: balance(node, "counted") == 100)

    def test_a_shard_that_returns_under_another_name_keeps_its_state_and_runs_no_timers(self):
        def create_orders():
            holder = cluster.add_node(votes=False)
            holder.start(f"--join={voter.address}", **START).wait_until_ready()
            voter.ok("PUT", "/keyspaces/orders?wait=true&timeout_ms=60000",
                     {"shards": 1, "replicas": 1, "machine": "services"})
            return holder

        def timers_of_the_returned():
            response = voter.request("GET", "/keyspaces/orders-recovered/actors/timers")
            return response.status == 200 and response.json()["shards"][0]["timers"]

        cluster = self.enterContext(Cluster(1, tls=False))
        [voter] = cluster.nodes
        voter.settings["shards"] = False
        cluster.start(**START)
        (cluster.path / "backup").write_bytes(voter.ok("GET", "/snapshot").body)
        old_holder = create_orders()
        drip(voter, IN_A_SHARD, "endless", ENDLESS)
        wait_until("deposits", lambda: balance(voter, "endless") >= 10)
        old_holder.kill()
        voter.wipe().start("--restore=backup", **START).wait_until_ready()
        create_orders()
        old_holder.start(f"--join=localhost:{voter.http_port}", **START)
        [timer] = wait_until("the old shard", timers_of_the_returned)
        self.assertLessEqual(int(timer["body"]["left"]), ENDLESS - 10)
        # This time it starts with the new name, and replays its log.
        old_holder.kill()
        old_holder.start(f"--join=localhost:{voter.http_port}", **START)
        wait_until("the same timer", lambda: timers_of_the_returned() == [timer])
        time.sleep(1)
        self.assertEqual(timers_of_the_returned(), [timer])


class FullDiskTest(unittest.TestCase):
    @in_private_mounts
    def test_timers_and_messages_wait_until_space_is_freed(self):
        with Cluster(1, settings=f"limits {{ disk-reserve = {RESERVE_MIB << 20} }}", tls=False) as cluster:
            # Group 0 is on one disk, and the shard on another.
            [voter] = cluster.nodes
            voter.settings["shards"] = False
            mount_small_disks(cluster, [voter])
            cluster.start(**START)
            holder = cluster.add_node(votes=False)
            mount_small_disks(cluster, [holder])
            holder.start(f"--join={voter.address}", **START).wait_until_ready()
            voter.ok("PUT", "/keyspaces/orders?wait=true&timeout_ms=60000",
                     {"shards": 1, "replicas": 1, "machine": "services"})
            paths = {"local": IN_GROUP_0, "remote": IN_A_SHARD}
            for name, path in paths.items():
                drip(voter, path, f"{name} endless", ENDLESS)
                drip(voter, path, f"{name} counted", 150)

            def endless_balances():
                return [balance(voter, f"{name} endless") for name in paths]

            wait_until("deposits", lambda: all(endless_balances()))
            fillers = [fill_disk(voter)]
            wait_until("a full disk", lambda: voter.request("PUT", "/kv/a", "1").status == 507)
            wait_until_constant("group 0 to stop", endless_balances)
            stopped = endless_balances()
            wait_until("waiting messages", lambda: shard_backlog(voter)["messages"] > 50)
            fillers.append(fill_disk(holder))
            wait_until_constant("the shard's timers to stop", lambda: shard_backlog(voter)["messages"])
            self.assertEqual(endless_balances(), stopped)

            waiting = shard_backlog(voter)["messages"]
            for filler in fillers:
                filler.unlink()
            wait_until("new timers and messages",
                       lambda: all(now > then + waiting for now, then in zip(endless_balances(), stopped)))
            wait_until("the last timers", lambda: shard_backlog(voter)["timers"] == 1
                       and voter.ok("GET", "/actors/backlog").json()["timers"] == 1)
            wait_until("all deposits, once each",
                       lambda: [balance(voter, f"{name} counted") for name in paths] == [150, 150])
            for node in cluster.nodes:
                self.assertIsNone(node.process.poll())
