# SPDX-License-Identifier: BSD-3-Clause
"""Lock and Campaign calls that are repeated, cancelled or cut off."""
import itertools
import signal
import time
import unittest

from cluster import Cluster, full_run_only, wait_until
from etcd_json import Gateway, decoded
from grpc_client import Channel

LOCK, CAMPAIGN = "/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"
LEASES = itertools.count(0x100)


class Contention:
    """The leases and keys of one lock or election."""

    def __init__(self, etcd, method=LOCK):
        self.etcd = etcd
        self.method = method
        self.name = b"lock%d" % next(LEASES)

    def lease(self):
        return int(self.etcd("lease/grant", ID=next(LEASES), TTL=600)["ID"])

    def key(self, lease):
        return b"%s/%x" % (self.name, lease)

    def entry(self, lease):
        return self.etcd("kv/range", key=self.key(lease)).get("kvs", [{}])[0]

    def version(self, lease):
        return int(self.entry(lease).get("version", 0))

    def call(self, channel, lease):
        return channel.open(self.method).send({1: self.name, 2: lease}, last=True)

    def acquire(self, channel):
        lease = self.lease()
        self.call(channel, lease).receive()
        return lease

    def queue(self, channel, lease):
        """Returns the call once it has written its key."""
        before = self.version(lease)
        call = self.call(channel, lease)
        wait_until("the call's write", lambda: self.version(lease) > before)
        return call

    def release(self, lease):
        self.etcd("lock/unlock", key=self.key(lease))

    def wait_until_gone(self, lease):
        wait_until("the key to be removed", lambda: not self.entry(lease))

    def outlast_withdrawals(self):
        """Returns once the store has deleted every key that was withdrawn before."""
        self.etcd.wait_for_store_clock(3)


class SharedKeyTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(etcd=True, tls=False))
        cls.nodes = cls.cluster.start()
        cls.etcd = cls.enterClassContext(Gateway(cls.nodes[0]))
        cls.first, cls.second, cls.third = (cls.enterClassContext(Channel(node)) for node in cls.nodes)

    def both_kinds(self):
        return [Contention(self.etcd, method) for method in (LOCK, CAMPAIGN)]

    def test_a_holder_keeps_the_lock_whatever_happens_to_its_other_calls(self):
        held = []
        for lock in self.both_kinds():
            lease = lock.acquire(self.first)
            held.append((lock, lease, lock.entry(lease)["create_revision"]))
            for attempt in range(12):
                with Channel(self.nodes[attempt % 3]) as channel:
                    call = lock.call(channel, lease)
                    time.sleep(attempt % 4 * 0.0005)
                    if attempt % 2:
                        call.cancel()
        self.assert_kept(held)

    @full_run_only
    def test_cancelling_the_call_that_created_a_key_spares_a_call_that_is_granted(self):
        held = []
        for method in LOCK, CAMPAIGN:
            for _ in range(5):
                lock = Contention(self.etcd, method)
                holder, lease = lock.acquire(self.first), lock.lease()
                creator, repeated = lock.queue(self.second, lease), lock.call(self.third, lease)
                created = lock.entry(lease)["create_revision"]
                wait_until("the second call's write", lambda: lock.version(lease) > 1)
                self.first.open("/v3lockpb.Lock/Unlock").send({1: lock.key(holder)}, last=True)
                creator.cancel()
                repeated.receive()
                held.append((lock, lease, created))
        self.assert_kept(held)

    def assert_kept(self, held):
        held[0][0].outlast_withdrawals()
        for lock, lease, created in held:
            self.assertEqual(lock.entry(lease).get("create_revision"), created)

    def test_a_waiting_call_keeps_its_place_when_another_with_its_lease_is_cancelled(self):
        queues = []
        for method, cancelled in itertools.product((LOCK, CAMPAIGN), (0, 1)):
            lock = Contention(self.etcd, method)
            holder, lease, later = lock.acquire(self.first), lock.lease(), lock.lease()
            calls = [lock.queue(self.second, lease), lock.queue(self.third, lease)]
            lock.queue(self.first, later)
            calls.pop(cancelled).cancel()
            queues.append((lock, holder, lease, later, calls[0]))
        lock.outlast_withdrawals()
        for lock, holder, lease, later, remaining in queues:
            lock.release(holder)
            remaining.receive()
            self.assertLess(int(lock.entry(lease)["create_revision"]),
                            int(lock.entry(later)["create_revision"]))

    def test_a_key_whose_calls_have_all_ended_does_not_block_the_queue(self):
        waiting = []
        for lock in self.both_kinds():
            holder, lease = lock.acquire(self.first), lock.lease()
            with Channel(self.nodes[2]) as lost:
                calls = [lock.queue(self.second, lease), lock.queue(lost, lease)]
                waiting.append(lock.queue(self.first, lock.lease()))
            wait_until("the remaining call's claim", lambda: lock.version(lease) == 4)
            calls[0].cancel()
            wait_until("the withdrawal", lambda: lock.version(lease) != 4)
            lock.release(holder)
        for call in waiting:
            self.assertIsNotNone(call.receive())

    def test_simultaneous_calls_with_one_lease_are_all_granted(self):
        lock = Contention(self.etcd)
        holder, lease = lock.acquire(self.first), lock.lease()
        calls = [lock.call(channel, lease) for channel in (self.first, self.second, self.third) * 5]
        wait_until("all calls", lambda: lock.version(lease) == len(calls))
        lock.release(holder)
        self.assertEqual({call.receive().bytes(2) for call in calls}, {lock.key(lease)})

    def test_a_repeated_lock_keeps_the_value_of_its_key(self):
        lock = Contention(self.etcd)
        lease = lock.lease()
        self.etcd("kv/put", key=lock.key(lease), value=b"mine", lease=lease)
        lock.call(self.second, lease).receive()
        self.assertEqual(decoded(lock.entry(lease)["value"]), b"mine")


class NodeFailureTest(unittest.TestCase):
    @full_run_only
    def test_calls_whose_node_dies_or_loses_its_majority(self):
        with Cluster(etcd=True, tls=False, settings="timeouts { request = 3s }") as cluster:
            n1, n2, n3 = cluster.start()
            channel = self.enterContext(Channel(n1))
            lock = Contention(self.enterContext(Gateway(n1)))
            holder, waiter, unsure = lock.acquire(channel), lock.lease(), lock.lease()
            created = lock.entry(holder)["create_revision"]

            # The first writes of these calls have unknown outcomes.
            for node in n2, n3:
                node.freeze()
            for call in [lock.call(channel, lease) for lease in (holder, unsure)]:
                self.assertEqual(call.status()[0], 14)
            for node in n2, n3:
                node.process.send_signal(signal.SIGCONT)
            for node in n1, n2, n3:
                node.wait_until_ready()

            lock.queue(self.enterContext(Channel(n3)), waiter)
            n3.kill()
            lock.queue(channel, waiter).cancel()
            lock.wait_until_gone(waiter)
            lock.wait_until_gone(unsure)
            self.assertEqual(lock.entry(holder)["create_revision"], created)
