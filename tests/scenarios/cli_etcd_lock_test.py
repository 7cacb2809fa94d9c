# SPDX-License-Identifier: BSD-3-Clause
"""`quorate lock --etcd` and `quorate elect --etcd` share their locks with etcd's clients."""
import shutil
import unittest

from cli_support import CommandLine
from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from etcd_json import Gateway, decoded
from etcdctl_test import ETCDCTL

# Says that it runs, and ends once the test has created a file.
PROGRAM = 'echo "running $QUORATE_LOCK_KEY $QUORATE_FENCING_TOKEN"; until [ -e $0.end ]; do sleep 0.02; done'


class EtcdLocks(CommandLine, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, etcd=True, tls=False))
        [cls.node] = cls.cluster.start()
        cls.etcd = cls.enterClassContext(Gateway(cls.node))

    def queue(self, name):
        return self.etcd("kv/range", key=name + b"/", range_end=name + b"0", sort_target="CREATE",
                         sort_order="ASCEND").get("kvs", [])

    def contend(self, client, name, log, ttl="5m"):
        """Returns the process once its key is in the queue."""
        before = len(self.queue(name))
        program = ["--", "/bin/sh", "-c", PROGRAM, log]
        if client == "etcdctl":
            process = self.cluster.spawn(log, "env", "--ignore-environment", shutil.which(ETCDCTL),
                                         f"--endpoints={self.node.etcd_address}", "--dial-timeout=60s",
                                         "lock", name, *program)
        else:
            process = self.stream(log, "lock", "--etcd", f"--ttl={ttl}", name, *program)
        wait_until(f"the key of {log}", lambda: len(self.queue(name)) > before)
        return process

    def running(self, logs):
        return [log for log in logs if "running" in self.cluster.log(log)]

    @unittest.skipUnless(ETCDCTL, "etcdctl is not installed (Debian package etcd-client)")
    def test_both_commands_take_turns_in_the_order_of_their_arrival(self):
        clients = ["etcdctl", "quorate", "etcdctl", "quorate", "quorate"]
        logs = [f"turn{number}" for number in range(len(clients))]
        processes = [self.contend(client, b"job", log) for client, log in zip(clients, logs)]
        for turn, (log, process) in enumerate(zip(logs, processes)):
            wait_until(f"the program of {log}", lambda: self.running([log]))
            self.fails(1, "another client holds it", "lock", "--etcd", "--wait=0", "job", "--", "true")
            self.assertEqual(len(self.queue(b"job")), len(logs) - turn)
            self.assertEqual(self.running(logs), logs[:turn + 1])
            (self.cluster.path / f"{log}.end").touch()
            self.assertEqual(process.wait(TIMEOUT_SECONDS), 0)
        self.assertEqual(self.queue(b"job"), [])

    def test_a_waiter_renews_its_lease_and_a_holder_notices_the_loss_of_its_key(self):
        held = self.etcd("lock/lock", name=b"long", lease=self.etcd("lease/grant", TTL=600)["ID"])
        self.fails(1, "holds it", "lock", "--wait=0", "long", "--", "true")
        process = self.contend("quorate", b"long", "waiter")
        self.etcd("lease/revoke", ID=self.queue(b"long")[1]["lease"])
        wait_until("the waiter to queue again", lambda: len(self.queue(b"long")) == 2)
        hasty = self.contend("quorate", b"long", "hasty", ttl="4s")
        lease = self.queue(b"long")[2]["lease"]
        self.etcd.wait_for_store_clock(2)
        wait_until("a renewal", lambda: int(self.etcd("lease/timetolive", ID=lease).get("TTL", 0)) >= 3
                   or self.queue(b"long")[-1]["lease"] != lease and len(self.queue(b"long")) == 3)
        hasty.terminate()
        wait_until("the interrupted waiter to leave", lambda: len(self.queue(b"long")) == 2)

        self.etcd("lock/unlock", key=held["key"])
        [line] = self.lines("waiter", 1)
        [own] = self.queue(b"long")
        self.assertEqual(line, f"running long/{int(own['lease']):x} {own['create_revision']}")
        self.assertEqual(decoded(own["key"]).decode(), line.split()[1])
        self.etcd("lock/unlock", key=own["key"])
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 1)
        self.assertIn("its key was deleted", self.cluster.log("waiter"))

    def test_an_elected_command_is_the_leader_for_etcd_clients(self):
        self.stream("leader", "elect", "--etcd", "--ttl=5m", "vote", "me")
        self.assertEqual(self.lines("leader", 1), ["elected"])
        self.assertEqual(decoded(self.etcd("election/leader", name=b"vote")["kv"]["value"]), b"me")
