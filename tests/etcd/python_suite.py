# SPDX-License-Identifier: BSD-3-Clause
"""python-etcd3's own tests. They expect plain HTTP at localhost:2379, so that port must be free."""
import errno
import os
import re
import shutil
import socket
import subprocess
import unittest

from store import REFERENCE, Store, fetched, python_environment

PORT = 2379
TESTS_MIN = 70
EXCLUDED = {
    "serializable": "stops processes that it finds by name",
    "test_member_list": "expects members that are called pifpaf",
    "test_user_pwd_auth": "leaves authentication on, because it uses commands that etcdctl 3 does not have",
    "test_lock_acquire": "waiting for a lock fails within the client, with tenacity 8",
    "test_lock_contended": "the same",
}
if not REFERENCE:
    EXCLUDED["TestAlarms"] = "raises alarms, which Quorate derives from its state"
    EXCLUDED["test_snapshot"] = "opens the snapshot as etcd's database file"
# The tests are older than this check of Hypothesis.
CONFTEST = """
from hypothesis import HealthCheck, settings
settings.register_profile("old", suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=20)
settings.load_profile("old")
"""


class PythonClient(unittest.TestCase):
    def reserve_default_port(self):
        """The tests delete keys, so they must never reach a server that is not ours."""
        for family, host in ((socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1")):
            try:
                reservation = self.enterContext(socket.socket(family))
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                reservation.bind((host, PORT))
            except OSError as error:
                self.assertNotEqual(error.errno, errno.EADDRINUSE, f"port {PORT} is in use; stop that server")

    def test_its_tests_pass_with_a_node_killed(self):
        self.reserve_default_port()
        store = Store(tls=False)
        store.nodes[0].etcd_address = f"127.0.0.1:{PORT}"
        with store:
            if not REFERENCE:
                store.nodes[-1].kill()
            shutil.copytree(fetched("python-etcd3") / "tests", store.path / "tests")
            (store.path / "conftest.py").write_text(CONFTEST)
            environment = python_environment(fetched("python-etcd3")) | {
                "PATH": f"{fetched('etcd')}:{os.environ['PATH']}", "TEST_ETCD_VERSION": "v3.5",
                "PYTHON_ETCD_HTTP_URL": store.urls()[0], "LC_ALL": "C.UTF-8"}
            result = subprocess.run(
                ["/usr/bin/python3", "-m", "pytest", "--quiet", "--tb=short", "--disable-warnings",
                 "--show-capture=no", "-k", " and ".join(f"not {name}" for name in EXCLUDED), "tests"],
                cwd=store.path, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                errors="replace", timeout=1800)
            print("\n" + result.stdout)
            self.assertEqual(result.returncode, 0)
            self.assertGreaterEqual(int(re.findall(r"(\d+) passed", result.stdout)[-1]), TESTS_MIN)
