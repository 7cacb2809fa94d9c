# SPDX-License-Identifier: BSD-3-Clause
"""The etcd API's Watch service, and Range responses that are sent in pages."""
import base64
import contextlib
import json
import unittest

from cluster import FULL_RUN, Cluster, timed
from grpc_client import Channel

KEY, RANGE_END, START, PROGRESS_NOTIFY, FILTERS, PREV_KV, WATCH_ID, FRAGMENT = range(1, 9)
NOPUT, NODELETE = 0, 1
UNAVAILABLE = 14
LARGE = 400_000


def revision_of(response):
    return response.message(1).number(3)


def put(channel, key, value="v"):
    return revision_of(channel.call("/etcdserverpb.KV/Put", {1: key, 2: value}))


def delete(channel, key, end=""):
    return revision_of(channel.call("/etcdserverpb.KV/DeleteRange", {1: key, 2: end}))


def compact(channel, revision):
    channel.call("/etcdserverpb.KV/Compact", {1: revision})


class Response:
    def __init__(self, message):
        self.revision = revision_of(message)
        self.id = message.number(2)
        self.created = bool(message.number(3))
        self.canceled = bool(message.number(4))
        self.compact_revision = message.number(5)
        self.reason = message.bytes(6).decode()
        self.fragment = bool(message.number(7))
        self.size = len(message.data)
        events = message.messages(11)
        # A deletion has the value None, and so has a missing previous entry.
        self.events = [(event.message(2).bytes(1), None if event.number(1) else event.message(2).bytes(5),
                        event.message(3).bytes(5) if event.bytes(3) else None) for event in events]


class Watch:
    def __init__(self, channel, metadata=None):
        self.stream = channel.open("/etcdserverpb.Watch/Watch", metadata)

    def next(self):
        return Response(self.stream.receive())

    def events(self, count):
        events = []
        while len(events) < count:
            events += self.next().events
        return events

    def create(self, fields):
        self.stream.send({1: fields})
        response = self.next()
        assert response.created
        return response

    def progress(self):
        self.stream.send({3: {}})
        return self.next()


class OneNodeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, settings="etcd { progress = 100ms }", etcd=True))
        [cls.node] = cls.cluster.start()

    def setUp(self):
        self.channel = self.enterContext(Channel(self.node))
        self.watch = Watch(self.channel)

    def test_creations_and_cancellations_are_answered_in_order(self):
        requests = [{1: {KEY: "a", WATCH_ID: 1}}, {1: {KEY: "a"}}, {1: {KEY: "a"}},
                    {1: {KEY: "a", WATCH_ID: 2}}, {1: {KEY: "b", RANGE_END: "a"}}, {1: {KEY: "a", START: -1}},
                    {2: {1: 77}}, {2: {1: 0}}, {1: {KEY: "a" * 5000}}]
        for request in requests:
            self.watch.stream.send(request)
        responses = [self.watch.next() for _ in range(8)]
        self.assertEqual([(r.id, r.created, r.canceled, r.reason) for r in responses], [
            (1, True, False, ""), (0, True, False, ""), (2, True, False, ""),
            (-1, True, True, "mvcc: duplicate watch ID provided on the WatchStream"),
            (-1, True, True, "mvcc: watcher range is empty"),
            (-1, True, True, "etcdserver: mvcc: required revision has been compacted"),
            (0, False, True, ""), (-1, True, True, "etcdserver: request is too large")])
        self.watch.stream.half_close()
        put(self.channel, "a")
        self.assertEqual({self.watch.next().id, self.watch.next().id}, {1, 2})

    def test_a_malformed_request_ends_its_stream(self):
        self.assertEqual(self.watch.stream.send(b"\x0a\x05a").status()[0], 3)

    def test_filters_and_previous_values(self):
        old, new = b"o" * 1000, b"n" * 1000
        start = put(self.channel, "filter/a", old)
        put(self.channel, "filter/a", new)
        put(self.channel, "filter/b", "")
        delete(self.channel, "filter/", "filter0")
        puts = [(b"filter/a", old, None), (b"filter/a", new, old), (b"filter/b", b"", None)]
        deletes = [(b"filter/a", None, new), (b"filter/b", None, b"")]
        for filters, expected in ([], puts + deletes), ([NOPUT], deletes), (bytes([NODELETE]), puts):
            watch = Watch(self.channel)
            watch.create({KEY: "filter/", RANGE_END: "filter0", START: start, FILTERS: filters, PREV_KV: 1})
            self.assertEqual(watch.events(len(expected)), expected)
            self.assertEqual(watch.progress().id, -1)

    def test_a_watch_begins_after_the_write_before_it_on_both_ports(self):
        self.watch.create({KEY: "keeps the feed busy"})
        for number in range(5):
            revision = put(self.channel, "next", "before")
            watch = Watch(self.channel)
            self.assertEqual(watch.create({KEY: "next"}).revision, revision)
            put(self.channel, "next", str(number) * 1000)
            self.assertEqual(watch.next().events, [(b"next", b"%d" % number * 1000, None)])
            with contextlib.closing(self.node.connect()) as connection:
                connection.connect()
                revision = put(self.channel, "next", "before")
                connection.request("GET", "/watch?key=next")
                lines = connection.getresponse()
                put(self.channel, "next", "after")
                data = next(line for line in lines if line.startswith(b"data: "))
                self.assertEqual(json.loads(data[6:])["revision"], revision + 1)

    def test_compaction_ends_only_watchers_that_start_before_it(self):
        self.watch.create({KEY: "compacted", PREV_KV: 1})
        values = [b"%03d" % number * 200 for number in range(25)]
        for value in values:
            revision = put(self.channel, "compacted", value)
            compact(self.channel, revision)
        for value, previous in zip(values, [None] + values):
            self.assertEqual(self.watch.next().events, [(b"compacted", value, previous)])

        late = Watch(self.channel)
        self.assertFalse(late.create({KEY: "compacted", START: revision - 1}).canceled)
        ended = late.next()
        self.assertEqual((ended.id, ended.canceled, ended.compact_revision), (0, True, revision))
        late.create({KEY: "compacted", START: revision, PREV_KV: 1})
        self.assertEqual(late.next().events, [(b"compacted", values[-1], None)])

    def test_progress_advances_with_any_key(self):
        self.watch.create({KEY: "quiet"})
        revision = put(self.channel, "elsewhere")
        response = self.watch.progress()
        self.assertEqual((response.id, response.revision, response.events), (-1, revision, []))

        self.watch.create({KEY: "quiet", START: revision + 100, PROGRESS_NOTIFY: 1})
        notified = self.watch.create({KEY: "quiet", PROGRESS_NOTIFY: 1}).id
        revision = put(self.channel, "elsewhere")
        while (response := self.watch.next()).revision < revision:
            self.assertEqual(response.id, notified)
        self.assertEqual((response.id, response.revision), (notified, revision))

    def test_a_large_revision_is_one_response_or_fragments(self):
        keys = [b"large/%02d" % number for number in range(12)]
        for key in keys:
            put(self.channel, key, bytes(LARGE))
        fragmenting = Watch(self.channel)
        self.watch.create({KEY: "large/", RANGE_END: "large0", PREV_KV: 1})
        fragmenting.create({KEY: "large/", RANGE_END: "large0", PREV_KV: 1, FRAGMENT: 1})
        delete(self.channel, "large/", "large0")
        expected = [(key, None, bytes(LARGE)) for key in keys]
        self.assertTrue(self.watch.next().events == expected)
        parts = [fragmenting.next() for _ in range(3)]
        self.assertEqual([part.fragment for part in parts], [True, True, False])
        self.assertLessEqual(max(part.size for part in parts), 2 << 20)
        self.assertTrue([event for part in parts for event in part.events] == expected)

    def test_a_stalled_stream_delays_no_other_and_catches_up(self):
        stalled = Watch(self.channel)
        for watch in stalled, self.watch:
            watch.create({KEY: "stall"})
        stalled.stream.stalled = True
        values = [bytes([number]) * 100_000 for number in range(30)]
        for value in values:
            revision = put(self.channel, "stall", value)
            self.assertEqual(self.watch.next().revision, revision)
        stalled.stream.send({3: {}})
        stalled.stream.resume()
        self.assertTrue(stalled.events(len(values)) == [(b"stall", value, None) for value in values])
        self.assertEqual(stalled.next().id, -1)

    def test_watchers_follow_changes_of_permissions(self):
        def grant(*prefixes):
            grants = [{"verbs": ["read"], "prefix": prefix} for prefix in prefixes]
            self.node.ok("PUT", "/access/roles/watcher", {"grants": grants})
        grant("kept/", "lost/")
        self.node.ok("PUT", "/access/users/watcher", {"roles": ["watcher"]})
        token = self.node.ok("POST", "/access/tokens", {"user": "watcher"}).json()["token"]
        watch = Watch(self.enterContext(Channel(self.node, identity=None)), {"token": token})
        denied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        refused = watch.create({KEY: "kept/", RANGE_END: "kept1"})
        self.assertEqual((refused.id, refused.canceled, refused.reason), (-1, True, denied))
        kept, lost = (watch.create({KEY: name + "/", RANGE_END: name + "0"}).id for name in ("kept", "lost"))

        grant("kept/")
        put(self.channel, "lost/a")
        put(self.channel, "kept/a")
        ended = watch.next()
        self.assertEqual((ended.id, ended.canceled, ended.reason, ended.events), (lost, True, denied, []))
        self.assertEqual(watch.next().id, kept)
        self.node.ok("DELETE", "/access/users/watcher")
        self.assertEqual(watch.stream.status(), (UNAVAILABLE, "etcdserver: invalid auth token"))

    def test_the_json_gateway_streams_events(self):
        with contextlib.closing(self.node.connect(etcd=True)) as connection:
            request = {"create_request": {"key": base64.b64encode(b"json").decode(), "filters": ["NODELETE"]}}
            connection.request("POST", "/v3/watch", json.dumps(request))
            lines = connection.getresponse()
            self.assertTrue(json.loads(lines.readline())["result"]["created"])
            revision = put(self.channel, "json")
            [event] = json.loads(lines.readline())["result"]["events"]
            self.assertEqual(event["kv"]["mod_revision"], str(revision))

    def test_a_large_range_is_sent_in_pages_of_one_revision(self):
        count = 200 if FULL_RUN else 28
        entries = [(b"range/%03d" % number, bytes([number * 7 % 256]) * LARGE) for number in range(count)]
        for key, value in entries:
            put(self.channel, key, value)

        def begin(options):
            stream = self.channel.open("/etcdserverpb.KV/Range")
            stream.stalled = True
            stream.send({1: "range/", 2: "range0"} | options, last=True)
            while not stream.body:
                self.channel.read_frame()
            return stream

        by_value = sorted(entries, key=lambda entry: entry[1], reverse=True)
        cases = [(begin({}), entries), (begin({3: count - 2, 5: 2, 6: 4}), by_value[:-2])]
        overtaken = begin({})
        revision = delete(self.channel, "range/", "range0")
        for stream, expected in cases:
            stream.resume()
            response = stream.receive()
            self.assertTrue([(kv.bytes(1), kv.bytes(5)) for kv in response.messages(2)] == expected)
            self.assertEqual((response.number(3), response.number(4)), (len(expected) < count, count))
            self.assertIsNone(stream.receive())
        compact(self.channel, revision)
        overtaken.resume()
        self.assertTrue([(kv.bytes(1), kv.bytes(5)) for kv in overtaken.receive().messages(2)] == entries)


