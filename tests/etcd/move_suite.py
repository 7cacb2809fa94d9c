# SPDX-License-Identifier: BSD-3-Clause
"""From a real etcd to the etcd mode and back. QUORATE_IMPORT_MIB sets the size of the large file."""
import os
import random
import re
import time
from pathlib import Path

import etcd_mode_snapshot_test
from apiserver import CONFIG_MAPS, ApiServer, config_map
from etcd_json import revision
from etcd_mode import ALL_KEYS, ETCDUTL, EtcdCluster, quorate_only
from grpc_client import Channel


def peak_mib(node):
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[1]) >> 10


class MoveIn(etcd_mode_snapshot_test.Moves):
    from_etcd = True

    def test_a_bumped_revision_is_kept(self):
        with EtcdCluster(1, is_etcd=True) as source, EtcdCluster(1) as target:
            old, = source.start()
            old("kv/put", key=b"k")
            node, = target.start_from(old.save(), "--bump-revision=1000000", "--mark-compacted")
            self.assertEqual(revision(node("kv/put", key=b"other")), 1_000_003)
            self.assertEqual(node("kv/range", key=b"k")["kvs"][0]["mod_revision"], "2")
            self.assertIn("compacted", node.error("kv/range", key=b"k", revision=2))

    @quorate_only
    def test_the_directory_of_an_etcd_opens_only_after_a_clean_stop(self):
        with EtcdCluster(1, is_etcd=True) as source, EtcdCluster(1) as target:
            old, = source.start("--backend-batch-interval=1h")
            old("kv/put", key=b"k")
            node, = target.nodes
            node.directory = old.directory
            self.assertIn("etcd", node.refusal())
            old.kill()
            self.assertIn("WAL is ahead", node.refusal())
            old.start().wait_until_ready().stop()
            self.assertEqual(node.start().wait_until_ready()("kv/range", key=b"k")["count"], "1")

    def test_a_large_file_needs_little_memory_and_survives_a_kill(self):
        mebibytes = int(os.environ.get("QUORATE_IMPORT_MIB", 2_048))
        quota, generator = "--quota-backend-bytes=8000000000", random.Random(1)
        with (EtcdCluster(1, is_etcd=True) as source,
              EtcdCluster(1, settings="limits { store-memory = 67108864 }") as target):
            old, = source.start(quota, "--snapshot-count=100", "--experimental-snapshot-catchup-entries=10")
            with Channel(old) as channel:
                for _ in range(mebibytes):
                    pairs = [{1: generator.randbytes(16), 2: generator.randbytes(8_000)} for _ in range(128)]
                    channel.call("/etcdserverpb.KV/Txn", {2: [{2: pair} for pair in pairs]})
            old("kv/compaction", revision=mebibytes // 2)
            expected, snapshot = old("kv/range", limit=100, **ALL_KEYS), old.save()
            old.wipe()
            node = target.nodes[0].restore(snapshot).start(quota)
            snapshot.unlink()
            time.sleep(1)
            started = time.monotonic()
            found = node.kill().start(quota).wait_until_ready()("kv/range", limit=100, **ALL_KEYS)
            print(f"started in {time.monotonic() - started:.0f} s with at most {peak_mib(node)} MiB")
            self.assertEqual((found["count"], found["kvs"]), (expected["count"], expected["kvs"]))
            started = time.monotonic()
            snapshot = node.save()
            print(f"saved in {time.monotonic() - started:.0f} s with at most {peak_mib(node)} MiB")
            target.run(ETCDUTL, "snapshot", "status", snapshot).check_returncode()
            if not target.is_etcd:
                self.assertLess(peak_mib(node), 400)


class MoveOut(etcd_mode_snapshot_test.Moves):
    to_etcd = True

    def test_resource_versions_survive_the_way_there_and_back(self):
        paths = [CONFIG_MAPS, "/api/v1/namespaces", "/apis/rbac.authorization.k8s.io/v1/clusterroles"]
        with (EtcdCluster(1, is_etcd=True) as before, EtcdCluster() as between,
              EtcdCluster(is_etcd=True) as after):
            snapshot = versions = None
            for number, cluster in enumerate((before, between, after)):
                node = (cluster.start_from(snapshot) if snapshot else cluster.start())[0]
                api = ApiServer(cluster)
                if versions:
                    self.assertEqual([api.versions(path) for path in paths], versions)
                    api.ok("PUT", f"{CONFIG_MAPS}/m0", config_map("m0", str(number), versions[0]["m0"]))
                api.ok("POST", CONFIG_MAPS, config_map(f"m{number}", ""))
                versions = [api.versions(path) for path in paths]
                api.kill()
                snapshot = node.save()
            # bbolt rebalances the trees that Quorate wrote.
            node("kv/compaction", revision=revision(node("kv/deleterange", **ALL_KEYS)), physical=True)
            after.run(ETCDUTL, "snapshot", "status", node.save()).check_returncode()
