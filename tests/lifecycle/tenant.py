# SPDX-License-Identifier: BSD-3-Clause
"""A limited user of the etcd port, who holds a lock through all events."""
import urllib.parse

from etcd_json import decoded
from workload import Client

NAME = "Worker-1.example:2379"
PASSWORD = "a tenant's password"
LEASE = 4242


class Tenant:
    """Begins at the first check."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.token = None
        self.held = None

    def call(self, node, path, **request):
        with Client(self.cluster, node, self.token) as client:
            return client.send("POST", "/v3/" + path, request, as_user=True, etcd=True).json()

    def lock(self, node):
        """Returns the lock's key and the revision that created it."""
        key = decoded(self.call(node, "lock/lock", name=b"tenant/lock", lease=LEASE)["key"])
        return key, self.call(node, "kv/range", key=key)["kvs"][0]["create_revision"]

    def begin(self):
        with Client(self.cluster) as admin:
            grants = [{"verbs": ["read", "write"], "prefix": "tenant/"}]
            admin.send("PUT", "/access/roles/tenant", {"grants": grants})
            admin.send("PUT", "/access/users/" + urllib.parse.quote(NAME),
                       {"roles": ["tenant"], "password": PASSWORD})
            login = {"name": NAME, "password": PASSWORD}
            self.token = admin.send("POST", "/v3/auth/authenticate", login, etcd=True).json()["token"]
        node = self.cluster.nodes[0]
        self.call(node, "lease/grant", ID=LEASE, TTL=86_400)
        self.held = self.lock(node)

    def check(self):
        """At every node the login still works, the lock was never released, and other keys stay closed."""
        if not self.held:
            self.begin()
        for node in self.cluster.nodes:
            assert self.lock(node) == self.held, f"{node.name}: the lock was released"
            foreign = node.request("GET", "/kv/lasting", None, {"Authorization": "Bearer " + self.token},
                                   identity=None)
            assert foreign.status == 403, f"{node.name}: {foreign.status} {foreign.body}"