class ThreeNodesTest(unittest.TestCase):
    @timed
    def test_watches_outlast_killed_nodes_unless_they_require_a_leader(self):
        with Cluster(3, etcd=True, product_timeouts=True) as cluster:
            first, second, third = cluster.start()
            survivor = cluster.enter_context(Channel(first))
            lost = Watch(cluster.enter_context(Channel(third)))
            plain, needs_leader = Watch(survivor), Watch(survivor, {"hasleader": "true"})
            for watch in lost, plain, needs_leader:
                watch.create({KEY: "k"})
            put(survivor, "k", "1")
            seen = lost.next().revision
            third.kill()
            put(survivor, "k", "2")
            resumed = Watch(cluster.enter_context(Channel(second)))
            resumed.create({KEY: "k", START: seen + 1})
            self.assertEqual(resumed.next().events, [(b"k", b"2", None)])
            for watch in plain, needs_leader:
                self.assertEqual([value for _, value, _ in watch.events(2)], [b"1", b"2"])

            second.kill()
            no_leader = (UNAVAILABLE, "etcdserver: no leader")
            self.assertEqual(needs_leader.stream.status(), no_leader)
            self.assertEqual(Watch(survivor, {"hasleader": "true"}).stream.status(), no_leader)
            during = Watch(survivor)
            during.create({KEY: "k"})

            second.start().wait_until_ready()
            first.wait_until_ready()
            put(survivor, "k", "3")
            for watch in plain, during:
                self.assertEqual(watch.next().events, [(b"k", b"3", None)])
