# SPDX-License-Identifier: BSD-3-Clause
"""An upgraded cluster raises its feature level by itself."""
import json
import subprocess
import sys
import unittest

from cluster import BUILD, ROOT

sys.path.append(str(ROOT / "tests/released"))
from archived_cluster import ArchivedCluster, newest_level  # noqa: E402


def state_of(cluster):
    return cluster.request("n1", "/cluster")[1]


def doctor(cluster):
    endpoint = f"--endpoints=http://{cluster.http_address('n1')}"
    return subprocess.run([cluster.cli, endpoint, "doctor", "--json"], capture_output=True, text=True).stdout


class LevelSchedule(unittest.TestCase):
    def start(self, cluster, *delays):
        cluster.kill()
        for node, delay in zip(cluster.members, delays, strict=True):
            cluster.launch(node, QUORATE_LEVEL_DELAY=delay)
        cluster.wait_until_healthy()

    def test_the_longest_delay_counts_and_one_node_can_hold_the_level(self):
        with ArchivedCluster(BUILD, "41772bc/level-7-killed") as cluster:
            self.start(cluster, "1d", *[""] * (len(cluster.members) - 1))
            cluster.wait_until("the schedule", lambda: state_of(cluster)["level"] == 9
                               and state_of(cluster).get("next_level", {}).get("in_s", 0) > 86_000)
            self.assertIn("feature level", json.dumps(json.loads(doctor(cluster))))

            self.start(cluster, *["0s"] * (len(cluster.members) - 1), "never")
            cluster.wait_until("the obstacle", lambda: "QUORATE_LEVEL_DELAY=never" in doctor(cluster))
            self.assertEqual(state_of(cluster)["level"], 9)

            self.start(cluster, *["1s"] * len(cluster.members))
            newest = newest_level(cluster.program)
            cluster.wait_until("the level", lambda: state_of(cluster)["level"] == newest)
            cluster.wait_until("the end of the schedule", lambda: "next_level" not in state_of(cluster))
