# SPDX-License-Identifier: BSD-3-Clause
"""The built-in role backup, and custom roles of that name. access_test.py has its rights for each route."""
import json
import sys
import unittest

from backup_rig import WAIT
from cluster import BUILD, ROOT, Cluster, wait_until
from etcd_json import Gateway
from etcd_mode import EtcdCluster, needs_etcdctl
from grpc_client import Channel

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402

CUSTOM = {"grants": [{"verbs": ["read"], "prefix": "a"}]}
WITH_VERB = {"grants": [{"verbs": ["backup"]}]}
HOLDER = {"roles": ["backup"]}
PROBES = ("/snapshot?without_keyspaces=true", "/cluster", "/kv?prefix=a")
BUILT_IN_RIGHTS, CUSTOM_RIGHTS, NO_RIGHTS = [200, 200, 403], [403, 403, 200], [403, 403, 403]


class BackupRoleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1, etcd=True))
        [cls.node] = cls.cluster.start()
        cls.cluster.run_cert("user", "demo", "job")

    def setUp(self) -> None:
        self.node.request("DELETE", "/access/roles/backup")
        self.node.ok("PUT", "/access/users/job", HOLDER)

    def rights(self) -> list[int]:
        return [self.node.request("GET", path, identity="job").status for path in PROBES]

    def test_it_reads_a_whole_cut_and_only_the_pages_are_not_audited(self) -> None:
        self.node.ok("PUT", "/keyspaces/data", {"shards": 1, "replicas": 1})
        self.node.ok("PUT", "/keyspaces/data/kv/a" + WAIT, "1")
        audit = self.node.directory / "audit.log"
        earlier = len(audit.read_text().splitlines())
        cut = wait_until("a cut", lambda: self.node.request("POST", "/cuts", identity="job").json().get("id"))
        for group in ("", "?keyspace=data&shard=0"):
            self.node.ok("POST", f"/cuts/{cut}/read{group}", identity="job")
        audited = [f"POST /cuts/{cut}/renew", f"DELETE /cuts/{cut}", "GET /snapshot"]
        for action in audited:
            method, path = action.split()
            self.node.ok(method, PROBES[0] if path == "/snapshot" else path, identity="job")
        events = [json.loads(line) for line in audit.read_text().splitlines()[earlier:]]
        self.assertEqual({one["action"] for one in events if one.get("principal") == "user/job"},
                         {"POST /cuts", *audited})

    def test_the_etcd_port_gives_it_a_snapshot_and_nothing_else(self) -> None:
        with Channel(self.node, "job") as channel, Gateway(self.node, "job") as job:
            snapshot = channel.open("/etcdserverpb.Maintenance/Snapshot").send({}, last=True)
            self.assertEqual(snapshot.status()[0], 0)
            self.assertEqual(job.error("kv/put", key=b"a")[1], "permission denied")
            self.assertEqual(job.error("auth/disable")[1], "permission denied")

    def test_the_etcd_port_keeps_the_role_but_never_gives_it(self) -> None:
        with Gateway(self.node) as admin:
            admin("auth/role/add", name="other")
            admin("auth/user/grant", user="job", role="other")
            self.assertEqual(self.rights(), BUILT_IN_RIGHTS)
            admin("auth/user/revoke", name="job", role="backup")
            self.assertEqual(admin.error("auth/user/grant", user="job", role="backup")[1],
                             "role name not found")
            admin("auth/role/add", name="backup")
            admin("auth/user/grant", user="job", role="backup")
        self.assertEqual(self.rights(), NO_RIGHTS)

    def test_no_user_moves_between_the_built_in_and_a_custom_role(self) -> None:
        self.assertIn(b"has the built-in role", self.node.request("PUT", "/access/roles/backup", CUSTOM).body)
        self.assertEqual(self.rights(), BUILT_IN_RIGHTS)
        self.node.ok("PUT", "/access/users/job", {"roles": []})
        self.node.ok("PUT", "/access/roles/backup", {"grants": []})
        self.node.ok("PUT", "/access/users/job", HOLDER)
        self.node.ok("PUT", "/access/roles/backup", CUSTOM)
        self.assertEqual(self.rights(), CUSTOM_RIGHTS)
        self.node.ok("DELETE", "/access/roles/backup")
        self.assertEqual(self.rights(), NO_RIGHTS)

    def test_the_verb_works_in_any_role_but_only_for_all_data(self) -> None:
        for scope in ("--prefix=a", "--to=b", "--keyspace=*", "--service=key_value"):
            refused = self.cluster.cli("role", "add", "saver", "--verbs=backup", scope)
            self.assertIn(b"applies to all data", refused.stderr)
        self.node.ok("PUT", "/access/roles/saver", WITH_VERB)
        self.assertIn({"name": "saver", **WITH_VERB}, self.node.ok("GET", "/access/roles").json()["roles"])
        self.node.ok("PUT", "/access/users/job", {"roles": ["saver"]})
        self.assertEqual(self.rights(), BUILT_IN_RIGHTS)

    def test_adding_a_user_if_absent_leaves_an_existing_one_alone(self) -> None:
        for name, roles in (("job", ["backup"]), ("new", ["reader"])):
            added = self.cluster.cli("--json", "--timeout=60s", "user", "add", name, "--role=reader",
                                     "--if-absent")
            self.assertEqual(json.loads(added.stdout)["roles"], roles)
        self.assertEqual(self.rights(), BUILT_IN_RIGHTS)


