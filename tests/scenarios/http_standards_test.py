# SPDX-License-Identifier: BSD-3-Clause
"""The HTTP API as the RFCs, proxies and people who type URLs expect it."""
import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until


def find_nginx():
    """Unpacks Debian's package if nginx is missing: installing it would start a server on port 80."""
    unpacked = BUILD.parent / "nginx"
    search_path = f"{os.environ['PATH']}:/usr/sbin:{unpacked}/usr/sbin"
    if not shutil.which("nginx", path=search_path):
        with tempfile.TemporaryDirectory() as scratch:
            script = 'apt-get -q download nginx && dpkg-deb -x nginx_*.deb "$0"'
            subprocess.run(["sh", "-c", script, unpacked], cwd=scratch, capture_output=True)
    return shutil.which("nginx", path=search_path)


NGINX = find_nginx()


class HttpStandardsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(size=1, tls=False))
        [cls.node] = cls.cluster.start()

    def status(self, method, path, body=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return self.node.request(method, path, body, headers).status

    def exchange(self, request):
        """Sends raw bytes, and returns the header and everything else up to the end of the connection."""
        with socket.create_connection(("127.0.0.1", self.node.http_port), TIMEOUT_SECONDS) as connection:
            connection.sendall(request)
            with connection.makefile("rb") as stream:
                return stream.read().split(b"\r\n\r\n", 1)

    def test_everything_after_kv_is_the_key(self):
        keys = ["s/db/host", "s/dir/", "s//x", "/s", "/", "s/../y", "s/increment"]
        for key in keys:
            self.node.ok("PUT", "/kv/" + key, key)
        for key in keys:
            self.assertEqual(self.node.ok("GET", "/kv/" + key).body.decode(), key)
            self.assertEqual(self.node.ok("GET", "/kv/" + key.replace("/", "%2F")).body.decode(), key)
            self.assertEqual(self.node.ok("DELETE", "/kv/" + key).json()["deleted"], 1)

    def test_post_increments_the_key_before_the_suffix(self):
        self.node.ok("POST", "/kv/count/a/increment")
        self.node.ok("POST", "/kv/count%2Fa/increment")
        self.assertEqual(self.node.ok("GET", "/kv/count/a").body, b"2")
        self.assertEqual(self.status("GET", "/kv/count/a/increment"), 404)
        self.assertEqual(self.status("POST", "/kv/count/a%2Fincrement"), 405)
        self.assertEqual(self.status("POST", "/kv//increment"), 405)

    def test_trailing_slashes(self):
        self.node.ok("GET", "/healthz/")
        self.node.ok("GET", "/log/?limit=1")
        redirect = self.node.request("GET", "/console")
        self.assertEqual((redirect.status, redirect.headers["Location"]), (308, "console/"))
        for method, path in ("DELETE", "/leases/"), ("GET", "/kv/"), ("DELETE", "/cluster/nodes/"):
            self.assertEqual(self.node.request(method, path).json()["error"], "bad_path")

    def test_conditional_reads(self):
        tag = self.node.ok("PUT", "/kv/read", "value").headers["ETag"]
        for headers, wanted in [
                ({"If_None_Match": tag}, 304), ({"If_None_Match": f'"a,b", W/{tag}'}, 304),
                ({"If_None_Match": "*"}, 304), ({"If_None_Match": '"1"'}, 200),
                ({"If_Match": f'"1",,{tag}'}, 200), ({"If_Match": "*"}, 200), ({"If_Match": "W/" + tag}, 412),
                ({"If_Match": '"1"', "If_None_Match": tag}, 412), ({"If_Match": "5"}, 400)]:
            for method in "GET", "HEAD":
                self.assertEqual(self.status(method, "/kv/read", **headers), wanted, headers)
        self.assertEqual(self.status("GET", "/kv/absent", If_Match="*"), 404)
        cached = self.node.request("GET", "/kv/read", headers={"If-None-Match": tag})
        self.assertEqual(cached.headers["ETag"], tag)
        self.assertIn("no-cache", cached.headers.get_all("Cache-Control"))
        self.assertNotIn("Content-Length", cached.headers)

    def test_conditional_writes(self):
        others = ", ".join(['"1"'] * 47)
        for headers, wanted in [
                ({"If_Match": '"1", {}'}, 200), ({"If_Match": '"1", "999999"'}, 412),
                ({"If_Match": "W/{}"}, 412), ({"If_Match": '"other"'}, 412), ({"If_Match": "{}"}, 200),
                ({"If_None_Match": '"1", W/{}'}, 412), ({"If_None_Match": '"1", "x"'}, 200),
                ({"If_Match": "*", "If_None_Match": "{}"}, 412),
                ({"If_Match": '{}, "1"', "If_None_Match": "*"}, 412),
                ({"If_Match": others + ", {}", "If_None_Match": others + ', "1"'}, 200),
                ({"If_Match": others + ', "1", {}'}, 400), ({"If_Match": "{} {}"}, 400)]:
            for method in "PUT", "DELETE":
                tag = self.node.ok("PUT", "/kv/write", "old").headers["ETag"]
                filled = {name: value.replace("{}", tag) for name, value in headers.items()}
                self.assertEqual(self.status(method, "/kv/write", "new", **filled), wanted, headers)
                unchanged = self.node.request("GET", "/kv/write").body == b"old"
                self.assertEqual(unchanged, wanted != 200, headers)
        self.assertEqual(self.status("PUT", "/kv/absent", "new", If_Match='"1", "2"'), 412)

    def test_a_partial_put_is_refused(self):
        self.node.ok("PUT", "/kv/whole", "abcdef")
        self.assertEqual(self.status("PUT", "/kv/whole", "xy", Content_Range="bytes 0-1/6"), 400)
        self.assertEqual(self.node.ok("GET", "/kv/whole").body, b"abcdef")

    def test_no_stored_value_breaks_the_log(self):
        broken = [b'{"n":1}\0', b"1\0junk", b"\xef\xbb\xbf1", b"[" * 5000 + b"]" * 5000, b" ", b"1e999", b"{"]
        valid = [b"[" * 64 + b"]" * 64, b'"\\"' + b"[" * 100 + b'"']
        for value in broken + valid:
            self.node.ok("POST", "/command?service=0&key=odd", value)
        values = [entry["value"] for entry in self.node.ok("GET", "/log?key=odd").json()["entries"]]
        self.assertEqual(values, [value.decode() for value in broken] + [json.loads(v) for v in valid])

    def test_parameters_as_people_type_them(self):
        self.node.ok("PUT", "/kv/typed?ttl-ms=1.5h&timeout_ms=30s&wait=1&ordered=True", "v")
        ttl_ms = int(self.node.ok("GET", "/kv/typed?Consistency=local").headers["X-Quorate-TTL-Ms"])
        self.assertTrue(5_000_000 < ttl_ms < 5_500_000, ttl_ms)
        for query, has_value in [("keys_only=1", False), ("keys-only", False), ("Keys-Only=FALSE", True)]:
            [entry] = self.node.ok("GET", "/kv?prefix=typed&" + query).json()["entries"]
            self.assertEqual("value" in entry, has_value)
        self.assertIn(b"more than once", self.node.request("GET", "/kv?keys_only=1&keys-only=0").body)
        self.assertNotIn("checks", self.node.ok("GET", "/readyz?verbose=0").json())
        body = {"policy": "Consistent-Hash", "options": {"virtual-nodes": 5}}
        self.assertEqual(self.node.ok("PUT", "/balancer", body).json()["policy"], "consistent_hash")
        self.node.ok("PUT", "/balancer", {"policy": "LOCAL"})

    def test_a_protocol_change_takes_typed_names(self):
        body = {"name": "Paxos", "options": {"resend-after-ms": "0.1s"}}
        self.assertIn(self.status("PUT", "/cluster/protocol?force=0", body), (200, 202))
        wait_until("the new protocol", lambda: self.node.ok("GET", "/cluster").json()["protocol"] == "paxos")
        self.node.wait_until_ready()

    def test_an_http_1_0_download_ends_with_the_connection(self):
        header, body = self.exchange(b"GET /snapshot HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"
                                     b"GET /healthz HTTP/1.0\r\n\r\n")
        self.assertIn(b" 200 ", header)
        self.assertIn(b"Connection: close", header)
        self.assertNotIn(b"Transfer-Encoding", header)
        self.assertEqual(body[:8], self.node.ok("GET", "/snapshot").body[:8])
        self.assertNotIn(b"HTTP/1.1", body)

    def test_requests_of_one_trace_have_distinct_spans(self):
        trace = "4bf92f3577b34da6a3ce929d0e0e4736"
        for _ in range(3):
            self.node.ok("PUT", "/kv/traced", "v", {"traceparent": f"00-{trace}-00f067aa0ba902b7-01"})
        ids = [span["id"] for span in self.node.ok("GET", "/trace/" + trace).json()["spans"]]
        self.assertEqual(len(ids), len(set(ids)))

    @unittest.skipUnless(NGINX, "nginx is not available")
    def test_watches_and_snapshots_pass_nginx_with_its_defaults(self):
        self.node.ok("PUT", "/kv/big", os.urandom(1 << 20))
        for version in "1.0", "1.1":
            port = self.start_nginx(version)
            revision = self.node.ok("PUT", "/kv/proxied/key", version).json()["revision"]
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, TIMEOUT_SECONDS)) as front:
                front.request("GET", "/snapshot")
                self.assertGreater(len(front.getresponse().read()), 1 << 20)
                front.request("GET", f"/watch?key=proxied/key&from={revision}&previous=1")
                with front.getresponse() as events:
                    self.assertEqual(events.status, 200)
                    event = json.loads(next(line for line in events if line.startswith(b"data: "))[6:])
                self.assertEqual(event["events"][0]["entry"]["value"], version)

    def start_nginx(self, version):
        port = self.cluster.reserve_port()
        folder = self.cluster.path / f"nginx-{version}"
        folder.mkdir()
        paths = "".join(f"{kind}_temp_path {folder}/{kind};"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (folder / "conf").write_text(
            f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ access_log off; {paths}"
            f"server {{ listen 127.0.0.1:{port}; "
            f"location / {{ proxy_pass http://{self.node.address}; proxy_http_version {version}; }} }} }}")
        self.cluster.spawn("nginx", NGINX, "-e", "stderr", "-p", folder, "-c", folder / "conf")
        wait_until("nginx", (folder / "pid").exists)
        return port
