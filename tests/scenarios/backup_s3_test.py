# SPDX-License-Identifier: BSD-3-Clause
"""`quorate backup` with a local S3 server, and with the faults of real stores in front of it."""
import base64
import hashlib
import os
import re
import subprocess
import time
import urllib.parse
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


def redirect_to(url: str) -> Callable[[Exchange], Response]:
    def respond(exchange: Exchange) -> Response:
        response = s3_error(307, "TemporaryRedirect")(exchange)
        response.headers["Location"] = url + exchange.path
        return response
    return respond


def assumed_role(token: str, seconds: int) -> Response:
    expiration = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))
    return reply(200, f"""<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
        <AccessKeyId>access</AccessKeyId><SecretAccessKey>se/cr+et</SecretAccessKey>
        <SessionToken>{token}</SessionToken><Expiration>{expiration}</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>""")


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

    def create(self, *arguments: object, **environment: str) -> str:
        has_key = any(str(one).startswith("--key-file") for one in arguments)
        return super().create(*arguments, *([] if has_key else ["--unencrypted"]), **environment)

    def fails(self, message: str, *arguments: object, code: int = 1, **environment: str) -> None:
        consent = ["--unencrypted"] if arguments[0] == "create" and "--key-file" not in str(arguments) else []
        super().fails(message, *arguments, *consent, code=code, **environment)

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

    def test_redirects_are_followed_and_a_cut_body_is_sent_again(self) -> None:
        elsewhere = redirect_to(self.environment["AWS_ENDPOINT_URL"])
        proxy = self.use_proxy()
        self.faults = [(".*partNumber=1", s3_error(400, "IncompleteBody")), (".*partNumber=1", elsewhere),
                       ("PUT .*manifest", s3_error(307, "TemporaryRedirect"))]
        self.create(self.target)
        self.assertEqual(self.faults, [])
        proxy.respond = elsewhere
        self.backup("verify", self.target)
        proxy.respond = redirect_to(proxy.url)
        self.fails("redirects more than 5 times", "list", self.target)

    def test_a_bucket_that_demands_encryption_checksums_and_a_part_size(self) -> None:
        def respond(exchange: Exchange) -> Response:
            creates = exchange.method in ("PUT", "POST") and "uploadId" not in exchange.path
            encryption = [value for name, value in exchange.headers.items() if "side-encryption" in name]
            checksum = base64.b64encode(hashlib.md5(exchange.body).digest()).decode()
            if encryption != (["aws:kms", "alias/backups"] if creates else []):
                return s3_error(403, "AccessDenied")(exchange)
            if exchange.method == "PUT" and exchange.headers.get("content-md5") != checksum:
                return s3_error(400, "InvalidRequest")(exchange)
            sizes.append(len(exchange.body))
            return exchange.forward()

        sizes = []
        self.use_proxy().respond = respond
        super().fails("needs a key", "create", self.target, code=2)
        self.fails("QUORATE_S3_SSE", "create", self.target)
        self.fails("must be AES256", "create", self.target, code=2, QUORATE_S3_SSE="yes")
        self.create(self.target, QUORATE_S3_SSE_KMS_KEY_ID="alias/backups", QUORATE_S3_PART_SIZE="6MiB")
        self.assertEqual(max(sizes), 6 * MIB)

    def expire_during_upload(self, rotate: Callable[[], object]) -> None:
        """From the second part on, the store accepts only the session token "second"."""
        def respond(exchange: Exchange) -> Response:
            nonlocal expired
            if "partNumber=2" in exchange.path and not expired:
                rotate()
                expired = True
            if expired and exchange.headers["x-amz-security-token"] != "second":
                return s3_error(400, "ExpiredToken")(exchange)
            return exchange.forward()

        expired = False
        self.use_proxy().respond = respond
        self.environment |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}

    def test_the_credentials_file_changes_during_a_backup(self) -> None:
        file = self.cluster.path / "rotating"
        profile = "[default]\naws_access_key_id=access\naws_secret_access_key=se/cr+et\naws_session_token="
        file.write_text(profile + "first")
        self.expire_during_upload(lambda: file.write_text(profile + "second"))
        self.create(self.target, AWS_SHARED_CREDENTIALS_FILE=str(file))

    def test_a_web_identity_is_renewed_with_the_current_token(self) -> None:
        def assume(exchange: Exchange) -> Response:
            forms.append(dict(urllib.parse.parse_qsl(exchange.body.decode())))
            return responses.pop(0) if responses else assumed_role(forms[-1]["WebIdentityToken"], 3600)

        file = self.cluster.path / "token"
        file.write_text("first\n")
        sts = self.enterContext(Proxy(self.store.connect))
        sts.respond = assume
        self.expire_during_upload(lambda: file.write_text("second"))
        self.environment |= {"AWS_ENDPOINT_URL_STS": sts.url, "AWS_WEB_IDENTITY_TOKEN_FILE": str(file),
                             "AWS_ROLE_ARN": "arn:aws:iam::1:role/a+b", "AWS_ROLE_SESSION_NAME": "nightly",
                             "AWS_SHARED_CREDENTIALS_FILE": "unused"}
        forms, responses = [], [reply(503, "")]
        self.create(self.target)
        self.assertEqual([form.pop("WebIdentityToken") for form in forms], ["first", "first", "second"])
        self.assertEqual(forms[0], {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15",
                                    "RoleArn": "arn:aws:iam::1:role/a+b", "RoleSessionName": "nightly"})

        # The store rejects nothing here, so only the expiration causes the renewal.
        forms, responses = [], [assumed_role("second", 0)]
        self.assertEqual((self.states(self.target), len(forms)), (["complete"], 2))
        responses = [reply(403, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>")]
        self.fails("AccessDenied; check AWS_ROLE_ARN", "list", self.target)
        self.fails("without AWS_ROLE_ARN", "list", self.target, code=2, AWS_ROLE_ARN="")

    def test_a_restoring_node_reports_an_outage_and_can_be_stopped(self) -> None:
        self.create(self.target)
        proxy = self.use_proxy()
        [node] = self.enterContext(Cluster(1)).nodes
        option = f"--restore-if-empty={self.target}"
        self.faults = [("GET .*shard-0", s3_error(403, "AccessDenied"))]
        self.assertEqual(node.start(option, **self.environment).process.wait(TIMEOUT_SECONDS), 1)
        self.assertEqual(node.start().process.wait(TIMEOUT_SECONDS), 1)
        self.assertIn("a restore was interrupted", node.log())

        arrived = proxy.stall(lambda exchange: "shard-0" in exchange.path)
        stalling, proxy.respond = proxy.respond, s3_error(503, "ServiceUnavailable")
        node.start(option, **self.environment)
        wait_until("the report", lambda: "waiting for the store" in node.log())
        proxy.respond = stalling
        self.assertTrue(arrived.wait(TIMEOUT_SECONDS))
        node.process.terminate()
        self.assertEqual(node.process.wait(20), 0)
        node.start(option, **self.environment).wait_until_ready()
        self.assertEqual(node.ok("GET", "/kv/outside" + WAIT).body, b"saved")

    def test_each_step_of_a_restore_downloads_a_file_once(self) -> None:
        self.create(self.target)
        paths = []
        self.use_proxy().respond = lambda exchange: paths.append(exchange.path) or exchange.forward()
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.start(f"--restore={self.target}", **self.environment)
        self.backup("restore", self.target, TMPDIR="/absent")
        self.assertEqual([path.rpartition("/")[2] for path in paths if path.endswith(".snapshot")],
                         ["cluster.snapshot", "shard-0.snapshot", "shard-0.snapshot"])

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
            process = self.start_backup("create", self.target, "--unencrypted")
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
