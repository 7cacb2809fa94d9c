# SPDX-License-Identifier: BSD-3-Clause
"""`quorate backup` with a local S3 server, and with the faults of real stores in front of it."""
import os
import re
import subprocess
from collections.abc import Callable

from backup_rig import (MIB, WAIT, BackupCase, Exchange, Proxy, S3Server, add_backup_user, create_keyspace,
                        flip_byte, make_old, reply)
from cluster import TIMEOUT_SECONDS, Cluster, Response, wait_until

VALUE = os.urandom(MIB)


def s3_error(status: int, code: str, more: str = "") -> Callable[[Exchange], Response]:
    return lambda _: reply(status, f'<?xml version="1.0"?>\n  <Error><Code>{code}</Code>{more}</Error>')


def lose_response(exchange: Exchange) -> Response:
    exchange.forward()
    raise ConnectionError


def break_off(exchange: Exchange) -> Response:
    response = exchange.forward()
    response.body = response.body[:len(response.body) // 3]
    return response


def ignore_range(exchange: Exchange) -> Response:
    del exchange.headers["range"]
    return exchange.forward()


class Bucket(BackupCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.store = S3Server(cls.cluster)
        cls.environment = cls.store.environment
        [cls.node] = cls.cluster.start()
        add_backup_user(cls.cluster)
        create_keyspace(cls.node, "users", shards=1)
        cls.node.ok("PUT", "/kv/outside" + WAIT, "saved")
        for number in range(6):
            cls.node.ok("PUT", f"/keyspaces/users/kv/{number}{WAIT}", VALUE)

    def setUp(self) -> None:
        self.prefix = self.id().rpartition(".")[2]
        self.target = "s3://bucket/" + self.prefix
        self.faults = []
        self.uploads = set()
        self.stored = set()

    def use_proxy(self) -> Proxy:
        """Applies each of `faults` to the first request that matches it, and tracks the open uploads."""
        def respond(exchange: Exchange) -> Response:
            line = f"{exchange.method} {exchange.path}"
            for fault in list(self.faults):
                if re.match(fault[0], line):
                    self.faults.remove(fault)
                    return fault[1](exchange)
            response = exchange.forward()
            if re.match(r"POST .*\?uploads", line):
                self.uploads.add(line.split()[1].partition("?")[0])
            elif re.match(r"(POST|DELETE) .*\?uploadId", line) and response.status < 300:
                self.uploads.discard(line.split()[1].partition("?")[0])
            elif exchange.method == "PUT" and response.status == 200:
                self.stored.add(exchange.path.rpartition("/")[2])
            return response

        proxy = self.enterContext(Proxy(self.store.connect))
        proxy.respond = respond
        self.environment = self.environment | {"AWS_ENDPOINT_URL": proxy.url}
        return proxy

    def test_a_cluster_is_restored_from_an_encrypted_backup(self) -> None:
        target = "s3://bucket/env=prod/a b+c&é%41"
        key = self.cluster.path / "key"
        self.backup("key", key)
        self.create(target + "-other")
        self.create(target, f"--key-file={key}")
        name = self.create(target + "/", f"--key-file={key}", "--keep=1")
        self.assertEqual((self.states(target), self.states(target + "-other")), (["complete"], ["complete"]))
        stored = self.store.bucket / target.removeprefix("s3://bucket/") / name
        self.backup("verify", stored, f"--key-file={key}")

        self.cluster = self.enterContext(Cluster(1))
        [node] = self.cluster.start(f"--restore={target}", f"--backup-key-file={key}", **self.environment)
        self.backup("restore", f"{target}/{name}", f"--key-file={key}")
        self.assertEqual(node.ok("GET", "/kv/outside" + WAIT).body, b"saved")
        self.assertEqual(node.ok("GET", "/keyspaces/users/kv/5" + WAIT).body, VALUE)
        flip_byte(stored / "cluster.snapshot.enc")
        self.fails("cluster.snapshot.enc is damaged", "verify", target, f"--key-file={key}")

    def test_wrong_settings_are_named(self) -> None:
        self.fails("AWS_SECRET_ACCESS_KEY", "create", self.target, AWS_SECRET_ACCESS_KEY="wrong")
        self.fails("AWS_CA_BUNDLE", "create", self.target, AWS_CA_BUNDLE="")
        self.fails("create the bucket", "create", "s3://absent/x")
        self.fails("set both", "create", self.target, code=2, AWS_SECRET_ACCESS_KEY="")
        self.fails("no credentials", "list", self.target, code=2, AWS_SECRET_ACCESS_KEY="",
                   AWS_ACCESS_KEY_ID="")
        self.fails("s3://BUCKET/PREFIX", "list", "s3://user:password@bucket", code=2)
        self.use_proxy()
        self.faults = [("GET", s3_error(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")),
                       ("GET", lambda _: reply(200, "<html>a console</html>"))]
        self.fails("AWS_REGION=eu-west-1", "list", self.target)
        self.fails("is an S3 API", "list", self.target)

    def test_a_credentials_file_and_the_bucket_in_the_host_name(self) -> None:
        store = S3Server(self.cluster, "virtual", "--force-path-style=false")
        (self.cluster.path / "credentials").write_text(
            "[default]\naws_access_key_id=other\n\n; nightly\n[ job ]\nAWS_ACCESS_KEY_ID = access # mine\n"
            "aws_secret_access_key=se/cr+et\naws_session_token = a/b==\nregion = eu-west-1\n", newline="\r\n")
        self.environment = store.environment | {
            "AWS_ENDPOINT_URL": f"s3.localhost:{store.port}\n", "QUORATE_S3_ADDRESSING": "virtual",
            "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "job",
            "AWS_SHARED_CREDENTIALS_FILE": "credentials"}
        name = self.create("s3://bucket")
        self.assertEqual(self.backup("verify", store.bucket)["name"], name)

    def test_transient_faults_are_retried(self) -> None:
        self.use_proxy()
        completion = r"POST .*\?uploadId"
        self.faults = [(".*partNumber=1", s3_error(503, "SlowDown")), (".*partNumber=1", lose_response),
                       (".*partNumber=2", s3_error(403, "SignatureDoesNotMatch")),
                       (completion, s3_error(200, "InternalError")), (completion, lambda _: reply(200, "  ")),
                       (completion, lose_response), ("PUT .*manifest", lambda _: reply(502, "Bad Gateway")),
                       ("GET .*shard-0", break_off), ("GET .*shard-0", break_off),
                       ("GET .*cluster.snapshot", break_off), ("GET .*cluster.snapshot", ignore_range)]
        self.create(self.target)
        self.backup("verify", self.target)
        self.assertEqual(self.faults, [])

    def test_credentials_need_not_delete(self) -> None:
        self.use_proxy()
        self.faults = [("DELETE", s3_error(403, "AccessDenied"))]
        self.create(self.target)
        make_old(self.store.bucket / self.prefix)
        self.assertEqual((self.faults, self.pruned(self.target, "--keep=1")), ([], []))
        self.assertEqual(self.states(self.target), ["complete"])

    def test_failed_and_interrupted_uploads_are_aborted(self) -> None:
        proxy = self.use_proxy()
        earlier = self.create(self.target)
        self.faults = [(r"POST .*\?uploadId", s3_error(200, "InvalidPart"))]
        self.fails("InvalidPart", "create", self.target, "--keep=1")
        self.assertEqual((self.uploads, self.states(self.target)), (set(), ["complete"]))

        def stalled_backup() -> subprocess.Popen:
            arrived = proxy.stall(lambda exchange: "partNumber=2" in exchange.path)
            self.stored.clear()
            process = self.start_backup("create", self.target)
            self.assertTrue(arrived.wait(TIMEOUT_SECONDS))
            # The file appears in the server's directory before its upload has ended.
            wait_until("the other file", lambda: "cluster.snapshot" in self.stored
                       and len(list(folder.glob("*/cluster.snapshot"))) == 2)
            return process

        folder = self.store.bucket / self.prefix
        process = stalled_backup()
        process.terminate()
        self.assertEqual((process.wait(TIMEOUT_SECONDS), self.uploads), (1, set()))
        process = stalled_backup()
        process.kill()
        process.wait()
        self.assertEqual((self.pruned(self.target, "--keep=1"), len(self.uploads)), ([], 1))
        self.assertEqual(self.states(self.target), ["complete", "incomplete"])
        wait_until("the removal", lambda: make_old(folder) or self.pruned(self.target, "--keep=1"))
        self.assertEqual((self.uploads, self.states(self.target)), (set(), ["complete"]))
        self.assertEqual(self.backup("verify", self.target)["name"], earlier)

    def test_a_listing_of_several_pages_is_read_to_its_end(self) -> None:
        folder = self.store.bucket / self.prefix / self.create(self.target)
        for number in range(1001):
            (folder / f"0-foreign-{number}").touch()
        self.use_proxy()
        self.faults = [(".*continuation-token", Exchange.forward)]
        wait_until("the second page", lambda: self.states(self.target) == ["complete"] and not self.faults)