class MigrationTest(unittest.TestCase):
    def test_an_upgrade_and_a_replay_leave_a_custom_role_as_it_is(self) -> None:
        cluster = self.enterContext(ArchivedCluster(BUILD, "9d0d5fa/upgraded-killed"))
        cluster.open()

        def send(method: str, path: str, body: object = None) -> dict:
            return cluster.request("n1", path + WAIT, method, body and json.dumps(body))[1]

        def rights() -> list[int]:
            send("GET", "/access/mode")
            return [cluster.request("n1", path, headers=job)[0] for path in PROBES]

        cluster.token = send("POST", "/access/tokens", {"user": "admin"})["token"]
        send("PUT", "/access/mode", {"mode": "users"})
        self.assertIn("feature level 6", send("PUT", "/access/users/job", HOLDER)["message"])
        self.assertIn("feature level 6", send("PUT", "/access/roles/saver", WITH_VERB)["message"])
        self.assertEqual(cluster.request("n1", "/snapshot" + WAIT)[0], 200)
        send("PUT", "/access/roles/backup", CUSTOM)
        send("PUT", "/access/users/job", HOLDER)
        job = {"Authorization": "Bearer " + send("POST", "/access/tokens", {"user": "job"})["token"]}
        wait_until("level 6", lambda: send("PUT", "/cluster/level", {"level": 6})["status"] == "success")
        cluster.kill()
        cluster.start()
        wait_until("the replay", lambda: cluster.request("n1", "/cluster")[1].get("level") == 6)
        self.assertEqual(rights(), CUSTOM_RIGHTS)
        send("DELETE", "/access/roles/backup")
        self.assertEqual(rights(), NO_RIGHTS)
        send("PUT", "/access/users/job", HOLDER)
        self.assertEqual(rights(), BUILT_IN_RIGHTS)

    @needs_etcdctl
    def test_an_imported_role_of_that_name_has_only_its_permissions(self) -> None:
        with EtcdCluster(1) as source, EtcdCluster(1) as target:
            [old] = source.start()
            for command in ("user add root --no-password", "user grant-role root root", "role add backup",
                            "role grant-permission backup read a", "user add job --no-password",
                            "user grant-role job backup", "auth enable"):
                old.etcdctl(*command.split())
            [new] = target.start_from(old.save())
            target.issue("job", "/CN=job")
            new.etcdctl("get", "a", identity="job")
            refused = new.try_etcdctl("snapshot", "save", "job.db", identity="job")
            self.assertIn("permission denied", refused.stderr)
