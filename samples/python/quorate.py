#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""A Quorate client in one file that needs only the standard library.

    cluster = Cluster("127.0.0.1:8101", "127.0.0.1:8102")
    cluster.append("k", {"any": "JSON"})          # the entry's index
    cluster.put("greeting", b"hello")             # the revision
    cluster.get("greeting")                       # b"hello", or None
    for entry in cluster.log(): ...               # (index, key, value)
    for revision, events in cluster.watch("conf/"): ...
    with cluster.lock("nightly") as lock: ...     # lock.held, lock.token
    users = cluster.create_keyspace("users")      # sharded; or cluster.keyspace("users")
    users.put("{alice}/cart", b"3")               # and get, delete, txn, keys, watch, append, log
    orders = cluster.actor("orders")              # a replicated actor
    orders.call("Status", {"order": "o1"})        # the response; see also call_and_wait
    orders.consume("mailer", ["Paid"], print)     # runs a worker
    cluster.pool("renderer").call("Render", {})   # an instance's response
    checkout = cluster.workflow("checkout")       # start, signal, result, serve and more

A request that fails at one node is retried at the next. Writes carry an idempotency key, so none is executed
twice.
"""
from __future__ import annotations

import abc
import argparse
import base64
import collections
import contextlib
import copy
import dataclasses
import datetime
import errno
import http.client
import importlib
import ipaddress
import json
import logging
import math
import os
import re
import select
import signal
import socket
import ssl
import sys
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable, Coroutine, Generator, Iterable, Iterator, Mapping
from queue import Empty, SimpleQueue
from typing import Any, Optional

__all__ = ["Actor", "Cluster", "Event", "Keyspace", "KeyspaceWatch", "Lock", "LockLost", "Pending", "Pool",
           "Refused", "RunFailed", "Task", "TaskCancelled", "TaskDeferred", "TaskRejected", "UnknownOutcome",
           "Unreachable", "Workflow"]
__version__ = "0.7.0"

_log = logging.getLogger("quorate")
_FROM_ENVIRONMENT: Any = object()
_STREAM_SILENCE_SECONDS = 20  # A node writes to an idle stream at least every 15 s.
_BUILT_IN = {"X-Quorate-Endpoint": "built-in"}  # Passes by a custom endpoint of the same path.
_AUTOMATIC_KEY = "quorate-auto:"  # Begins an idempotency key that only this client's retries use.
_SHARDS_MAX = 1024
_WATCH_QUEUE_MAX = 64  # The revisions that a watch of a keyspace reads ahead, beside one for each shard.
_LOCK_CHECK_SECONDS = 0.25
_LOCK_RETRY_SECONDS = 0.1
_KEYSPACE_POLL_SECONDS = 0.1
_WAIT_SECONDS_MIN = 0.5  # A command gets this long, however short the wait for its result is.
_RESULT_SECONDS_MAX = 10  # One node gets this much of the wait for a run.
_RESPONSE_SECONDS = 30  # The default wait for the response to a signal.
_PENDING_WAITS_MAX = 1024  # A client remembers the positions of this many.
_WORKER_POLL_SECONDS = 0.1
_WORKER_RETRY_SECONDS = 0.25
_WARNING_SECONDS = 60
_CURSOR_SECONDS = 0.05  # The shortest time between two writes of a cursor.
_BUSY_SECONDS = 10  # Workers share the shards that had an event within this time.
_QUEUED_EVENTS_MAX = 64  # For each shard and thread.
_JOBS_MAX = 1024  # A worker reads this many events beyond a shard's cursor.
_SETTLING_SECONDS = 3  # After its share has changed, a worker expects more changes for this long.
_WATCHERS_PER_SHARD = 4  # About this many workers ask for a shard whenever its lease could have ended.
_LONG_EVENT_SECONDS = 1  # The hand-over of a shard waits for a longer event without holding up others.
_CLAIM_SECONDS = 1.5  # One node gets this long for a claim, so that a frozen one does not use up the lease.
_TASK_WAIT_SECONDS = 4  # One node gets this much of an idle worker's wait.
_LEVEL_CHECK_SECONDS = 2  # A worker asks this often whether a cluster has got task queues.
_POOL_IDLE_SECONDS = 1  # A node might close an older connection just as a call is sent on it.
_LEASE_MARGIN = 0.2  # The fraction of the TTL that a holder has left to stop its work.
# Stream errors that another node would repeat, with their HTTP status.
_FINAL_STREAM_ERRORS = {"invalid_command": 400, "unauthenticated": 401, "forbidden": 403, "compacted": 410,
                        "future_revision": 416, "bad_parameter": 400, "cross_shard": 400,
                        "no_such_keyspace": 404, "precondition_failed": 412}
# The cluster stores these results under the idempotency key, so they also hold for earlier attempts.
_STORED_ERRORS = {"invalid_command", "no_such_key", "no_such_lease", "lease_exists", "compacted",
                  "precondition_failed", "future_revision", "idempotency_mismatch", "cross_shard"}
# With the status 429 or 503, these say that a call of a pool was not executed.
_NOT_EXECUTED = {"no_quorum", "overloaded", "no_instance", "shutting_down", "moved", "not_founded"}


class Refused(Exception):
    """The request was rejected and not executed. `status` is the HTTP status and `error` the error code.

    `shards` is the keyspace's number of shards if the request has named another or none, and otherwise None.
    """

    def __init__(self, status: int, answer: Mapping[str, Any]) -> None:
        self.status, self.error = status, answer.get("error", "")
        self.shards: int | None = answer.get("shards") if status == 412 else None
        super().__init__(answer.get("message", str(status)))


class Unreachable(Exception):
    """No node served the request in time. It was not executed, unless this is an `UnknownOutcome`."""


class UnknownOutcome(Unreachable):
    """The write may have been executed, or may be later."""


def _is_not_executed(failure: Exception) -> bool:
    """A handler that passes on such an error uses no attempt."""
    return isinstance(failure, Unreachable) and not isinstance(failure, UnknownOutcome)


class _NodeLost(UnknownOutcome):
    """The node that had the call did not report its outcome."""


class LockLost(Exception):
    """The lock was lost, so another client may hold it."""


class RunFailed(Exception):
    """A run has ended without a result. `status` is "failed", "cancelled" or "terminated"."""

    def __init__(self, status: str, reason: str) -> None:
        self.status, self.reason = status, reason
        super().__init__(status, reason)

    def __str__(self) -> str:
        return f"the run has ended as {self.status}" + (self.reason and f": {self.reason}")


class TaskRejected(Exception):
    """Raised by the handler of a task to fail its step at once, instead of having the task repeated."""


class TaskCancelled(Exception):
    """Raised by a heartbeat if the run has cancelled the task, or no longer waits for this attempt."""


class TaskDeferred(Exception):
    """Raised by the handler of a task whose outcome another process reports later, with its token."""


class Pending(TimeoutError):
    """The command or signal was executed, but its result has not arrived."""

    def __init__(self, message: str, idempotency_key: str = "",
                 resume: Callable[[float], Any] | None = None) -> None:
        self.idempotency_key, self._resume = idempotency_key, resume
        super().__init__(message)

    def __reduce__(self) -> tuple[type[Pending], tuple[str, str]]:
        return type(self), (str(self), self.idempotency_key)  # A connection cannot be pickled.

    def wait(self, timeout: float = 30.0) -> Any:
        """Waits on without executing the command again. Raises Refused if the result can never be read."""
        if not self._resume:
            raise ValueError("this wait began in another process; repeat the call with its idempotency_key")
        return self._resume(timeout)


_STREAM_FAILURES = (OSError, ValueError, http.client.HTTPException, Unreachable)


def _read_bytes(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError as error:
        raise type(error)(f"{path} cannot be read: {error.strerror}") from None


def _read_text(path: str) -> str:
    """Reads a UTF-8 text file, with or without a byte order mark."""
    content = _read_bytes(path)
    # ASCII text in a wider encoding is valid UTF-8, but full of null characters.
    if b"\0" not in content:
        with contextlib.suppress(UnicodeDecodeError):
            return content.decode("utf-8-sig")
    raise ValueError(f"{path} is not UTF-8 text; save it as UTF-8")


def _unquote(text: str) -> str:
    """Removes quotes or a trailing comment."""
    if match := re.match(r'"((?:\\.|[^"\\])*)"', text):
        escapes = {"t": "\t", "n": "\n", "r": "\r", "v": "\v"}
        return re.sub(r"\\(.)", lambda escape: escapes.get(escape[1], escape[1]), match[1])
    if match := re.match(r"'([^']*)'", text):
        return match[1]
    return re.split(r"\s#", text)[0].strip()


def _read_curl_config(path: str) -> dict[str, str]:
    """Returns the options of a curl config file by their long names."""
    options = {}
    for line in _read_text(path).splitlines():
        if line.startswith("-----BEGIN"):
            raise ValueError(f"{path} is a PEM file, not a curl config file such as certs/curl.conf")
        if match := re.match(r"\s*-{0,2}([\w-]+)[\s=:]+(\S.*)", line):
            name = {"E": "cert", "u": "user", "H": "header"}.get(match[1], match[1])
            value = _unquote(match[2])
            if name == "header" and re.match(r"(?i)authorization:\s*bearer\s", value):
                name, value = "oauth2-bearer", value.split()[-1]
            if name in ("cacert", "cert", "key", "crlfile"):
                value = os.path.expanduser(value)
                beside = os.path.join(os.path.dirname(path), value)
                value = beside if not os.path.exists(value) and os.path.exists(beside) else value
            options[name] = value
    return options


def _read_token(path: str) -> str:
    for line in _read_text(path).splitlines():
        if line.strip() and not line.strip().startswith("#"):
            return re.sub(r"(?i)^bearer\s+", "", _unquote(line.strip()))
    raise ValueError(f"{path} contains no token")


def _read_identity(identity: str, with_token: bool) -> dict[str, str]:
    """Returns the equivalent curl options."""
    if not any(os.path.exists(identity + extension) for extension in (".pem", ".token")):
        identity = re.sub(r"\.(pem|key|token|)$", "", identity)
    options = {"cacert": os.path.join(os.path.dirname(identity), "ca.pem")}
    if with_token:
        return options
    if os.path.exists(identity + ".token") and not os.path.exists(identity + ".pem"):
        return {**options, "oauth2-bearer": _read_token(identity + ".token")}
    return {**options, "cert": identity + ".pem", "key": identity + ".key"}


def _credential(value: str | None, name: str) -> str | None:
    """A setting that was made from an unset variable must not fall back to another credential."""
    if value == "":
        raise ValueError(f"{name} is empty; give it a value, or leave it out")
    return value


def _der_elements(content: bytes) -> list[tuple[int, bytes]]:
    """Splits DER into tags and contents."""
    elements, at = [], 0
    while at < len(content):
        tag, size, at = content[at], content[at + 1], at + 2
        if size > 0x7F:
            size, at = int.from_bytes(content[at:at + size - 0x80], "big"), at + size - 0x80
        elements.append((tag, content[at:at + size]))
        at += size
    return elements


def _signed_fields(der: bytes) -> list[tuple[int, bytes]]:
    """Returns the fields of a certificate or a revocation list (RFC 5280)."""
    return _der_elements(_der_elements(_der_elements(der)[0][1])[0][1])


def _revoked_certificates(path: str) -> set[tuple[bytes, bytes]]:
    """Returns the issuers and serial numbers in a file of revocation lists.

    The ssl module can only demand a current list of every CA, which would lock clients out.
    """
    revoked: set[tuple[bytes, bytes]] = set()
    lists = re.findall(rb"-----BEGIN X509 CRL-----(.*?)-----END", _read_bytes(path), re.DOTALL)
    if not lists:
        raise ValueError(f"{path} contains no revocation list in PEM format")
    try:
        for text in lists:
            fields = _signed_fields(base64.b64decode(text))
            _, issuer, *entries = (content for tag, content in fields if tag == 0x30)
            for _, entry in _der_elements(b"".join(entries)):
                revoked.add((issuer, _der_elements(entry)[0][1]))
    except (IndexError, ValueError):
        raise ValueError(f"{path} contains a revocation list that cannot be read") from None
    return revoked


def _check_not_revoked(connection: Any, revoked: set[tuple[bytes, bytes]]) -> None:
    """Raises SSLCertVerificationError. Python shows a whole chain only from 3.13 on."""
    whole_chain = getattr(connection, "get_verified_chain", None)
    for der in whole_chain() if whole_chain else [connection.getpeercert(True)]:
        serial, _, issuer, *_ = (content for tag, content in _signed_fields(der) if tag != 0xA0)
        if (issuer, serial) in revoked:
            error = ssl.SSLCertVerificationError()
            error.verify_message = "certificate revoked"
            raise error


def _tls_context(ca: str | None, certificate: str | None, key: str | None,
                 crl: str | None = None) -> ssl.SSLContext:
    for path in filter(None, (ca, certificate, key, crl)):
        _read_bytes(path)  # The ssl module does not say which file is missing.
    try:
        context = ssl.create_default_context(cafile=ca)
    except ssl.SSLError as error:
        raise ValueError(f"{ca} contains no CA certificate in PEM format: {error.reason}") from None
    partial_chain = getattr(ssl, "VERIFY_X509_PARTIAL_CHAIN", 0x80000)
    if crl:
        try:
            context.load_verify_locations(crl)
        except ssl.SSLError as error:
            raise ValueError(f"{crl} contains no revocation list in PEM format: {error.reason}") from None
        # As in curl, the chain must reach its root, and each CA needs a current list.
        context.verify_flags = context.verify_flags & ~partial_chain | ssl.VERIFY_CRL_CHECK_CHAIN
    else:
        # The CA file may hold an intermediate CA, which OpenSSL's X509_V_FLAG_PARTIAL_CHAIN allows.
        context.verify_flags |= partial_chain
    if certificate:
        try:
            # The empty password prevents a prompt.
            context.load_cert_chain(certificate, key, password="")
        except ssl.SSLError as error:
            raise ValueError(f"{certificate} and {key or certificate} are not a certificate and its "
                             f"unencrypted key in PEM format: {error.reason or error}") from None
    return context


def _automatic_key(made: float | None = None) -> str:
    """The cluster refuses a copy that is older than its memory. A time of 0 turns that check off."""
    return f"{_AUTOMATIC_KEY}{round(1000 * (time.time() if made is None else made))}:{uuid.uuid4().hex}"


def _is_new_automatic_key(key: str) -> bool:
    """False for one that an earlier call may have sent, such as that of `Pending`."""
    made = re.match(_AUTOMATIC_KEY + r"(\d+):", key)
    return made is not None and abs(time.time() - int(made[1]) / 1000) < 1


class _ClusterPin:
    """Keeps a client and its copies with the cluster that has answered first.

    A restored copy has the same cluster ID and another lineage. The client follows that only at an endpoint
    that has served the earlier one, because then the cluster was recovered in place.
    """

    def __init__(self) -> None:
        self.identity = "*"
        self.foreign: set[str] = set()  # The endpoints that have last answered for another cluster.
        self._served_by: set[str] = set()
        self._lock = threading.Lock()

    def note(self, node: str, identity: str) -> None:
        with self._lock:
            is_recovery = node in self._served_by and identity.split("-")[0] == self.identity.split("-")[0]
            if identity != self.identity and (self.identity == "*" or is_recovery):
                self.identity, self._served_by = identity, set()
            if identity == self.identity:
                self._served_by.add(node)
                self.foreign.discard(node)
            else:
                self.foreign.add(node)


def _split_endpoint(text: str) -> tuple[str, str, int]:
    """Returns the scheme, which may be empty, the host and the port."""
    with contextlib.suppress(ValueError):
        url = urllib.parse.urlsplit(text if "://" in text else "//" + text)
        port = {"http": 80, "https": 443}.get(url.scheme) if url.port is None else url.port
        extra = url.path.strip("/") or url.query or url.fragment or "@" in url.netloc
        if url.scheme in ("", "http", "https") and url.hostname and port and not extra:
            return url.scheme, url.hostname, port
    with contextlib.suppress(ValueError):
        host, _, digits = text.rpartition(":")
        if 0 < int(digits) < 65536:
            return "", str(ipaddress.IPv6Address(host)), int(digits)
    raise ValueError(f"{text!r} is not a valid endpoint: use host:port or https://host:port")


def _quote(text: str | bytes) -> str:
    return urllib.parse.quote(text, safe="")


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def _error_in(status: int, content: bytes) -> dict[str, Any]:
    """Returns a node's error object, or a substitute without "error" for a proxy's response."""
    with contextlib.suppress(ValueError):
        error = json.loads(content)
        if isinstance(error, dict) and isinstance(error.get("error"), str) and "message" in error:
            if error["error"] == "tls_required":
                error["message"] += " Set QUORATE_CURL_CONF or QUORATE_IDENTITY."
            return error
    return {"message": f"HTTP status {status} {http.client.responses.get(status, '')}".strip()}


def _tls_rejection(error: Exception) -> str | None:
    """Explains a failed TLS handshake, which a retry would not fix. Returns None for other errors."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the node's TLS certificate is not accepted: {error.verify_message}"
    reason = (error.reason or "") if isinstance(error, ssl.SSLError) else ""
    if "ALERT" in reason and ("CERTIFICATE" in reason or "UNKNOWN_CA" in reason):
        return "the node rejected the client's TLS certificate: " + reason.lower().replace("_", " ")
    if reason in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"):
        return "this port does not use TLS"
    return None


def _server_sent_events(response: http.client.HTTPResponse) -> Iterator[dict[str, str]]:
    """Yields the fields of each complete event. A keep-alive comment has none."""
    event: dict[str, str] = {}
    for line in response:
        name, _, value = line.decode(errors="replace").rstrip("\r\n").partition(":")
        if name:
            event[name] = event.get(name, "") + value.strip()
        elif line in (b"\n", b"\r\n"):
            yield event
            event = {}


def _protobuf_as_json(value: Any) -> Any:
    """The `default` of json.dumps for messages. Only a program that uses Protobuf has imported it."""
    protobuf = sys.modules.get("google.protobuf.message")
    if protobuf is None or not isinstance(value, protobuf.Message):
        raise TypeError(f"a {type(value).__name__} is neither a JSON value nor a Protobuf message")
    return importlib.import_module("google.protobuf.json_format").MessageToDict(value)


def _message_json(value: Any, allow_nan: bool = True) -> str:
    return json.dumps(value, allow_nan=allow_nan, default=_protobuf_as_json)


def _stream_data(event: Mapping[str, str]) -> Any:
    """Returns the JSON of a server-sent event, or raises the error that it reports."""
    data = json.loads(event.get("data", "{}"))
    if event.get("event") == "error":
        if data.get("error") in _FINAL_STREAM_ERRORS:
            raise Refused(_FINAL_STREAM_ERRORS[data["error"]], data)
        raise Unreachable(data.get("message"))
    return data


class _Store(abc.ABC):
    """The keys, the locks and the log of a cluster or of a keyspace."""

    @abc.abstractmethod
    def ask(self, method: str, path: str, body: bytes | str | None = None,
            fields: Mapping[str, str] = {}) -> tuple[int, http.client.HTTPMessage, bytes]: ...

    @abc.abstractmethod
    def _json(self, method: str, path: str, body: bytes | str | None = None,
              fields: Mapping[str, str] = {}) -> Any: ...

    @abc.abstractmethod
    def _watcher(self) -> Cluster:
        """Returns a client with a connection of its own."""

    def _target(self, path: str) -> str:
        return path

    def _lease_target(self, path: str, key: str) -> str:
        """Returns the target of a request about a lease for `key`."""
        return path

    def append(self, key: str, value: Any) -> int:
        """Appends a JSON value to the log and returns its index."""
        return int(self._json("POST", "/append_log", json.dumps({"key": key, "value": value}))["index"])

    def log(self, start: int | None = None, key: str | None = None) -> Iterator[tuple[int, str, Any]]:
        """Yields the index, key and value of each entry, or of those with `key`, up to the current end.

        In a keyspace, each shard has its own log, so this needs a key or a shard.
        """
        path = "/log?limit=1000" + ("" if key is None else f"&key={_quote(key)}")
        while True:
            page = self._json("GET", path + ("" if start is None else f"&from={start}"))
            for entry in page["entries"]:
                yield entry["index"], self._text(entry, "key"), self._text(entry, "value")
            start = page["next"]
            if start >= page["end"]:
                return

    @staticmethod
    def _text(entry: Mapping[str, Any], name: str) -> Any:
        """Returns a field, as bytes if it is not UTF-8."""
        return entry[name] if name in entry else base64.b64decode(entry.get(name + "_base64", ""))

    @staticmethod
    def _path(key: str | bytes) -> str:
        return "/kv/" + _quote(key)

    def put(self, key: str | bytes, value: bytes | str, content_type: str = "application/octet-stream",
            revision: int | None = None, ttl: float | None = None) -> int:
        """Sets a key, which expires after `ttl` seconds if given, and returns the new revision.

        With `revision`, raises Refused (412) unless the key last changed then; 0 means that it is absent.
        """
        fields = {"Content-Type": content_type}
        if revision is not None:
            fields.update({"If-Match": f'"{revision}"'} if revision else {"If-None-Match": "*"})
        path = self._path(key) + ("" if ttl is None else f"?ttl_ms={round(ttl * 1000)}")
        return int(self._json("PUT", path, value, fields)["revision"])

    def get(self, key: str | bytes) -> bytes | None:
        """Returns the value, or None if the key does not exist."""
        status, _, content = self.ask("GET", self._path(key), None, _BUILT_IN)
        if status == 200:
            return content
        error = _error_in(status, content)
        if error.get("error") != "no_such_key":
            raise Refused(status, error)
        return None

    def delete(self, key: str | bytes) -> int:
        """Returns the number of keys deleted."""
        return int(self._json("DELETE", self._path(key))["deleted"])

    def txn(self, transaction: Mapping[str, Any]) -> Any:
        """Runs a transaction in the format of POST /txn and returns the response."""
        return self._json("POST", "/txn", json.dumps(transaction))

    def keys(self, prefix: str | bytes = "") -> Iterator[tuple[str | bytes, str | bytes]]:
        """Yields the keys and values of one revision, in order.

        In a keyspace, a prefix without a whole tag merges all shards, each at a revision of its own.
        """
        after = ""
        while after is not None:
            query = {"prefix": prefix, "limit": 1000, **({"after": after} if after else {})}
            page = self._json("GET", "/kv?" + urllib.parse.urlencode(query, quote_via=urllib.parse.quote))
            for entry in page["entries"]:
                yield self._text(entry, "key"), self._text(entry, "value")
            after = page.get("next")

    def watch(self, prefix: str | bytes = "", start: int | None = None,
              key: str | bytes | None = None) -> Iterator[tuple[int, list[Any]]]:
        """Yields (revision, events) for each change from revision `start` on, by default from this call on.

        Watches the keys with `prefix`, or one `key`. In a keyspace, a prefix needs a whole tag or a shard;
        `watch_all` takes any.
        Each event comes once and in order, across node failures and moves; a very large revision comes in
        several parts. An outage is logged and waited out. Raises Refused if access is denied, the history is
        compacted or begun again, or the keyspace is dropped, and Unreachable if no node serves the watch in
        the first place.
        """
        if prefix and key is not None:
            raise ValueError("a watch takes a prefix or a key, not both")
        selection = f"prefix={_quote(prefix)}" if key is None else f"key={_quote(key)}"
        own = self._watcher()
        resumed = start is None
        if start is None:
            with own:
                if key is None:
                    page = own._json("GET", self._target(f"/kv?{selection}&limit=1&keys_only=true"))
                    start = int(page["revision"])
                else:
                    status, headers, content = own.ask("GET", self._target(self._path(key)), None, _BUILT_IN)
                    if "X-Quorate-Revision" not in headers:
                        raise Refused(status, _error_in(status, content))
                    start = int(headers["X-Quorate-Revision"])
            start += 1
        return own._follow(self._target(f"/watch?{selection}"), max(start, 1), resumed)

    def lock(self, name: str, ttl: float = 10.0, timeout: float | None = None,
             on_lost: Callable[[str], object] | None = None) -> Lock:
        """Waits for the lock `name` and returns it. See `elect` for the arguments."""
        return self.elect(name, "held", ttl, timeout, on_lost)

    def elect(self, name: str, value: bytes | str, ttl: float = 10.0, timeout: float | None = None,
              on_lost: Callable[[str], object] | None = None) -> Lock:
        """Waits to become the leader and publishes `value`, which others read with `get(name)`.

        ttl: Seconds until a dead holder loses the key, from 2 to 86400.
        timeout: Seconds until TimeoutError is raised. By default, waits for the holder and through outages.
        on_lost: Called once with the reason, on another thread, if the lock is lost.
        """
        if not 2 <= ttl <= 86_400:
            raise ValueError(f"the TTL must be from 2 to 86400 seconds, not {ttl}")
        deadline = None if timeout is None else time.monotonic() + timeout
        reached = warned = False
        with self._watcher() as own:
            # One silent node must not use up the lease.
            own.timeout = min(own.timeout, ttl / 8)
            while True:
                try:
                    free = self.get(name) is None
                    reached, warned = True, False
                    if free and (lock := Lock._try_acquire(own._copy(), self, name, value, ttl, on_lost)):
                        return lock
                except Unreachable as failure:
                    if not reached:
                        raise
                    if not warned:
                        _log.warning("quorate: still waiting for the lock %r; %s", name, failure)
                    warned = True
                if deadline is not None and time.monotonic() >= deadline:
                    raise TimeoutError(f"the lock {name!r} was not acquired within {timeout} s")
                time.sleep(_LOCK_RETRY_SECONDS)


class Cluster(_Store):
    """A connection to a cluster, for use by one thread at a time. Watches and locks have their own."""

    def __init__(self, *nodes: str, patience: float = 10.0, timeout: float = 2.0,
                 identity: str | None = _FROM_ENVIRONMENT, token: str | None = None,
                 config: str | None = None, token_file: str | None = None) -> None:
        """Raises ValueError or OSError if a setting or file is unusable. Connects on first use.

        nodes: HTTP endpoints as URLs or host:port. Default: QUORATE_ENDPOINTS, or 127.0.0.1:8101.
        patience: Seconds after which a request is no longer retried.
        timeout: Seconds that one node gets for a request.
        config: A curl config file. Default: QUORATE_CURL_CONF.
        identity: "certs/alice" means alice.pem and alice.key, or alice.token, and ca.pem in that folder.
            Default: QUORATE_IDENTITY. None ignores all credentials in the environment.
        token, token_file: A token to use instead of a certificate. Default: QUORATE_TOKEN_FILE.
        """
        listed = ",".join(nodes) or os.environ.get("QUORATE_ENDPOINTS", "127.0.0.1:8101")
        if not listed:
            raise ValueError("QUORATE_ENDPOINTS is empty; give it a value, or leave it out")
        self.nodes = listed.replace(",", " ").split() or [listed]
        self.patience, self.timeout = patience, timeout
        self.at = 0  # The index of the node to try first.
        self.open: http.client.HTTPConnection | None = None
        self._stream_socket: Any = None  # Lets another thread interrupt this copy's stream.
        self._streamed = False  # Whether a node has accepted this copy's watch.
        self._waits: dict[object, _Wait] = {}  # The pending ones, by their calls' arguments.

        self._pin = _ClusterPin()

        for name, value in ("config", config), ("token", token), ("token_file", token_file):
            _credential(value, name)
        if identity is _FROM_ENVIRONMENT:
            identity = None if config else _credential(os.environ.get("QUORATE_IDENTITY"), "QUORATE_IDENTITY")
            # The shell's other variables must not turn a program with an identity into another user.
            if not identity:
                config = config or _credential(os.environ.get("QUORATE_CURL_CONF"), "QUORATE_CURL_CONF")
                token_file = token_file or _credential(os.environ.get("QUORATE_TOKEN_FILE"),
                                                       "QUORATE_TOKEN_FILE")
        if _credential(identity, "identity"):
            options = _read_identity(str(identity), with_token=bool(token or token_file))
        else:
            options = _read_curl_config(config) if config else {}
        self.token = token or (_read_token(token_file) if token_file else options.get("oauth2-bearer"))
        if self.token and not re.fullmatch(r"\s*[!-~]+\s*", self.token):
            raise ValueError("the token contains spaces or characters that are not ASCII")
        self._password = options.get("user")
        certificate = None if self.token else options.get("cert")

        endpoints = [_split_endpoint(node) for node in self.nodes]
        self._tls_by_default = bool(options.get("cacert") or certificate)
        self.tls = None
        # A list that the options name is checked as curl does.
        beside = os.path.join(os.path.dirname(options.get("cacert", "")), "crl.pem")
        has_default_list = "cacert" in options and "crlfile" not in options and os.path.exists(beside)
        self._revoked = _revoked_certificates(beside) if has_default_list else set()
        if self._tls_by_default or any(scheme == "https" for scheme, _, _ in endpoints):
            key = options.get("key") if certificate else None
            self.tls = _tls_context(options.get("cacert"), certificate, key, options.get("crlfile"))
        for scheme, host, _ in endpoints:
            if (self.token or self._password) and not self._uses_tls(scheme) and not _is_loopback(host):
                raise ValueError(f"refusing to send a password or token to {host} without TLS: "
                                 "use an https:// endpoint and the cluster's CA")

    def close(self) -> None:
        """Closes the connection. The next request opens a new one."""
        if self.open:
            self.open.close()
        self.open = None

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _copy(self) -> Cluster:
        other = copy.copy(self)
        other.open = None
        return other

    def _uses_tls(self, scheme: str) -> bool:
        return scheme == "https" if scheme else self._tls_by_default

    def _next(self) -> None:
        self.close()
        self.at = (self.at + 1) % len(self.nodes)

    def _connect(self) -> http.client.HTTPConnection:
        # The node reports its own timeout first.
        seconds = self.timeout + min(self.timeout, 1)
        if self.open and self.open.sock:
            self.open.sock.settimeout(seconds)
            # An idle connection is readable if the node has closed it. A write on it would be in doubt.
            poll = select.poll() if hasattr(select, "poll") else None
            if poll:
                poll.register(self.open.sock, select.POLLIN)
            if not (poll.poll(0) if poll else select.select([self.open.sock], [], [], 0)[0]):
                return self.open
        self.close()
        scheme, host, port = _split_endpoint(self.nodes[self.at])
        if self._uses_tls(scheme):
            self.open = http.client.HTTPSConnection(host, port, timeout=seconds, context=self.tls)
        else:
            self.open = http.client.HTTPConnection(host, port, timeout=seconds)
        self.open.connect()
        if self._revoked and self._uses_tls(scheme):
            try:
                _check_not_revoked(self.open.sock, self._revoked)
            except BaseException:
                self.close()
                raise
        return self.open

    def _send(self, connection: http.client.HTTPConnection, method: str, path: str, body: bytes | None,
              fields: Mapping[str, str]) -> http.client.HTTPResponse:
        headers = {"User-Agent": "quorate-python", "X-Quorate-Cluster": self._pin.identity, **fields}
        if self.token:
            headers["Authorization"] = "Bearer " + self.token.strip()
        elif self._password:
            headers["Authorization"] = "Basic " + base64.b64encode(self._password.encode()).decode()
        # A node that rejects a request early closes the connection, and its response says why.
        with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
            connection.request(method, path, body, headers)
        response = connection.getresponse()
        if identity := response.getheader("X-Quorate-Cluster"):
            self._pin.note(self.nodes[self.at], identity)
        return response

    def ask(self, method: str, path: str, body: bytes | str | None = None,
            fields: Mapping[str, str] = {}) -> tuple[int, http.client.HTTPMessage, bytes]:
        """Sends a request to one node after another. Returns the final status, headers and body."""
        writes = method not in ("GET", "HEAD", "OPTIONS")
        if writes:
            fields = {"Idempotency-Key": _automatic_key(), **fields}
        return self._ask(method, path, body, fields, writes)

    def _ask(self, method: str, path: str, body: bytes | str | None, fields: Mapping[str, str],
             writes: bool) -> tuple[int, http.client.HTTPMessage, bytes]:
        if not re.fullmatch("/actors|/keyspaces/[^/]+/watch", path):  # These take no timeout.
            timeout_ms = min(max(int(self.timeout * 1000), 1), 60_000)
            path += ("&" if "?" in path else "?") + f"timeout_ms={timeout_ms}"
        payload = body.encode() if isinstance(body, str) else body
        deadline = time.monotonic() + self.patience
        reasons: dict[str, str] = {}
        rejected_by: set[str] = set()
        in_doubt = False
        has_new_key = _is_new_automatic_key(fields.get("Idempotency-Key", ""))
        while True:
            node, sent = self.nodes[self.at], False
            try:
                connection = self._connect()
                sent = True
                response = self._send(connection, method, path, payload, fields)
                status, content = response.status, response.read()
            except (OSError, http.client.HTTPException) as failure:
                rejection = _tls_rejection(failure)
                reasons[node] = rejection or f"{type(failure).__name__}: {failure}"
                if rejection:
                    rejected_by.add(node)
                in_doubt = in_doubt or (writes and sent and not rejection)
            except BaseException:
                self.close()  # The response would be mistaken for that of the next request.
                raise
            else:
                error = _error_in(status, content) if status >= 300 else {}
                reasons[node] = error.get("message", "")
                if error.get("error") == "idempotency_expired" and has_new_key and not in_doubt:
                    # This machine's clock is slow.
                    fields, has_new_key = {**fields, "Idempotency-Key": _automatic_key(0)}, False
                    continue
                if error.get("error") == "wrong_cluster":
                    if response.getheader("X-Quorate-Cluster") != self._pin.identity:
                        rejected_by.add(node)
                elif status not in (429, 500, 502, 503, 504):
                    if not (in_doubt and error) or error.get("error") in _STORED_ERRORS:
                        return status, response.headers, content
                    break  # This attempt was rejected, but an earlier one may have been executed.
                # Only a node can promise that a request was not executed; a proxy cannot.
                promised = status == 429 or (status in (421, 503) and "error" in error)
                in_doubt = in_doubt or (writes and not promised)
            self._next()
            if time.monotonic() >= deadline or rejected_by.issuperset(self.nodes):
                break
            time.sleep(0.02)
        details = "; ".join(f"{node}: {reason}" for node, reason in reasons.items())
        if in_doubt:
            # A node's promise holds for one attempt only.
            details = re.sub(r"; [^;:]*will not be executed", "", details)
            raise UnknownOutcome(f"the request may have been executed, or may be later; {details}")
        raise Unreachable(f"no node served the request; {details}")

    def _json(self, method: str, path: str, body: bytes | str | None = None,
              fields: Mapping[str, str] = {}) -> Any:
        return self._parse(self.ask(method, path, body, {**_BUILT_IN, **fields}), method != "GET")

    def _parse(self, response: tuple[int, http.client.HTTPMessage, bytes], writes: bool) -> Any:
        status, _, content = response
        if status >= 300:
            raise Refused(status, _error_in(status, content))
        try:
            return json.loads(content)
        except ValueError:
            kind = UnknownOutcome if writes else Unreachable
            raise kind(f"{self.nodes[self.at]} did not respond with JSON; is it a Quorate node?") from None

    def _watcher(self) -> Cluster:
        return self._copy()

    def _follow(self, path: str, start: int, resumed: bool) -> Iterator[tuple[int, list[Any]]]:
        """`resumed` says that the cluster has reported the revision before `start`."""
        delivered = (0, 0)  # A revision, and the number of its events that were yielded.
        served_at, warned = time.monotonic(), False
        while True:
            node, reason = self.nodes[self.at], "the stream ended"
            received = (0, 0)  # Likewise for this stream, which repeats a partly yielded revision.
            # A node waits for a future `from`, but refuses an ID that its cluster has not reached.
            fields = {"Last-Event-ID": str(start - 1)} if resumed else {}
            try:
                with contextlib.closing(self._stream(f"{path}&from={start}", fields=fields)) as events:
                    for event in events:
                        data = _stream_data(event)
                        if data.get("events"):
                            revision, resumed = data["revision"], True
                            before = received[1] if received[0] == revision else 0
                            skipped = delivered[1] - before if delivered[0] == revision else 0
                            received = (revision, before + len(data["events"]))
                            if received > delivered:
                                delivered = received
                                yield revision, data["events"][skipped:]
                        if event.get("id") and int(event["id"]) + 1 >= start:
                            start, resumed = int(event["id"]) + 1, True
                        served_at, warned = time.monotonic(), False
            except _STREAM_FAILURES as failure:
                reason = _tls_rejection(failure) or str(failure) or type(failure).__name__
            self._next()
            if time.monotonic() - served_at > self.patience and not warned:
                if not self._streamed:
                    raise Unreachable(f"no node served the watch; {node}: {reason}")
                _log.warning("quorate: the watch is interrupted and keeps trying; %s: %s", node, reason)
                warned = True
            time.sleep(0.05)

    def _stream(self, path: str, deadline: float = math.inf,
                fields: Mapping[str, str] = {}) -> Generator[dict[str, str], None, None]:
        connection = self._connect()
        socket = self._stream_socket = connection.sock
        with self, self._send(connection, "GET", path, None, {**_BUILT_IN, **fields}) as response:
            if response.status != 200:
                error = _error_in(response.status, response.read())
                if self._pin.foreign.issuperset(self.nodes):  # What the stream waits for is gone.
                    raise Refused(410, {**error, "error": "compacted"})
                if response.status < 500 and response.status not in (408, 421, 429):
                    raise Refused(response.status, error)
                raise Unreachable(error["message"])
            self._streamed = True
            events = _server_sent_events(response)
            while (left := deadline - time.monotonic()) > 0:
                socket.settimeout(min(left, _STREAM_SILENCE_SECONDS))
                if (event := next(events, None)) is None:
                    return
                yield event

    def actor(self, name: str) -> Actor:
        """Returns a handle without contacting the cluster. It uses the keyspace of the actor's class."""
        return Actor(self, name)

    def workflow(self, name: str) -> Workflow:
        """Returns a handle without contacting the cluster. It uses the keyspace of the workflow's class."""
        return Workflow(self, name)

    def pool(self, name: str, timeout: float = 30.0) -> Pool:
        """Returns a handle without contacting the cluster. Each call may take `timeout` seconds."""
        return Pool(self, name, timeout)

    def pools(self) -> list[dict[str, Any]]:
        """Describes all pools and singletons, as GET /pools does."""
        return list(self._json("GET", "/pools")["pools"])

    def keyspace(self, name: str) -> Keyspace:
        """Returns a handle without contacting the cluster."""
        return Keyspace(self, name)

    def keyspaces(self) -> list[dict[str, Any]]:
        """Describes all keyspaces, as `Keyspace.describe` does."""
        return list(self._json("GET", "/keyspaces")["keyspaces"])

    def create_keyspace(self, name: str, shards: int | str | None = None, replicas: int | None = None,
                        machine: str | None = None, protocol: str | None = None) -> Keyspace:
        """Creates a keyspace, or changes the `replicas` or `protocol` of an existing one.

        A new one has by default 12 shards of 3 replicas, the machine "key_value" and the cluster's protocol.
        With shards="auto" it begins with one shard per node, and splits by itself.
        """
        keyspace = self.keyspace(name)
        settings = {"shards": shards, "replicas": replicas, "machine": machine, "protocol": protocol}
        given = {field: value for field, value in settings.items() if value is not None}
        self._json("PUT", keyspace._root, json.dumps(given))
        return keyspace

    def split_keyspace(self, name: str, shards: int | str | None = None, force: bool = False,
                       timeout: float = 600.0) -> None:
        """Gives a keyspace more shards while it serves, and waits until they have taken over.

        shards: The present number times 2, 4, 8 or more. By default twice as many, unless it is splitting.
        force: Split even if that stops workers that state no shard count.
        timeout: Seconds until TimeoutError is raised. The split then continues.
        """
        keyspace = self.keyspace(name)
        if isinstance(shards, str):
            if not shards.isdecimal():
                raise ValueError(f"shards is {shards!r}; it must be a number. "
                                 'To split automatically, call create_keyspace with shards="auto"')
            shards = int(shards)
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout!r}; it must be a number of seconds")
        # The request names the count, so that a retry cannot double again.
        if shards is None:
            before = keyspace.describe()
            shards = int(before["split"]["shards"]) if "split" in before else 2 * len(before["shards"])
        self._json("POST", keyspace._root + "/split" + ("?force=true" if force else ""),
                   json.dumps({"shards": shards}))
        keyspace._wait("is still splitting", lambda now: "split" not in now, timeout)
        after = keyspace.describe()
        if len(after["shards"]) < shards:
            cause = "refused: " + after["split_refusal"] if "split_refusal" in after else "cancelled"
            raise Refused(412, {"error": "precondition_failed",
                                "message": f"the split of the keyspace {name!r} was {cause}"})

    def cancel_split(self, name: str) -> None:
        """Gives up the doublings of a keyspace that have not begun."""
        self._json("DELETE", self.keyspace(name)._root + "/split")

    def drop_keyspace(self, name: str, force: bool = False, timeout: float = 600.0) -> None:
        """Deletes a keyspace and all its data, and waits until its name is free.

        force: Do not wait for the shards to end, for example if one has no majority.
        timeout: Seconds until TimeoutError is raised. The drop then continues.
        """
        keyspace = self.keyspace(name)
        failure = None
        try:
            if self._json("DELETE", keyspace._root + ("?force=true" if force else ""))["status"] == "success":
                return
        except UnknownOutcome as unknown:
            failure = unknown  # A repeated request is refused if the first one has succeeded.
        try:
            keyspace._wait("is still being dropped", lambda now: not now.get("dropping"), timeout)
        except Refused as refused:
            if refused.error == "no_such_keyspace":
                return
            raise UnknownOutcome(f"the keyspace {name!r} may have been dropped; {refused}") from refused
        except Unreachable as outage:
            raise UnknownOutcome(f"the keyspace {name!r} may have been dropped; {outage}") from outage
        # Without a failure, this is a new keyspace of the same name.
        if failure:
            raise failure


class Keyspace(_Store):
    """A sharded state machine, or one of its shards. It uses its cluster's connection and thread.

    Keys with the same tag, as "{alice}/cart" and "{alice}/orders", are in one shard. Revisions and log
    indices count per shard. A request that spans shards raises Refused with the error "cross_shard".
    """

    def __init__(self, cluster: Cluster, name: str, shard: int | None = None,
                 shards: int | None = None) -> None:
        if not name:
            raise ValueError("the name of a keyspace must not be empty")
        self.name = name
        self._cluster, self._shard, self._root = cluster, shard, "/keyspaces/" + _quote(name)
        self._shards = shards

    def shard(self, number: int, shards: int | None = None) -> Keyspace:
        """Returns a handle whose scans, watches and log cover one whole shard.

        shards: The keyspace's number of shards, which is required if it was split. With another count, the
            number means other keys, so requests raise Refused (412) with the current one in `shards`.
        """
        return Keyspace(self._cluster, self.name, number, shards)

    def actor(self, name: str) -> Actor:
        """Returns a handle for the actor in this keyspace, with all its shards."""
        return Actor(self._cluster, name, self.name)

    def workflow(self, name: str) -> Workflow:
        """Returns a handle for the workflow in this keyspace, with all its shards."""
        return Workflow(self._cluster, name, self.name)

    def describe(self) -> dict[str, Any]:
        """Returns the settings and the placement, as GET /keyspaces/NAME. Needs the permission `observe`."""
        return dict(self._cluster._json("GET", self._root))

    def cursor(self, prefix: str | bytes = "") -> str:
        """Returns the current position of all shards. Needs a majority of each, and access to `prefix`.

        A list that is read afterwards and a `watch_all` from this cursor together miss no change.
        """
        return self._place_cursor(self._cluster, prefix, None).text()

    def watch_all(self, prefix: str | bytes = "", cursor: str | None = None) -> KeyspaceWatch:
        """Watches the keys with `prefix` in all shards, after `cursor` or from this call on.

        Raises ValueError for a damaged cursor, and Refused with "no_such_keyspace" for another keyspace's.
        """
        return KeyspaceWatch(self, prefix, None if cursor is None else _Cursor.parse(cursor))

    def _place_cursor(self, cluster: Cluster, prefix: str | bytes, cursor: _Cursor | None) -> _Cursor:
        """Fits `cursor` to the keyspace, or else returns one with the newest revisions."""
        if self._shard is not None:
            raise ValueError("a cursor covers a whole keyspace; use watch for one shard")
        # This refusal describes the keyspace. `describe` would need the permission `observe`.
        status, _, content = cluster.ask("GET", self._root + "/watch", None, _BUILT_IN)
        found = _error_in(status, content)
        if cursor and 0 < found.get("shards", 0) < len(cursor.revisions):
            # The node may not have heard of a split yet. Another count makes it look the keyspace up.
            again = cluster.ask("GET", f"{self._root}/watch?shards={len(cursor.revisions)}", None, _BUILT_IN)
            if (later := _error_in(again[0], again[2])).get("error") == "cross_shard":
                found = later
        if found.get("error") != "cross_shard":
            raise Refused(status, found)
        if cursor:
            return cursor.fitted(found["keyspace_id"], found["shards"])
        newest = _Cursor(found["keyspace_id"], [0] * found["shards"])
        for shard in range(found["shards"]):
            path = f"{self._root}/kv?{newest.select(shard, prefix)}&limit=1&keys_only=true"
            try:
                newest.revisions[shard] = cluster._json("GET", path)["revision"]
            except Refused as refused:
                if refused.shards is None:
                    raise
                return self._place_cursor(cluster, prefix, None)  # The keyspace has just been split.
        return newest

    def shard_of(self, key: str | bytes) -> int:
        """Returns the number of a key's shard. Needs the permission `observe`."""
        return int(self._cluster._json("GET", f"{self._root}?key={_quote(key)}")["shards"][0]["shard"])

    def wait_until_stable(self, timeout: float = 600.0) -> None:
        """Waits until no shard moves or lacks a replica. Raises TimeoutError after `timeout` seconds."""
        self._wait("is not stable", lambda now: bool(now["stable"]), timeout)

    def _wait(self, state: str, finished: Callable[[dict[str, Any]], bool], timeout: float) -> None:
        deadline = time.monotonic() + timeout
        while not finished(now := self.describe()):
            if time.monotonic() >= deadline:
                causes = [f"; shard {one['shard']}: {one['why']}" for one in now["shards"] if one["why"]]
                raise TimeoutError(f"the keyspace {self.name!r} {state} after {timeout} s"
                                   + "".join(causes[:3]))
            time.sleep(_KEYSPACE_POLL_SECONDS)

    def _target(self, path: str) -> str:
        shard = "" if self._shard is None else f"{'&' if '?' in path else '?'}shard={self._shard}"
        count = f"&shards={self._shards}" if shard and self._shards is not None else ""
        return self._root + path + shard + count

    def _lease_target(self, path: str, key: str) -> str:
        return self._target(f"{path}?key={_quote(key)}")

    def _watcher(self) -> Cluster:
        return self._cluster._copy()

    def ask(self, method: str, path: str, body: bytes | str | None = None,
            fields: Mapping[str, str] = {}) -> tuple[int, http.client.HTTPMessage, bytes]:
        """As `Cluster.ask`, with a path within the keyspace, such as "/command?key=alice"."""
        return self._cluster.ask(method, self._target(path), body, fields)

    def _json(self, method: str, path: str, body: bytes | str | None = None,
              fields: Mapping[str, str] = {}) -> Any:
        return self._cluster._json(method, self._target(path), body, fields)


@dataclasses.dataclass
class _Cursor:
    """A keyspace's ID, and the last delivered revision of each shard. The C++ client has the same text."""

    keyspace_id: str
    revisions: list[int]

    @classmethod
    def parse(cls, text: str) -> _Cursor:
        if parts := re.fullmatch(r"([0-9a-f]{16})-([0-9]{1,19}(?:\.[0-9]{1,19})*)-\w+", text.strip()):
            cursor = cls(parts[1], [int(revision) for revision in parts[2].split(".")])
            in_range = all(0 < revision < 2**63 - 1 for revision in cursor.revisions)
            if in_range and len(cursor.revisions) <= _SHARDS_MAX and cursor.text() == parts[0]:
                return cursor
        raise ValueError("the cursor is damaged or incomplete; pass the whole text that a watch has returned")

    def text(self) -> str:
        text = self.keyspace_id + "-" + ".".join(map(str, self.revisions))
        checksum = 2166136261  # FNV-1a
        for byte in text.encode():
            checksum = (checksum ^ byte) * 16777619 % 2**32
        return f"{text}-{checksum:08x}"

    def fitted(self, keyspace_id: str, shards: int) -> _Cursor:
        """Gives each revision to the shard's descendants among `shards`."""
        remedy = "Take a new cursor, and read the keys again."
        if keyspace_id != self.keyspace_id:
            message = f"The cursor belongs to another keyspace, or to an earlier one of this name. {remedy}"
            raise Refused(404, {"error": "no_such_keyspace", "message": message})
        descendants, rest = divmod(shards, len(self.revisions))
        if rest or descendants & (descendants - 1):
            message = f"The cursor has {len(self.revisions)} shards, but the keyspace has {shards}. {remedy}"
            raise Refused(410, {"error": "compacted", "message": message})
        return _Cursor(keyspace_id, [revision for revision in self.revisions for _ in range(descendants)])

    def select(self, shard: int, prefix: str | bytes) -> str:
        """Returns the parameters that name one shard of exactly this keyspace."""
        return (f"prefix={_quote(prefix)}&keyspace_id={self.keyspace_id}"
                f"&shard={shard}&shards={len(self.revisions)}")


class _ShardReaders:
    """Reads each shard's changes into one bounded queue, with a thread and a connection for each shard."""

    def __init__(self, cluster: Cluster, root: str, prefix: str | bytes, cursor: _Cursor) -> None:
        lock = threading.RLock()
        self._has_room, self._has_item = threading.Condition(lock), threading.Condition(lock)
        self._queue: collections.deque[tuple[int, int, list[Any]] | Exception] = collections.deque()
        self._closed = threading.Event()
        self._clients = [cluster._copy() for _ in cursor.revisions]
        try:
            for shard, own in enumerate(self._clients):
                own.at = (own.at + shard) % len(own.nodes)
                path = f"{root}/watch?{cursor.select(shard, prefix)}"
                threading.Thread(target=self._run, args=(own, path, shard, cursor.revisions[shard]),
                                 name="quorate-watch", daemon=True).start()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        with self._has_item:
            self._closed.set()
            self._has_item.notify_all()
            self._has_room.notify_all()
        for own in self._clients:
            if own._stream_socket:
                with contextlib.suppress(OSError):
                    own._stream_socket.shutdown(2)  # SHUT_RDWR

    def take(self) -> tuple[int, int, list[Any]] | Exception:
        with self._has_item:
            self._has_item.wait_for(lambda: self._queue or self._closed.is_set())
            self._has_room.notify()
            return StopIteration() if self._closed.is_set() else self._queue.popleft()

    def _put(self, item: tuple[int, int, list[Any]] | Exception) -> None:
        with self._has_room:
            self._has_room.wait_for(lambda: len(self._queue) < _WATCH_QUEUE_MAX or self._closed.is_set())
            self._queue.append(item)
            self._has_item.notify()

    def _run(self, own: Cluster, path: str, shard: int, revision: int) -> None:
        try:
            self._follow(own, path, shard, revision)
        except Exception as failure:
            self._put(failure)

    def _follow(self, own: Cluster, path: str, shard: int, revision: int) -> None:
        served_at, warned = time.monotonic(), False
        while not self._closed.is_set():
            node, reason = own.nodes[own.at], "the stream ended"
            parts: list[Any] = []  # Those of a large revision wait, because no cursor points between them.
            try:
                with contextlib.closing(own._stream(path, fields={"Last-Event-ID": str(revision)})) as events:
                    for event in events:
                        if self._closed.is_set():
                            return
                        parts += _stream_data(event).get("events", [])
                        if (reached := int(event.get("id") or 0)) > revision:
                            self._put((shard, reached, parts))
                            revision, parts = reached, []
                        served_at, warned = time.monotonic(), False
            except _STREAM_FAILURES as failure:
                if getattr(failure, "errno", None) == errno.EMFILE:
                    raise OSError(errno.EMFILE, "a watch needs an open file per shard; raise ulimit -n")
                reason = _tls_rejection(failure) or str(failure) or type(failure).__name__
            own._next()
            if time.monotonic() - served_at > own.patience and not warned and not self._closed.is_set():
                _log.warning("quorate: the watch of shard %d is interrupted and keeps trying; %s: %s",
                             shard, node, reason)
                warned = True
            self._closed.wait(0.5 if warned else 0.05)


class KeyspaceWatch:
    """Yields (shard, revision, events) for each change in a keyspace, once and in its shard's order.

    An item without events only moves the cursor. A shard without a majority is logged and waited for, while
    the others go on. Refused ends the watch: access is denied, a shard's history is compacted, or the
    keyspace is dropped. Close it, or use it in a `with` block; `close` may be called from any thread.
    """

    def __init__(self, keyspace: Keyspace, prefix: str | bytes, cursor: _Cursor | None) -> None:
        self._readers: _ShardReaders | None = None
        self._closed = False
        self._keyspace, self._prefix = keyspace, prefix
        self._open(cursor)

    def _open(self, cursor: _Cursor | None) -> None:
        with self._keyspace._watcher() as own:
            self._cursor = self._keyspace._place_cursor(own, self._prefix, cursor)
        self._readers = _ShardReaders(own, self._keyspace._root, self._prefix, self._cursor)

    @property
    def cursor(self) -> str:
        """The position after the last item that was yielded. Store it once that item has been processed."""
        return self._cursor.text()

    def __iter__(self) -> KeyspaceWatch:
        return self

    def __next__(self) -> tuple[int, int, list[Any]]:
        while self._readers and not self._closed:
            item = self._readers.take()
            if not isinstance(item, Exception):
                self._cursor.revisions[item[0]] = item[1]
                return item
            self._readers.close()
            if not (isinstance(item, Refused) and item.status == 412):
                raise item
            self._open(self._cursor)  # The keyspace has another number of shards now.
        self.close()
        raise StopIteration

    def close(self) -> None:
        self._closed = True
        if self._readers:
            self._readers.close()

    def __enter__(self) -> KeyspaceWatch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        self.close()


def _lease_clock() -> float:
    """Unlike time.monotonic on Linux, this includes the time for which the machine was suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if sys.platform == "linux" else time.monotonic()


class Lock:
    """A held lock or leadership: a key with a lease, which background threads renew and check.

    `token` is the fencing token, which is greater than that of every earlier holder. Leaving a `with` block
    releases the lock, and raises LockLost if it was lost before.

    Invariant: `held` turns false, for good, a fifth of the TTL before the lease can expire.
    """

    def __init__(self, cluster: Cluster, name: str, lease: int, token: int, ttl: float, granted_at: float,
                 on_lost: Callable[[str], object] | None, store: _Store | None = None) -> None:
        store = store or cluster
        self._key_path = store._target(store._path(name))
        self._lease_path = store._lease_target(f"/leases/{lease}", name)
        self.name, self.lease, self.token = name, lease, token
        self.loss: str | None = None  # The reason, once the lock is lost.
        self._cluster, self._ttl, self._on_lost = cluster, ttl, on_lost
        self._valid_until = granted_at + ttl * (1 - _LEASE_MARGIN)
        self._failure = "no response"
        self._mutex = threading.Lock()
        self._ended = threading.Event()
        # A request may block beyond the deadline, so a second thread watches the clock.
        threading.Thread(target=self._renew, args=(granted_at,), daemon=True).start()
        threading.Thread(target=self._report_loss, daemon=True).start()

    @classmethod
    def _try_acquire(cls, cluster: Cluster, store: _Store, name: str, value: bytes | str, ttl: float,
                     on_lost: Callable[[str], object] | None) -> Lock | None:
        with cluster:
            granted_at = _lease_clock()
            grant = json.dumps({"ttl_ms": int(ttl * 1000)})
            lease = cluster._json("POST", store._lease_target("/leases", name), grant)["id"]
            lock = None
            try:
                path = store._target(f"{store._path(name)}?lease={lease}")
                fields = {"If-None-Match": "*", "Content-Type": "text/plain;profile=lock"}
                token = cluster._json("PUT", path, value, fields)["revision"]
                # After a slow response, too little of the lease is left to renew it in time.
                if _lease_clock() - granted_at < ttl / 2:
                    lock = cls(cluster._copy(), name, lease, token, ttl, granted_at, on_lost, store)
            except Refused as refused:
                if refused.error not in ("precondition_failed", "no_such_lease"):
                    raise
            finally:
                if not lock:
                    cls._revoke(cluster, store._lease_target(f"/leases/{lease}", name), ttl)
            return lock

    @staticmethod
    def _revoke(cluster: Cluster, lease_path: str, ttl: float) -> None:
        # If this fails, the lease expires.
        with cluster._copy() as own, contextlib.suppress(Refused, Unreachable):
            own.patience = min(own.patience, ttl)
            own._json("DELETE", lease_path)

    def _end(self, loss: str | None) -> None:
        with self._mutex:
            if not self._ended.is_set():
                self.loss = loss
                self._ended.set()

    @property
    def held(self) -> bool:
        if _lease_clock() >= self._valid_until:
            self._end(f"the lease was not renewed in time: {self._failure}")
        return not self._ended.is_set()

    def check(self) -> None:
        """Raises LockLost unless the lock is held."""
        if not self.held:
            raise LockLost(f"the lock {self.name!r} is no longer held: {self.loss or 'it was released'}")

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until the lock is lost or released. Returns False if it is still held after `timeout`."""
        self._ended.wait(timeout)
        return not self.held

    def release(self) -> None:
        """Lets the next client acquire the lock. Never affects a later holder."""
        if self.held:
            self._end(None)
        self._revoke(self._cluster, self._lease_path, self._ttl)

    def __enter__(self) -> Lock:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.release()
        if self.loss and not failure:
            self.check()

    def _renew(self, renewed_at: float) -> None:
        with self._cluster._copy() as cluster:
            cluster.patience = 0
            while self.held:
                try:
                    if (sent_at := _lease_clock()) - renewed_at >= self._ttl / 5:
                        cluster._json("PUT", self._lease_path)
                        renewed_at = sent_at
                    self._verify_key(cluster)
                    if self.held:
                        self._valid_until = renewed_at + self._ttl * (1 - _LEASE_MARGIN)
                    self._ended.wait(min(_LOCK_CHECK_SECONDS, self._ttl / 20))
                except (Refused, Unreachable) as failure:
                    self._failure = str(failure)
                    if isinstance(failure, Refused) and failure.error == "no_such_lease":
                        self._end("its lease expired or was revoked")
                    self._ended.wait(0.02)

    def _verify_key(self, cluster: Cluster) -> None:
        status, headers, content = cluster.ask("GET", self._key_path, None, _BUILT_IN)
        if status != 200 and (error := _error_in(status, content)).get("error") != "no_such_key":
            raise Refused(status, error)
        owner = headers["X-Quorate-Create-Revision"], headers["X-Quorate-Lease"]
        if owner != (str(self.token), str(self.lease)):
            self._end("its key was deleted or replaced")

    def _report_loss(self) -> None:
        while self.held:
            self._ended.wait(min(_LOCK_CHECK_SECONDS, self._valid_until - _lease_clock()))
        if self.loss and self._on_lost:
            self._on_lost(self.loss)


@dataclasses.dataclass(frozen=True)
class Event:
    """An event that an actor has published."""

    id: str  # The same each time that the event is delivered.
    type: str  # The full name, such as "shop::Paid".
    body: Any  # Parsed JSON, or bytes if the node's program does not know the type.
    key: str | bytes | None
    position: int
    time_ms: int
    epoch: int = 0  # For a worker, a fencing token: it is greater for each later holder of the shard.
    attempt: int = 0  # Of a workflow's task, from 1. All attempts have the same `id`.
    task: str = ""  # The token under which a task's outcome is reported.
    traceparent: str = ""  # The W3C headers, if the event belongs to a trace. Pass them on to continue that.
    tracestate: str = ""
    cause: str = ""  # Names the waiting command that has caused it.

    @property
    def name(self) -> str:
        """The type without its namespace or package, such as "Paid"."""
        return _short_name(self.type)


@dataclasses.dataclass(frozen=True)
class Task(Event):
    """An attempt at a workflow's task, as its handler gets it. Its `epoch` rises with each claim."""

    progress: str | bytes = ""  # The last that an earlier attempt has sent; bytes if it is not UTF-8.
    priority: int = 0
    group: str | bytes = ""

    def heartbeat(self, progress: str | bytes | None = None) -> None:
        """Like `Workflow.heartbeat`, but any thread may call it, and an outage is only logged."""
        if "_tasks" not in vars(self):
            raise ValueError("this is a copy of a task; call Workflow.heartbeat with its token")
        try:
            vars(self)["_tasks"].heartbeat(self.task, progress)
        except (Unreachable, Refused) as failure:
            if not _is_outage(failure):
                raise
            _log.warning("quorate: a heartbeat of %s was lost: %s", self.id, failure)

    def __getstate__(self) -> dict[str, Any]:
        """Leaves out the worker's connections, which cannot be pickled."""
        return {name: value for name, value in vars(self).items() if name != "_tasks"}


def _is_outage(failure: Unreachable | Refused) -> bool:
    return not isinstance(failure, Refused) or failure.status == 507  # A full disk is an outage.


def _heartbeat_report(token: str, progress: str | bytes | None) -> str:
    if isinstance(progress, bytes):
        beat = {"progress_base64": base64.b64encode(progress).decode()}
    elif isinstance(progress, str):
        beat = {"progress": progress}
    elif progress is None:
        beat = {}
    else:
        raise TypeError(f"the progress must be str or bytes, not {progress!r}")
    return json.dumps({"task": token, "heartbeat": beat})


def _failure_report(token: str, reason: str, final: bool = False) -> str:
    text = reason.encode(errors="replace").decode()[:250]
    return json.dumps({"task": token, "rejection" if final else "failure": text})


def _raise_if_cancelled(state: Mapping[str, Any]) -> None:
    if state["abandoned"]:
        raise TaskCancelled("the run no longer waits for this attempt")
    if state.get("cancelled"):
        raise TaskCancelled("the run has cancelled the task")


def _short_name(name: str) -> str:
    return re.split("[.:]", name)[-1]


def _key_in(fields: Mapping[str, Any]) -> str | bytes | None:
    return _Store._text(fields, "key") if "key" in fields or "key_base64" in fields else None


def _event_from(fields: Mapping[str, Any]) -> Event:
    return Event(fields["id"], fields["type"], _Store._text(fields, "body"), _key_in(fields),
                 fields["position"], fields["time_ms"], 0, fields.get("attempt", 0), fields.get("task", ""),
                 fields.get("traceparent", ""), fields.get("tracestate", ""), cause=fields.get("cause", ""))


def _task_from(fields: Mapping[str, Any]) -> Task:
    event = _event_from({"position": fields["claim"], "time_ms": 0, **fields})
    return Task(**vars(event) | {"epoch": fields["claim"]}, priority=fields.get("priority", 0),
                group=_Store._text(fields, "group") or "")


def _check_worker_options(handler_timeout: float, concurrency: int, attempts_max: int) -> None:
    if not isinstance(concurrency, int) or not 1 <= concurrency <= _JOBS_MAX:
        raise ValueError(f"concurrency is {concurrency!r}; it must be an integer from 1 to {_JOBS_MAX}")
    if not isinstance(attempts_max, int) or not 0 <= attempts_max < 2**32:
        raise ValueError(f"attempts_max is {attempts_max!r}; it must be a number of attempts, or 0")
    if not handler_timeout >= 0:
        raise ValueError(f"handler_timeout is {handler_timeout!r}; it must be a number of seconds")


def _refuse_coroutine(result: object) -> None:
    if isinstance(result, Coroutine):
        result.close()
        raise TypeError("the handler is a coroutine: pass lambda event: asyncio.run(handler(event))")


def _next_pause(pause: float) -> float:
    """Returns the seconds until a handler is tried again. `pause` is the previous result, or 0."""
    return min(max(2 * pause, 0.1), 10)


def _trace_headers(traceparent: str | None, tracestate: str | None) -> dict[str, str]:
    given = {"traceparent": traceparent, "tracestate": tracestate}
    return {name: value for name, value in given.items() if value}


def _event_types(types: str | Iterable[str]) -> list[str]:
    names = [name.strip() for name in (types.split(",") if isinstance(types, str) else types)]
    if not names or not all(names):
        raise ValueError('an event type is missing: pass names such as ["Paid", "Failed"]')
    return names


def _read_events(cluster: Cluster, path: str, deadline: float = math.inf,
                 consumer: str | None = None) -> Generator[tuple[int, Event | None], None, None]:
    """Yields positions and events from one node. A position without an event only reports progress."""
    with contextlib.closing(cluster._stream(path, deadline)) as stream:
        for item in stream:
            data = _stream_data(item)
            if consumer and "retried" in item:
                retried = json.loads(item["retried"])
                data = retried if retried.get("consumer") == consumer else None
            yield int(item.get("id") or 0), _event_from(data) if data else None


@contextlib.contextmanager
def _hanging_up_at(cancel: threading.Event | None, cluster: Cluster, sock: socket.socket) -> Iterator[None]:
    """Closes only the sending direction, so that the node can still report what became of the call."""
    if cancel is None:
        yield
        return
    done = threading.Event()

    def watch() -> None:
        while not done.wait(0.01):
            if cancel.is_set():
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(sock, socket.SHUT_WR)  # An SSLSocket's own would end its TLS.
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        done.set()
        watcher.join()
        if cancel.is_set():
            cluster.close()


def _broadcast_failure(error: Mapping[str, Any]) -> Exception:
    if error["error"] in _NOT_EXECUTED:
        return Unreachable(error["message"])
    statuses = {"precondition_failed": 412, "cancelled": 409, "invalid_command": 400}
    if error["error"] in statuses:
        return Refused(statuses[error["error"]], error)
    return UnknownOutcome(error["message"])


class Pool:
    """A pool, a singleton or virtual actors. It uses its cluster's connection and thread."""

    def __init__(self, cluster: Cluster, name: str, timeout: float = 30.0) -> None:
        if not 0.001 <= timeout <= 86_400:
            raise ValueError(f"the timeout of a pool is {timeout} s; it must be from 1 ms to 24 hours")
        self.name, self.timeout = name, timeout
        self._cluster, self._used_at = cluster, -math.inf

    def call(self, message: str, body: Any = None, cancel: threading.Event | None = None, *,
             traceparent: str | None = None, tracestate: str | None = None) -> Any:
        """Returns the response of an instance. A handler's rejection raises Refused.

        The call runs at most once, and raises UnknownOutcome in doubt. An idempotent one is repeated if its
        node is lost. If another thread sets `cancel`, a call that has not started raises Refused with the
        error "cancelled", and a running handler can see the request. The trace is as for `Actor.call`.
        """
        return self._call(message, body, "", cancel, _trace_headers(traceparent, tracestate))

    def broadcast(self, message: str, body: Any = None,
                  cancel: threading.Event | None = None) -> dict[str, Any]:
        """Calls one instance on each of the pool's nodes, like `call`.

        Returns each node's response by its name, or in its place the exception that `call` would raise.
        """
        nodes = self._call(message, body, "&broadcast=true", cancel, {})["nodes"]
        return {one["node"]: _broadcast_failure(one["failure"]) if "failure" in one else one["response"]
                for one in nodes}

    def _call(self, message: str, body: Any, options: str, cancel: threading.Event | None,
              fields: Mapping[str, str]) -> Any:
        path = f"/pools/{_quote(self.name)}/{_quote(message)}"
        options += "&cancel_on_close=true" if cancel else ""
        payload = _message_json({} if body is None else body).encode()
        try:
            return self._run_once(path, options, payload, cancel, fields)
        except _NodeLost as doubt:
            if not self._is_idempotent(message):
                raise UnknownOutcome(*doubt.args) from None
            try:
                return self._run_once(path, options, payload, cancel, fields)
            except (Refused, Unreachable) as failure:
                raise UnknownOutcome(f"{doubt}; its repetition failed: {failure}") from None

    def _is_idempotent(self, message: str) -> bool:
        try:
            messages = [one for pool in self._cluster.pools() if pool["name"] == self.name
                        for one in pool["messages"]]
        except (Refused, Unreachable):
            return False
        named = ([one for one in messages if one["name"] == message] or
                 [one for one in messages if _short_name(one["name"]) == message])
        return len(named) == 1 and named[0].get("idempotent") is True

    def _run_once(self, path: str, options: str, payload: bytes, cancel: threading.Event | None,
                  fields: Mapping[str, str]) -> Any:
        """Tries one node after another, for as long as the call was certainly not executed."""
        cluster, began = self._cluster, time.monotonic()
        if began - self._used_at > _POOL_IDLE_SECONDS:
            cluster.close()
        reasons: dict[str, str] = {}
        rejected_by: set[str] = set()
        while True:
            if cancel and cancel.is_set():
                raise Refused(409, {"error": "cancelled", "message": "the call was cancelled, and never ran"})
            node, in_doubt, is_reported = cluster.nodes[cluster.at], False, False
            try:
                connection = cluster._connect()
                left = max(self.timeout - (time.monotonic() - began), 0.001)
                connection.sock.settimeout(left + 1)  # The node reports its own timeout first.
                in_doubt, target = True, f"{path}?timeout_ms={round(left * 1000)}{options}"
                with _hanging_up_at(cancel, cluster, connection.sock):
                    response = cluster._send(connection, "POST", target, payload, {**_BUILT_IN, **fields})
                    status, content = response.status, response.read()
            except (OSError, http.client.HTTPException) as failure:
                rejection = _tls_rejection(failure)
                reasons[node] = rejection or f"{type(failure).__name__}: {failure}"
                if rejection:
                    in_doubt = False
                    rejected_by.add(node)
            except BaseException:
                cluster.close()  # The response would be mistaken for that of the next request.
                raise
            else:
                self._used_at, error = time.monotonic(), _error_in(status, content)
                if status < 500 and status != 429:
                    return cluster._parse((status, response.headers, content), True)
                reasons[node] = error["message"]
                in_doubt = status not in (429, 503) or error.get("error") not in _NOT_EXECUTED
                is_reported = error.get("error") == "unknown_outcome"
            cluster._next()
            if in_doubt:
                kind = UnknownOutcome if is_reported else _NodeLost
                raise kind(f"the call may have been executed; {node}: {reasons[node]}")
            is_late = time.monotonic() - began >= min(self.timeout, cluster.patience)
            if is_late or rejected_by.issuperset(cluster.nodes):
                details = "; ".join(f"{node}: {reason}" for node, reason in reasons.items())
                raise Unreachable(f"no node served the call; {details}")
            time.sleep(0.02)


class Actor:
    """A replicated actor. It uses its cluster's connection and thread.

    Messages and events are named as in the nodes' program, with or without their namespace or package.
    """

    def __init__(self, cluster: Cluster, name: str, keyspace: str | None = None) -> None:
        self.name = name
        self._cluster, self._keyspace = cluster, keyspace
        self._queries: set[str] | None = None

    def _look_up(self) -> None:
        """Learns the actor's keyspace and queries. The next request reports an unknown actor."""
        if self._queries is not None:
            return
        for actor in self._cluster._json("GET", "/actors")["actors"]:
            if actor["name"] == self.name:
                self._keyspace = actor.get("keyspace") if self._keyspace is None else self._keyspace
                names = {one["name"] for one in actor["messages"]}
                queries = {one["name"] for one in actor["messages"] if one["kind"] == "query"}
                self._queries = queries | (set(map(_short_name, queries)) - names)

    def _path(self, last: str, parameters: Mapping[str, object]) -> str:
        root = "/keyspaces/" + _quote(self._keyspace) if self._keyspace else ""
        given = {name: value for name, value in parameters.items()
                 if value is not None and (root or name not in ("shard", "shards"))}
        query = urllib.parse.urlencode(given, quote_via=urllib.parse.quote)
        return f"{root}/actors/{_quote(self.name)}/{_quote(last)}" + (query and "?" + query)

    def call(self, message: str, body: Any = None, *, idempotency_key: str | None = None,
             local: bool = False, traceparent: str | None = None, tracestate: str | None = None) -> Any:
        """Sends a command or a query, and returns the response. A handler's rejection raises Refused (412).

        idempotency_key: Makes it safe to repeat this call, even from another process.
        local: Answers a query from one node's state, which may be stale.
        traceparent, tracestate: The W3C headers of a trace that the call continues, as in an `Event`.
        """
        self._look_up()
        path = self._path(message, {"consistency": "local" if local else None})
        writes = message not in (self._queries or ())
        fields = {"Idempotency-Key": idempotency_key or _automatic_key()} if writes else {}
        fields.update(_trace_headers(traceparent, tracestate))
        text = _message_json({} if body is None else body)
        response = self._cluster._ask("POST", path, text, {**_BUILT_IN, **fields}, writes)
        return self._cluster._parse(response, writes)

    def call_and_wait(self, message: str, body: Any, wait_for: str | Iterable[str], timeout: float = 30.0, *,
                      idempotency_key: str | None = None, any_cause: bool = False) -> Event:
        """Sends a command, and returns the first event of the types `wait_for` that it causes in its entity.

        Raises Pending if the command was executed, but no event has arrived after `timeout` seconds.

        any_cause: Also accepts an event that another command causes, such as a worker's.
        """
        types, deadline = _event_types(wait_for), time.monotonic() + timeout
        key, text = idempotency_key or _automatic_key(), _message_json({} if body is None else body)
        self._look_up()
        cluster = self._cluster
        path = self._path(message, {"wait_for": ",".join(types), "any_cause": "true" if any_cause else None})
        # A repeated command would be executed again once a busy group has forgotten its key.
        arguments = key, path, hash(text)
        if arguments in cluster._waits:
            return cluster._waits[arguments].resume(timeout)
        usual_timeout = cluster.timeout
        cluster.timeout = min(usual_timeout, max(timeout, _WAIT_SECONDS_MIN))
        try:
            response = cluster.ask("POST", path, text, {**_BUILT_IN, "Idempotency-Key": key})
        finally:
            cluster.timeout = usual_timeout
        if response[0] == 200:
            return _event_from(cluster._parse(response, True))
        wait = _Wait(self, message, types, key, response[1]["X-Quorate-Shard"])
        try:
            pending = cluster._parse(response, True)
            wait.key, wait.start, wait.cause = _key_in(pending), pending["from"], pending.get("cause", "")
            if event := wait.read(deadline):
                return event
            outcome = f"{' or '.join(types)} did not follow in {timeout} s"
        except Refused as refused:
            if response[0] not in (202, 410):
                raise
            wait.loss = refused if response[0] == 410 else None
            outcome = f"its result cannot be read: {refused}"
        cluster._waits[arguments] = wait
        if len(cluster._waits) > _PENDING_WAITS_MAX:
            del cluster._waits[next(iter(cluster._waits))]
        raise wait.pending(outcome)

    def entities(self, prefix: str | bytes = "") -> Iterator[str | bytes]:
        """Yields the keys of the entities with this prefix in order, as bytes if they are not UTF-8."""
        for page in self._pages("entities", {"prefix": prefix}):
            for entity in page["entities"]:
                yield _Store._text(entity, "key")

    def entity(self, key: str | bytes) -> dict[str, Any]:
        """Returns an entity's "key", "timers" and all "rows", as GET /actors/NAME/entity describes them.

        Needs `admin`. Raises Refused (404) if the actor stores nothing for the key. A large entity is read
        in pages, between which it may change.
        """
        first, *rest = self._pages("entity", self._entity_parameters(key))
        entity = {name: value for name, value in first.items() if name not in ("key_base64", "next")}
        rows = [row for page in (first, *rest) for row in page["rows"]]
        return entity | {"key": _key_in(first), "rows": rows}

    def correct(self, key: str | bytes, row: Mapping[str, Any]) -> str:
        """Changes one row of an entity without running a handler, and returns its new version.

        Needs `admin`. Raises Refused (412) if the row has another version.

        row: Its "name", in a map its "entry", the "version" that `entity` has shown or "none" for a new row,
            and the new "value" or "erase": True. A row of `entity` may be changed and passed: "erase"
            overrides its value, and "value" and "entry" override their forms in base64.
        """
        self._look_up()
        unused = {name + "_base64" for name in ("entry", "value") if name in row}
        if row.get("erase"):
            unused |= {"value", "value_base64"}
        body = json.dumps({name: value for name, value in row.items() if name not in unused})
        path = self._path("entity", self._entity_parameters(key))
        return str(self._cluster._json("PUT", path, body)["version"])

    def erase(self, key: str | bytes) -> bool:
        """Erases an entity with its timers, events and dead letters, and returns whether it had any rows.

        Needs `admin`. `quorate purge` then removes them from the nodes' files.
        """
        self._look_up()
        return bool(self._cluster._json("DELETE", self._path("entity", self._entity_parameters(key)))["count"])

    @staticmethod
    def _entity_parameters(key: str | bytes) -> dict[str, object]:
        if not isinstance(key, (str, bytes)):
            raise TypeError(f"the key must be str or bytes, not {key!r}")
        return {"key": key}

    def _pages(self, last: str, parameters: Mapping[str, object]) -> Iterator[dict[str, Any]]:
        self._look_up()
        start: str | None = ""
        while start is not None:
            page = self._cluster._json("GET", self._path(last, {**parameters, "limit": 1000, "from": start}))
            yield page
            start = page["next"]

    def events(self, key: str | bytes, start: int | None = None, *,
               timeout: float | None = None) -> Generator[Event, None, None]:
        """Yields one entity's events from the position `start` on, by default from this call on.

        Each event comes once and in order, across node failures and moves. An outage is logged and waited
        out. Raises Refused if access is denied or the events were erased, and Unreachable if no node serves
        the stream in the first place.

        start: 0 for the oldest retained event; to continue after an event, its `position` + 1.
        timeout: The iteration ends this many seconds after the call.
        """
        if not isinstance(key, (str, bytes)):
            raise TypeError(f"the key must be str or bytes, not {key!r}")
        if start is not None and not (isinstance(start, int) and 0 <= start < 2**63):
            raise ValueError(f"start is {start!r}; it must be an event's position, or 0 for the oldest event")
        if timeout is not None and not timeout >= 0:
            raise ValueError(f"timeout is {timeout!r}; it must be a number of seconds")
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        self._look_up()
        own = self._cluster._copy()
        if start is None:
            with contextlib.closing(self._follow(own, key, None, None)) as stream:
                position, first = next(stream)
            start = position if first else position + 1
        return (event for _, event in self._follow(own, key, None, start, deadline) if event)

    def _follow(self, own: Cluster, key: str | bytes | None, shard: str | None, start: int | None,
                deadline: float = math.inf) -> Generator[tuple[int, Event | None], None, None]:
        """Like `_read_events`, but it continues at another node after a failure."""
        served_at, warned = time.monotonic(), False
        while time.monotonic() < deadline:
            node, reason = own.nodes[own.at], "the stream ended"
            path = self._path("events", {"from": start, "key": key, "shard": shard if key is None else None})
            try:
                with contextlib.closing(_read_events(own, path, deadline)) as events:
                    for position, event in events:
                        # The position 0 of a group without events must not turn into a fixed start.
                        start = start if start == position == 0 else max(start or 0, position + 1)
                        yield position, event
                        served_at, warned = time.monotonic(), False
            except _STREAM_FAILURES as failure:
                reason = _tls_rejection(failure) or str(failure) or type(failure).__name__
            own._next()
            if served_at + own.patience < time.monotonic() < deadline and not warned:
                if not own._streamed:
                    raise Unreachable(f"no node served the events; {node}: {reason}")
                _log.warning("quorate: the stream is interrupted and keeps trying; %s: %s", node, reason)
                warned = True
            time.sleep(0.05)

    def consume(self, consumer: str, types: str | Iterable[str], handler: Callable[[Event], object], *,
                start: str = "oldest", stop: threading.Event | None = None, worker: str | None = None,
                handler_timeout: float = 300.0, concurrency: int = 1, attempts_max: int = 0) -> None:
        """Runs a worker: calls `handler` on this thread, at least once for each event of these types.

        Each shard's events come in order. One whose handler raises an Exception is logged and repeated.
        Workers with the same `consumer` share the shards. An outage is logged and waited out. Raises Refused
        if access is denied or the types do not match, and Unreachable if no node responds in the first place.

        start: Where a new consumer begins: "oldest" or "newest".
        stop: Once it is set, the call returns after the current event.
        worker: A name that no other running worker has. A restart then need not wait for its old leases.
        handler_timeout: Seconds spent on one event after which other workers may take over.
        concurrency: Above 1, this many threads call `handler`, and only events with one key stay in order.
        attempts_max: An event becomes a dead letter after this many attempts. 0: it is repeated for ever.
        """
        _check_worker_options(handler_timeout, concurrency, attempts_max)
        if not callable(handler):
            raise TypeError(f"the handler must be a function that takes an Event, not {handler!r}")
        parameters = {"consumer": consumer, "types": ",".join(_event_types(types)), "start": start,
                      "worker": worker or str(uuid.uuid4())}
        self._look_up()
        _Worker(self, parameters, handler_timeout, concurrency, attempts_max).run(
            handler, stop or threading.Event())


_TimeRange = tuple[Optional[datetime.datetime], Optional[datetime.datetime]]


def _run_filter(status: str | Iterable[str], prefix: str | bytes, attributes: Mapping[str, str] | None,
                started: _TimeRange, ended: _TimeRange) -> dict[str, object]:
    """Returns the parameters that select runs."""
    parameters: dict[str, object] = {"status": status if isinstance(status, str) else ",".join(status),
                                     "prefix": prefix}
    for name, value in (attributes or {}).items():
        # None would drop the condition, and so select the runs of every tenant.
        if value is None:
            raise TypeError(f"the attribute {name!r} must have a value, not None")
        parameters[f"attribute.{name}"] = value
    for name, times in ("started", started), ("ended", ended):
        is_pair = isinstance(times, (tuple, list)) and len(times) == 2
        if not is_pair or not all(one is None or isinstance(one, datetime.datetime) for one in times):
            raise TypeError(f"{name} must be (from, before), each a datetime or None, not {times!r}")
        for bound, one in zip(("from", "before"), times):
            if one is not None:
                parameters[f"{name}_{bound}_ms"] = max(round(one.timestamp() * 1000), 0)
    return parameters


class Workflow:
    """A workflow. It uses its cluster's connection and thread.

    A run is described by a dictionary, as GET /workflows/NAME/run returns it. Its "key" is bytes if that is
    not UTF-8.
    """

    def __init__(self, cluster: Cluster, name: str, keyspace: str | None = None) -> None:
        self.name = name
        self._cluster, self._actor = cluster, Actor(cluster, name, keyspace)

    def _path(self, rest: str, **parameters: object) -> str:
        self._actor._look_up()
        root = "/keyspaces/" + _quote(self._actor._keyspace) if self._actor._keyspace else ""
        given = {name: value for name, value in parameters.items() if value is not None}
        query = urllib.parse.urlencode(given, quote_via=urllib.parse.quote)
        return f"{root}/workflows/{_quote(self.name)}{rest}" + (query and "?" + query)

    def _run_path(self, rest: str, key: str | bytes, **parameters: object) -> str:
        if not isinstance(key, (str, bytes)):
            raise TypeError(f"the key must be str or bytes, not {key!r}")
        return self._path(rest, key=key, **parameters)

    @staticmethod
    def _described(run: Mapping[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in run.items() if name != "key_base64"} | {"key": _key_in(run)}

    def start(self, body: Any, *, join_existing: bool = False, traceparent: str | None = None,
              tracestate: str | None = None) -> bool:
        """Starts a run with this input unless its key has one, and returns whether it did.

        join_existing: Returns False if that run has another input, instead of raising Refused (412).
        traceparent, tracestate: As for `Actor.call`.
        """
        trace = _trace_headers(traceparent, tracestate)
        path = self._path("", join_existing="true" if join_existing else None)
        answer = self._cluster._json("POST", path, _message_json(body), trace)
        return bool(answer["started"])

    def signal(self, message: str, body: Any, *, idempotency_key: str | None = None, start: Any = None,
               timeout: float | None = None, traceparent: str | None = None,
               tracestate: str | None = None) -> Any:
        """Sends a signal, and returns the run's response if the signal has one, or else None.

        Raises Refused (412) if its key has no run, that has ended, or it rejects the signal.

        idempotency_key: Makes it safe to repeat this call, which then gets the same response.
        start: An input that starts the run in the same request, unless the key has one.
        timeout: Seconds after which Pending is raised. Default: 30, or the cluster's timeout if longer.
        traceparent, tracestate: As for `Actor.call`.
        """
        cluster, usual_timeout = self._cluster, self._cluster.timeout
        timeout = max(_RESPONSE_SECONDS, usual_timeout) if timeout is None else timeout
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout!r}; it must be a number of seconds")
        path = self._path("/signals/" + _quote(message), start=None if start is None else "true")
        text = _message_json(body if start is None else {"input": start, "signal": body})
        sent = _SentSignal(cluster, message, path, text, idempotency_key or _automatic_key(),
                           _trace_headers(traceparent, tracestate))
        deadline = time.monotonic() + timeout
        cluster.timeout = min(usual_timeout, max(timeout, _WAIT_SECONDS_MIN))
        try:
            answer = sent.post(cluster)
        finally:
            cluster.timeout = usual_timeout
        return sent.await_response(answer, deadline)

    def result(self, key: str | bytes, timeout: float = 30.0) -> Any:
        """Waits for the end of a run, and returns its result: None for void, bytes if it has no JSON form.

        Raises RunFailed if it ends without one, TimeoutError after `timeout` seconds, and Refused (404) if
        the key has no run.
        """
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout!r}; it must be a number of seconds")
        path, deadline = self._run_path("/result", key), time.monotonic() + timeout
        with self._cluster._copy() as own:
            while True:
                own.timeout = max(min(deadline - time.monotonic(), _RESULT_SECONDS_MAX), _WAIT_SECONDS_MIN)
                try:
                    end = own._json("GET", path)
                except Unreachable:
                    if time.monotonic() >= deadline:
                        raise
                    time.sleep(_WORKER_RETRY_SECONDS)
                    continue
                if end["status"] == "completed":
                    return _Store._text(end, "result") if "result_base64" in end else end.get("result")
                if end["status"] != "pending":
                    raise RunFailed(end["status"], end.get("reason", ""))
                if time.monotonic() >= deadline:
                    raise TimeoutError(f"the run {key!r} of {self.name} has not ended in {timeout} s")

    def show(self, key: str | bytes) -> dict[str, Any]:
        """Returns a run with its steps. Raises Refused (404) if the key has none."""
        return self._described(self._cluster._json("GET", self._run_path("/run", key)))

    def runs(self, status: str | Iterable[str] = (), prefix: str | bytes = "", *,
             attributes: Mapping[str, str] | None = None, started: _TimeRange = (None, None),
             ended: _TimeRange = (None, None), order: str | None = None, limit: int | None = None,
             check: bool = False) -> Iterator[dict[str, Any]]:
        """Yields the runs that the user may read and that meet all conditions, without their steps.

        attributes: The values that the workflow has given to `flow.set_attribute`.
        started, ended: From the first datetime on, and before the second. Either may be None.
        order: "key", or "started" or "ended" for the latest first. Default: the time that has a range.
        limit: The most runs to yield.
        check: Only the unfinished runs that the answering nodes' program cannot replay, or replays
            with other messages. The latter have `continues`.
        """
        parameters = _run_filter(status, prefix, attributes, started, ended)
        parameters |= {"order": order, "check": int(check)}
        listed = self._listed("runs", parameters, math.inf if limit is None else limit)
        yield from map(self._described, listed)

    def count_runs(self, status: str | Iterable[str] = (), prefix: str | bytes = "", *,
                   attributes: Mapping[str, str] | None = None, started: _TimeRange = (None, None),
                   ended: _TimeRange = (None, None)) -> dict[str, Any]:
        """Returns the `count` of the runs that `runs` would yield, and that of each of their `statuses`."""
        parameters = _run_filter(status, prefix, attributes, started, ended)
        return dict(self._cluster._json("GET", self._path("/count", **parameters)))

    def _listed(self, route: str, parameters: Mapping[str, object],
                left: float = math.inf) -> Iterator[dict[str, Any]]:
        while left > 0:
            page = self._cluster._json("GET", self._path("/" + route, limit=min(left, 1000), **parameters))
            yield from page[route]
            left -= len(page[route])
            if page["next"] is None:
                return
            parameters = {**parameters, "from": page["next"]}

    def cancel(self, key: str | bytes, reason: str = "") -> dict[str, Any]:
        """Asks a run to undo its work and end. Like the next two, it returns the run as it is afterwards."""
        return self._described(self._cluster._json("POST", self._run_path("/cancel", key, reason=reason)))

    def retry(self, key: str | bytes, *, resend: bool = False,
              accept_changes: bool = False) -> dict[str, Any]:
        """Continues a stopped run. Needs `admin`.

        `resend` also repeats its open questions and tasks. `accept_changes` keeps the results of recorded
        steps that now send other messages.
        """
        # A node of 0.6.0 refuses a parameter that it does not know.
        accepted = {"accept_changes": 1} if accept_changes else {}
        path = self._run_path("/retry", key, resend=int(resend), **accepted)
        return self._described(self._cluster._json("POST", path))

    def terminate(self, key: str | bytes, reason: str = "") -> dict[str, Any]:
        """Ends a run at once, without undoing its work. Needs `admin`."""
        return self._described(self._cluster._json("POST", self._run_path("/terminate", key, reason=reason)))

    def erase(self, key: str | bytes) -> dict[str, Any]:
        """Erases an ended run, so that its key can start again, and returns it as it was. Needs `admin`."""
        return self._described(self._cluster._json("POST", self._run_path("/erase", key)))

    def cancel_all(self, status: str | Iterable[str] = ("running", "stopped"),
                   prefix: str | bytes | None = None, *, reason: str = "", **conditions: Any) -> int:
        """Cancels the runs that `runs` yields for these arguments one by one, and returns their number.

        An empty prefix raises ValueError. Leave it out to select all keys.
        """
        return self._control_all(status, prefix, conditions, lambda key: self.cancel(key, reason))

    def retry_all(self, status: str | Iterable[str] = "stopped", prefix: str | bytes | None = None, *,
                  resend: bool = False, accept_changes: bool = False, **conditions: Any) -> int:
        """The same for `retry`."""
        return self._control_all(status, prefix, conditions,
                                 lambda key: self.retry(key, resend=resend, accept_changes=accept_changes))

    def _control_all(self, status: str | Iterable[str], prefix: str | bytes | None,
                     conditions: Mapping[str, Any], control: Callable[[str | bytes], object]) -> int:
        if prefix in ("", b""):
            raise ValueError("the prefix is empty; leave it out to select all runs")
        if not (status := status if isinstance(status, str) else ",".join(status)):
            raise ValueError('the status is empty; name one, such as "running"')
        accepted = 0
        for run in self.runs(status, prefix or "", **conditions):
            try:
                control(run["key"])
                accepted += 1
            except Refused as refused:
                if refused.status != 412:  # The run may have ended since it was listed.
                    raise
        return accepted

    def heartbeat(self, token: str, progress: str | bytes | None = None) -> None:
        """Reports that the attempt with this token is alive. Raises TaskCancelled if its work should stop.

        progress: Up to 4 KiB for the task's next attempt. None keeps the last.
        """
        # A heartbeat is safe to repeat, so it does not use up an idempotency key.
        report = _heartbeat_report(token, progress)
        response = self._cluster._ask("POST", self._path("/tasks"), report, _BUILT_IN, False)
        _raise_if_cancelled(self._cluster._parse(response, False))

    def complete(self, token: str, result: Any = None) -> None:
        """Gives a task its result, with the token of any attempt, unless it has an outcome already."""
        report = _message_json({"task": token, "result": result}, allow_nan=False)
        self._cluster._json("POST", self._path("/tasks"), report)

    def fail(self, token: str, reason: str, final: bool = False) -> None:
        """Fails this attempt unless it has ended, or with `final` fails the task without another."""
        self._cluster._json("POST", self._path("/tasks"), _failure_report(token, reason, final))

    def serve(self, task_type: str, consumer: str, handler: Callable[[Task], object], *,
              queue: str | None = None, stop: threading.Event | None = None, worker: str | None = None,
              handler_timeout: float = 300.0, concurrency: int = 1, attempts_max: int = 0) -> None:
        """Runs a worker: calls `handler` for tasks of this type from their queue, and reports each result.

        An Exception counts as one failed attempt, TaskRejected fails the step at once, and TaskDeferred
        leaves the outcome to `complete` or `fail`. An outage is logged and waited out. Raises Refused if
        access is denied or the type is unknown, and Unreachable if no node responds in the first place.

        consumer: The worker's name in lists, unless `worker` gives another.
        queue: The queue that the workflow has named for these tasks. Default: that of their type.
        stop: Once it is set, the call returns after the open tasks.
        handler_timeout: Seconds without a heartbeat after which a running task is queued again.
        concurrency: The number of tasks at a time. With 1, the handler runs on this thread.
        attempts_max: Unless 0, a `handler_timeout` counts as a failed attempt.
        """
        _check_worker_options(handler_timeout, concurrency, attempts_max)
        if not callable(handler):
            raise TypeError(f"the handler must be a function that takes a Task, not {handler!r}")
        if not task_type:
            raise ValueError('the task type is missing: pass a name such as "SendMail"')
        if queue == "":
            raise ValueError("the queue is empty; leave it out to use the queue of the task type")
        stop = stop or threading.Event()
        service = _TaskService(self, task_type, queue, consumer, worker, handler, stop, handler_timeout,
                               concurrency, attempts_max)
        while True:
            _TaskEvents(service).serve()
            try:
                if not stop.is_set():
                    _QueueWorker(service).run()
                return
            except Refused as refused:
                # A node may lag, and a restored cluster may be below feature level 10 again.
                if refused.error != "not_spoken":
                    raise
            stop.wait(_WORKER_RETRY_SECONDS)

    def queues(self) -> Iterator[dict[str, Any]]:
        """Yields the queues that have tasks, workers or settings, in the order of their names."""
        return self._listed("queues", {})

    def queue(self, name: str, limit: int | None = None) -> dict[str, Any]:
        """Returns a queue with up to `limit` of its workers, groups and oldest tasks."""
        return dict(self._cluster._json("GET", self._path("/queue", queue=name, limit=limit)))

    def set_queue(self, name: str, *, group: str | bytes | None = None,
                  **limits: int | str | None) -> dict[str, Any]:
        """Changes the given limits of a queue, and returns it. None removes a limit. Needs `admin`.

        limits: `concurrency`, `rate` (such as "10/s"), `group_concurrency`, `group_rate` and `waiting_max`.
        group: Changes the `concurrency` and `rate` of this group only.
        """
        path = self._path("/queue", queue=name, group=group)
        response = self._cluster._ask("PATCH", path, json.dumps(limits), _BUILT_IN, True)
        return dict(self._cluster._parse(response, True))


@dataclasses.dataclass
class _SentSignal:
    """A signal's request. The run recognizes a repetition by its idempotency key."""

    cluster: Cluster
    message: str
    path: str
    text: str
    idempotency_key: str
    trace: Mapping[str, str]

    def post(self, cluster: Cluster) -> Any:
        fields = {"Idempotency-Key": self.idempotency_key, **self.trace}
        return cluster._json("POST", self.path, self.text, fields)

    def await_response(self, answer: Mapping[str, Any], deadline: float) -> Any:
        """Repeats the request while it is pending. The run has the signal, so an outage ends as Pending."""
        with self.cluster._copy() as own:
            while answer.get("status") == "pending":
                if (left := deadline - time.monotonic()) <= 0:
                    raise self._pending("has not responded yet")
                own.timeout = max(min(left, _RESULT_SECONDS_MAX), _WAIT_SECONDS_MIN)
                own.patience = min(self.cluster.patience, left)
                try:
                    answer = self.post(own)
                except (Unreachable, Refused) as failure:
                    if isinstance(failure, Refused) and failure.error == "precondition_failed":
                        raise
                    if not _is_outage(failure):
                        raise self._pending(f"its response cannot be read: {failure}") from failure
                    time.sleep(_WORKER_RETRY_SECONDS)
        return _Store._text(answer, "response") if "response_base64" in answer else answer.get("response")

    def _pending(self, outcome: str) -> Pending:
        message = f"the run has the signal {self.message}, but {outcome}"
        return Pending(message, self.idempotency_key, self._resume)

    def _resume(self, timeout: float) -> Any:
        return self.await_response({"status": "pending"}, time.monotonic() + max(timeout, _WAIT_SECONDS_MIN))


class _TaskHandler:
    """Asks the run about a task, calls the handler, and reports the outcome.

    `handle` returns once the run has the outcome, expects it from another process, or no longer needs it.
    """

    def __init__(self, cluster: Cluster, path: str, handler: Callable[[Task], object],
                 stop: threading.Event) -> None:
        self.cluster, self.path, self.handler, self.stop = cluster, path, handler, stop
        self.clients: dict[int, Cluster] = {}  # One for each thread.
        self.node: int | None = None  # The one to try first, which has just served the worker.

    def close(self) -> None:
        for client in list(self.clients.values()):
            client.close()

    def handle(self, event: Event) -> object:
        if not event.task:
            return None  # The run has published it as an ordinary event.
        state = self._state(event.task)
        if state["abandoned"] or state.get("running"):
            return None
        task = dataclasses.replace(Task(**vars(event)), progress=_Store._text(state, "progress") or "")
        object.__setattr__(task, "_tasks", self)
        if state.get("heartbeat_timeout_ms") and not state.get("cancelled"):
            # The timeout runs from the first heartbeat, which the handler might never send.
            state = self._ask("POST", self.path, _heartbeat_report(event.task, None))
        try:
            _raise_if_cancelled(state)
            result = self.handler(task)
            if isinstance(result, Coroutine):
                return result  # The worker refuses it.
            report = _message_json({"task": event.task, "result": result}, allow_nan=False)
        except TaskRejected as rejection:
            report = _failure_report(event.task, str(rejection), final=True)
        except TaskCancelled as cancellation:
            report = _failure_report(event.task, f"TaskCancelled: {cancellation}")
        except TaskDeferred:
            self._defer(event.task)
            return None
        except Exception as failure:
            if _is_not_executed(failure):
                raise
            _log.exception("quorate: attempt %d of %s failed", event.attempt, event.id)
            report = _failure_report(event.task, f"{type(failure).__name__}: {failure}")
        try:
            self._send(report)
        except Refused as refused:
            if refused.status not in (400, 413):
                raise
            _log.error("quorate: the result of %s was refused: %s", event.id, refused)
            self._send(_failure_report(event.task, str(refused)))
        return None

    def heartbeat(self, token: str, progress: str | bytes | None) -> None:
        _raise_if_cancelled(self._ask("POST", self.path, _heartbeat_report(token, progress)))

    def _defer(self, token: str) -> None:
        """A node of 0.6.0 takes a heartbeat instead of a deferral, and below feature level 9 neither."""
        for report in json.dumps({"task": token, "deferred": True}), _heartbeat_report(token, None):
            try:
                self._send(report)
                return
            except Refused as refused:
                if refused.status != 400:
                    raise

    def _ask(self, method: str, path: str, body: str | None = None) -> Any:
        client = self.clients.setdefault(threading.get_ident(), self.cluster._copy())
        if (node := self.node) is not None and client.at != node:
            client.close()
            client.at = node
        return client._parse(client._ask(method, path, body, _BUILT_IN, False), False)

    def _state(self, task: str) -> Any:
        """After Unreachable, the task is repeated, which counts no attempt."""
        try:
            return self._ask("GET", self.path + "?task=" + urllib.parse.quote(task))
        except Refused as refused:
            if refused.status not in (414, 431):
                raise
            # A proxy refuses so long a key.
            return {"abandoned": False}

    def _send(self, report: str) -> Any:
        """Repeats the report through an outage, which is harmless and cheaper than repeating the task."""
        while True:
            try:
                return self._ask("POST", self.path, report)
            except (Unreachable, Refused) as failure:
                if not _is_outage(failure) or self.stop.wait(_WORKER_RETRY_SECONDS):
                    raise
                _log.warning("quorate: a task's outcome is not reported yet: %s", failure)


@dataclasses.dataclass(frozen=True)
class _TaskService:
    """The arguments of `Workflow.serve`."""

    workflow: Workflow
    task_type: str
    queue: str | None
    consumer: str
    worker: str | None
    handler: Callable[[Task], object]
    stop: threading.Event
    handler_timeout: float
    concurrency: int
    attempts_max: int

    def wait_path(self, worker_id: str) -> str:
        return self.workflow._path("/wait", type=self.task_type, queue=self.queue, worker=worker_id)


@dataclasses.dataclass
class _Claim:
    """A task that a worker has taken from its queue."""

    task: Task
    overdue_at: float = math.inf  # Finite only while its handler runs.
    is_lost: bool = False


class _QueueWorker:
    """Takes tasks from a queue. The calling thread and `concurrency` - 1 others run the handler.

    Three more threads send the claims, wait for the queue's call to claim, and report overdue handlers, so
    that none of these delays another. `mutex` guards the state.

    A signal handler may raise on the calling thread at any time. That thread therefore waits only in built-in
    locks: `with` on a Condition, and the methods of an Event, could leave theirs locked.

    Invariant: len(claims) + resting <= concurrency, so a thread is free for each task in `ready`.
    """

    def __init__(self, service: _TaskService) -> None:
        self.service, self.cluster, self.id = service, service.workflow._cluster, uuid.uuid4().hex
        self.claim_path, self.wait_path = service.workflow._path("/claim"), service.wait_path(self.id)
        self.tasks = _TaskHandler(self.cluster, service.workflow._path("/tasks"), self._call, service.stop)
        self.mutex = threading.RLock()
        self.changed = threading.Condition(self.mutex)
        self.claims: dict[int, _Claim] = {}
        self.ready: SimpleQueue[Task | None] = SimpleQueue()  # None ends a thread.
        self.finished: list[int] = []  # The claims that the queue has yet to learn of.
        self.resting = 0  # The threads that pause after they have returned a task.
        self.number = 0  # Of the last claim.
        self.is_due = True  # Whether to claim without waiting for the renewal.
        self.is_idle = threading.Event()  # Set while the queue knows of free slots, and has not called.
        self.is_closing = False  # No further task begins.
        self.rest_ends: SimpleQueue[None] = SimpleQueue()  # An item ends a thread's pause.
        self.ended = threading.Event()  # No claim is renewed.
        self.failure: BaseException | None = None
        self.warned_at = -math.inf

    def run(self) -> None:
        claimer = threading.Thread(target=self._keep_claiming, daemon=True)
        helpers = [threading.Thread(target=self._work, args=(BaseException,), daemon=True)
                   for _ in range(self.service.concurrency - 1)]
        for thread in helpers:
            thread.start()
        for watch in self._keep_waiting, self._report_overdue:
            threading.Thread(target=watch, daemon=True).start()
        claimer.start()
        try:
            # KeyboardInterrupt and SystemExit do not wait for the other handlers.
            self._work(Exception)
            for thread in helpers:
                thread.join()
        finally:
            self._close()
            self.ended.set()
            self.is_idle.set()
            self._claim_soon()
            claimer.join()
            if not self.claims:  # Otherwise a handler may still use its connection.
                self.tasks.close()
        if self.failure:
            raise self.failure

    def _close(self, failure: BaseException | None = None) -> None:
        """Lets the threads end after their present tasks. `run` then raises the first failure."""
        with self.mutex:
            self.failure = self.failure or failure
            if not self.is_closing:
                for _ in range(self.service.concurrency):
                    self.ready.put(None)
                    self.rest_ends.put(None)
                self.is_closing = True
                self._claim_soon()  # The queue must not count on the free slots.

    def _must_close(self) -> bool:
        if self.service.stop.is_set():
            self._close()
        return self.is_closing

    def _claim_soon(self) -> None:
        with self.mutex:
            self.is_due = True
            self.changed.notify()

    def _work(self, caught: type[BaseException]) -> None:
        pause = 0.0
        try:
            while task := self._next_task():
                pause = 0 if self._handle(task) else _next_pause(pause)
                if pause:
                    with contextlib.suppress(Empty):
                        self.rest_ends.get(timeout=pause)
                    with self.mutex:
                        self.resting -= 1
                        self._claim_soon()
        except caught as failure:
            self._close(failure)

    def _next_task(self) -> Task | None:
        while True:
            with contextlib.suppress(Empty):
                return self.ready.get(timeout=1)  # On Windows, Ctrl-C does not interrupt a wait.

    def _handle(self, task: Task) -> bool:
        """Returns False if the task goes back to the queue. The thread then counts as resting."""
        is_finished = False
        try:
            if not self._must_close():
                _refuse_coroutine(self.tasks.handle(task))
                is_finished = True
        except (Unreachable, Refused) as failure:
            _log.warning("quorate: the task %s returns to its queue; %s", task.id, failure)
        finally:
            with self.mutex:
                del self.claims[task.epoch]
                if is_finished:
                    self.finished.append(task.epoch)
                else:
                    self.resting += 1
                self._claim_soon()
        return is_finished

    def _call(self, task: Task) -> object:
        with self.mutex:
            claim = self.claims[task.epoch]
            claim.overdue_at = _lease_clock() + self.service.handler_timeout
        try:
            return self.service.handler(task)
        finally:
            with self.mutex:
                claim.overdue_at = math.inf

    def _keep_claiming(self) -> None:
        with self.cluster._copy() as own:
            own.patience, renew_at = 0, math.inf
            try:
                while request := self._await_claim(renew_at):
                    sent_at = _lease_clock()
                    if grant := self._send_claim(own, request):
                        self.tasks.node = own.at
                        self._accept(request, grant)
                        renew_at = sent_at + grant["renew_ms"] / 1000
            except Exception as failure:
                self._close(failure)
                self.ended.wait()
            own.timeout = min(self.cluster.timeout, _CLAIM_SECONDS)
            own.patience = min(self.cluster.patience, 2 * _CLAIM_SECONDS)
            with self.mutex:
                request = self._next_claim(0) | {"running": [], "leave": True}
            # If this fails, the lease expires.
            with contextlib.suppress(Refused, Unreachable):
                own._ask("POST", self.claim_path, json.dumps(request), _BUILT_IN, False)

    def _await_claim(self, renew_at: float) -> dict[str, Any] | None:
        """Returns the next claim once it is due, or None at the worker's end."""
        with self.mutex:
            while not self.ended.is_set():
                is_closing = self._must_close()
                if self.is_due or _lease_clock() >= renew_at:
                    self.is_due = False
                    free = self.service.concurrency - len(self.claims) - self.resting
                    return self._next_claim(0 if is_closing else free)
                self.changed.wait(min(renew_at - _lease_clock(), _WORKER_POLL_SECONDS))
            return None

    def _next_claim(self, slots: int) -> dict[str, Any]:
        service = self.service
        self.number += 1
        request = {"type": service.task_type, "worker": self.id, "name": service.worker or service.consumer,
                   "number": self.number, "slots": slots, "running": list(self.claims),
                   "finished": list(self.finished)}
        return request | ({"queue": service.queue} if service.queue else {})

    def _send_claim(self, own: Cluster, request: Mapping[str, Any]) -> Any:
        """Repeats the claim through an outage. Returns None if the worker ends first."""
        failures = 0
        while not self.ended.is_set():
            # If two rounds of the nodes were in vain, the cluster may be slow rather than partly frozen.
            is_slow = failures >= 2 * len(own.nodes)
            own.timeout = self.cluster.timeout if is_slow else min(self.cluster.timeout, _CLAIM_SECONDS)
            try:
                response = own._ask("POST", self.claim_path, json.dumps(request), _BUILT_IN, False)
                return own._parse(response, False)
            except (Unreachable, Refused) as failure:
                if isinstance(failure, Refused):
                    if not _is_outage(failure):
                        raise
                    own._next()
                failures += 1
                if failures % len(own.nodes) == 0:
                    self._warn(failure)
                    self.ended.wait(_WORKER_RETRY_SECONDS)
        return None

    def _accept(self, request: Mapping[str, Any], grant: Mapping[str, Any]) -> None:
        with self.mutex:
            del self.finished[:len(request["finished"])]
            for number in grant.get("lost", ()):
                if (claim := self.claims.get(number)) and not claim.is_lost:
                    claim.is_lost = True
                    _log.warning("quorate: the task %s has lost its lease, so another worker may repeat it",
                                 claim.task.id)
            if self._must_close():
                self.is_idle.clear()
                self.is_due = self.is_due or bool(grant["tasks"])  # The next claim returns them.
                return
            for task in map(_task_from, grant["tasks"]):
                self.claims[task.epoch] = _Claim(task)
                self.ready.put(task)
            if len(grant["tasks"]) < request["slots"] and not self.is_due:
                self.is_idle.set()
            else:
                self.is_idle.clear()

    def _keep_waiting(self) -> None:
        with self.cluster._copy() as own:
            own.timeout, own.patience = _TASK_WAIT_SECONDS, 0
            while not self.ended.is_set() and self.is_idle.wait() and not self.ended.is_set():
                try:
                    status = own._ask("GET", self.wait_path, None, _BUILT_IN, False)[0]
                except Unreachable as failure:
                    self._warn(failure)
                    self.ended.wait(_WORKER_RETRY_SECONDS)
                    continue
                if status >= 300:
                    self.ended.wait(1)  # The claim shows whether the refusal is final.
                if status != 202:
                    with self.mutex:
                        self.is_idle.clear()
                        self._claim_soon()

    def _report_overdue(self) -> None:
        while not self.ended.wait(_WORKER_RETRY_SECONDS):
            with self.mutex:
                overdue = [claim for claim in self.claims.values() if claim.overdue_at <= _lease_clock()]
            for claim in overdue:
                try:
                    is_running = claim.overdue_at == math.inf or self._is_kept(claim.task)
                except (Unreachable, Refused) as failure:
                    self._warn(failure)
                    continue
                with self.mutex:
                    if is_running and claim.overdue_at != math.inf:
                        claim.overdue_at = _lease_clock() + self.service.handler_timeout
                    else:
                        claim.overdue_at = math.inf

    def _is_kept(self, task: Task) -> bool:
        """Reports an overdue handler, and returns whether it keeps its task because of heartbeats."""
        seconds = self.service.handler_timeout
        report = {"task": task.task, "overdue_ms": max(round(seconds * 1000), 1)}
        report |= {"counts": True} if self.service.attempts_max else {}
        if self.tasks._ask("POST", self.tasks.path, json.dumps(report)).get("running"):
            return True
        _log.warning("quorate: the handler of the task %s has not ended in %s s, so another may repeat it",
                     task.id, seconds)
        return False

    def _warn(self, failure: Exception) -> None:
        if _lease_clock() - self.warned_at > _WARNING_SECONDS:
            self.warned_at = _lease_clock()
            _log.warning("quorate: the worker for %s keeps trying; %s", self.service.task_type, failure)


class _TaskEvents(threading.Event):
    """Serves a cluster below feature level 10, whose tasks are events. It is set when that is to end."""

    def __init__(self, service: _TaskService) -> None:
        super().__init__()
        self.service, self.probe_path = service, service.wait_path(uuid.uuid4().hex)

    def is_set(self) -> bool:
        return super().is_set() or self.service.stop.is_set()

    def serve(self) -> None:
        """Returns once the cluster has queues or `stop` is set, and the open tasks are reported."""
        if self._has_queues():
            return
        service = self.service
        is_default = service.queue in (None, _short_name(service.task_type))
        is_unknown = service.workflow._actor._queries is None  # The consumer then gets the fitting error.
        threading.Thread(target=self._watch_level, daemon=True).start()
        try:
            if is_default or is_unknown:
                self._consume()
            else:
                _log.warning("quorate: the worker for the queue %s waits for feature level 10", service.queue)
            while not self.is_set():
                self.wait(_WORKER_POLL_SECONDS)
        finally:
            self.set()

    def _has_queues(self) -> bool:
        """Writes nothing. The wait of an unknown worker ends at once."""
        with self.service.workflow._cluster._copy() as own:
            status, _, content = own._ask("GET", self.probe_path, None, _BUILT_IN, False)
        error = _error_in(status, content).get("error") if status >= 300 else None
        return error not in ("not_spoken", "not_found")  # The latter comes from a node of 0.6.0.

    def _watch_level(self) -> None:
        while not self.wait(_LEVEL_CHECK_SECONDS):
            with contextlib.suppress(Unreachable):
                if self._has_queues():
                    self.set()

    def _consume(self) -> None:
        service, workflow = self.service, self.service.workflow
        tasks = _TaskHandler(workflow._cluster, workflow._path("/tasks"), service.handler, service.stop)
        # The prefix tells the nodes that this worker need not hold back the feature level.
        name = f"queues:{service.worker or uuid.uuid4()}"
        try:
            with contextlib.closing(tasks):
                workflow._actor.consume(service.consumer, service.task_type, tasks.handle, stop=self,
                                        worker=name, handler_timeout=service.handler_timeout,
                                        concurrency=service.concurrency, attempts_max=service.attempts_max)
        except Refused as refused:
            if refused.status != 412 or "task queues" not in str(refused):
                raise


@dataclasses.dataclass
class _Wait:
    """The wait for the result of a command that was executed."""

    actor: Actor
    message: str
    types: list[str]
    idempotency_key: str
    shard: str | None
    key: str | bytes | None = None
    start: int = 0  # No awaited event has a lower position.
    cause: str = ""  # Of the awaited events; empty if any counts.
    loss: Refused | None = None  # Set if the position is unknown, because events were erased.

    def read(self, deadline: float) -> Event | None:
        own = self.actor._cluster._copy()
        own._streamed = True  # After an executed command, an outage ends as Pending.
        events = self.actor._follow(own, self.key, self.shard, self.start, deadline)
        with contextlib.closing(events):
            for position, event in events:
                if event and self._is_awaited(event):
                    return event
                self.start = max(self.start, position + 1)
        return None

    def _is_awaited(self, event: Event) -> bool:
        has_cause = self.cause in ("", event.cause) or event.type == "quorate.workflow_wire.Ended"
        return has_cause and event.key == self.key and (event.type in self.types or event.name in self.types)

    def pending(self, outcome: str) -> Pending:
        return Pending(f"{self.message} was executed, but {outcome}", self.idempotency_key, self.resume)

    def resume(self, timeout: float) -> Event:
        if self.loss:
            raise self.loss
        if event := self.read(time.monotonic() + max(timeout, _WAIT_SECONDS_MIN)):
            return event
        raise self.pending(f"{' or '.join(self.types)} did not follow in {timeout} s more")


@dataclasses.dataclass(eq=False)
class _Job:
    """A position in a shard's stream. Without an event, nothing is left to do for the handler."""

    position: int
    event: Event | None
    finished: bool = False  # Whether a handler has succeeded.
    attempts: int = 0
    stored_attempts: int = 0
    interrupted: bool = False  # Whether an earlier holder has begun the latest attempt.
    reason: str | None = None  # Why it must be set aside.
    retry_at: float = 0
    retry_pause: float = 0
    gives_up_at: float = math.inf  # While it keeps failing.
    begun_at: float = math.inf  # While its handler runs.


class _Worker:
    """Hands the events of all shards to one handler. `mutex` guards its state and that of its lanes."""

    def __init__(self, actor: Actor, parameters: dict[str, str], handler_timeout: float, concurrency: int,
                 attempts_max: int) -> None:
        self.actor, self.parameters, self.handler_timeout = actor, parameters, handler_timeout
        self.concurrency, self.attempts_max = concurrency, attempts_max
        self.mutex = threading.Lock()
        self.changed = threading.Condition(self.mutex)
        self.lanes: collections.deque[_Lane] = collections.deque()
        self.threads: list[threading.Thread] = []  # They keep the leases, also of lanes that were divided.
        self.names_count = False  # Whether the nodes are known to take the parameter "shards".
        self.types: list[str] = []
        self.settled_at = -math.inf
        self.failure: BaseException | None = None
        self.ended = False

    def run(self, handler: Callable[[Event], object], stop: threading.Event) -> None:
        self._open_lanes()
        helpers = [threading.Thread(target=self._work, args=(handler, stop), daemon=True)
                   for _ in range(self.concurrency - 1)]
        with self.mutex:
            self._start_lanes()
        for thread in helpers:
            thread.start()
        try:
            self._work(handler, stop)
            for thread in helpers:
                thread.join()
        finally:
            with self.mutex:
                self.ended = True
                for lane in self.lanes:
                    lane.changed.notify_all()
            for thread in self.threads:
                thread.join()
        if self.failure:
            raise self.failure

    def _start_lanes(self) -> None:
        for lane in self.lanes:
            self.threads.append(threading.Thread(target=lane.keep_lease, daemon=True))
            self.threads[-1].start()

    def divide(self, shards: int) -> None:
        """Replaces each lane by those of the shards that have its keys now. Needs the mutex."""
        factor, rest = divmod(shards, len(self.lanes))
        if rest or factor & (factor - 1):
            message = f"the keyspace was created again with {shards} shards; call consume again"
            raise Refused(404, {"error": "no_such_keyspace", "message": message})
        if factor > 1 and not self.ended:
            self.lanes = collections.deque(child for lane in self.lanes for child in lane.divide(factor))
            self._start_lanes()

    def _work(self, handler: Callable[[Event], object], stop: threading.Event) -> None:
        try:
            while not (stop.is_set() or self.ended or self.failure):
                if work := self._take():
                    self._handle(handler, *work)
        except BaseException as failure:
            self.failure = failure  # `run` raises it once the other threads have finished their events.

    def _open_lanes(self) -> None:
        """Learns the number of shards from the first one that responds."""
        cluster, attempt, shards = self.actor._cluster, 0, None
        deadline = time.monotonic() + cluster.patience
        with cluster._copy() as own:
            own.patience = 0
            while True:
                # One round of the nodes for shard 0, in case it is the only one.
                shard = max(0, attempt + 1 - len(own.nodes))
                try:
                    grant = self.request(own, "PUT", {"shard": shard, "shards": shards})
                    break
                except Refused as refused:
                    if refused.shards not in (None, shards):
                        shards = refused.shards
                    elif shard == 0 or refused.error != "bad_parameter":
                        raise
                    attempt = 0
                except Unreachable:
                    if time.monotonic() >= deadline:
                        raise
                    attempt += 1
                    time.sleep(0.05)
        if self.attempts_max and "jobs" not in grant:
            message = "attempts_max needs feature level 8; upgrade all nodes and raise the level"
            raise Refused(400, {"error": "not_spoken", "message": message})
        self.types, self.names_count = grant["types"], "jobs" in grant
        if self.parameters["start"] == "newest":
            # A shard that is reached later must not skip the events that it publishes until then.
            self.parameters["start"] = str(grant["time_ms"] * 1000)
        count = grant["shards"]
        self.lanes.extend(_Lane(self, own._copy(), number, count) for number in range(count))

    def request(self, cluster: Cluster, method: str, parameters: Mapping[str, object],
                report: Mapping[str, object] | None = None) -> Any:
        """A request for a lease is safe to repeat, so it does not use up an idempotency key."""
        path = self.actor._path("lease", {**self.parameters, **parameters})
        response = cluster._ask(method, path, json.dumps(report) if report else None, _BUILT_IN, False)
        return cluster._parse(response, False)

    def _take(self) -> tuple[_Lane, _Job, Event] | None:
        with self.mutex:
            for _ in range(len(self.lanes)):
                self.lanes.rotate()
                lane = self.lanes[0]
                if job := lane.next_job():
                    event = lane.begin(job)
                    return (lane, job, event) if event else None
            self.changed.wait(_WORKER_POLL_SECONDS)
            return None

    def _handle(self, handler: Callable[[Event], object], lane: _Lane, job: _Job, event: Event) -> None:
        result, reason, counts = None, None, True
        try:
            result = handler(event)
        except Exception as failure:
            reason = f"{type(failure).__name__}: {failure}".encode(errors="replace").decode()[:250]
            counts = not _is_not_executed(failure)
            fate = "set aside" if counts and 0 < self.attempts_max <= job.attempts else "repeated"
            _log.exception("quorate: the handler failed for the event %s, which will be %s", event.id, fate)
        _refuse_coroutine(result)
        with self.mutex:
            lane.end(job, reason, counts)
            self.changed.notify()

    def is_stuck(self, lane: _Lane) -> bool:
        """Whether one of the lane's events is overdue, or that of every thread. Its lease then runs out."""
        limit = _lease_clock() - self.handler_timeout
        overdue = {job for one in self.lanes for job in one.open if job.begun_at <= limit}
        return not overdue.isdisjoint(lane.open) or len(overdue) >= self.concurrency

    def shares(self) -> tuple[int, collections.Counter[str]]:
        """Returns the number of busy shards of this worker, and of each other one."""
        busy = [one for one in self.lanes if one.queue or _lease_clock() - one.active_at < _BUSY_SECONDS]
        others = collections.Counter(one.owner for one in busy if one.owner and not one.mine)
        return sum(one.mine for one in busy), others

    def is_settled(self) -> bool:
        """Whether this worker has its share of the shards, and has had it for a while."""
        mine, others = self.shares()
        return _lease_clock() >= self.settled_at and max(others.values(), default=0) < mine + 2

    def deserves(self, lane: _Lane) -> bool:
        """Whether the lane's owner has at least two busy shards more than this worker."""
        mine, others = self.shares()
        return not lane.mine and _lease_clock() - lane.granted_at < 2 and others[lane.owner] >= mine + 2

    def leases_unwatched(self, lane: _Lane) -> int:
        """For how many leases this worker leaves it to others to notice that the lane's holder has gone."""
        mine, others = self.shares()
        own = max((one.owner for one in self.lanes if one.mine), default="")
        stride = math.ceil((len(others) + 1) / _WATCHERS_PER_SHARD)
        rank = sum(other < own for other in others)
        return stride - 1 if mine and (rank + lane.shard) % stride else 0


class _Lane:
    """One shard of a worker. One thread keeps its lease and cursor, and another reads its events.

    Invariant: every event up to `done` was handled or set aside, by this worker or by another.
    """

    def __init__(self, worker: _Worker, cluster: Cluster, shard: int, shards: int = 1) -> None:
        self.worker, self.cluster, self.shard, self.shards = worker, cluster, shard, shards
        self.children: list[_Lane] = []  # They replace this lane once the keyspace has more shards.
        self.changed = threading.Condition(worker.mutex)
        self.queue: collections.deque[_Job] = collections.deque()
        self.open: list[_Job] = []  # The jobs that a thread has taken. The queue may have dropped them.
        self.inherited: dict[int, Mapping[str, Any]] = {}  # What earlier holders have stored, by position.
        self.stream: Cluster | None = None  # The client that fills the queue. An earlier one is ignored.
        self.failed_node: int | None = None  # The node at which the stream has just failed.
        self.done = self.cursor = self.epoch = 0
        self.owner, self.mine, self.hand_over = "", False, False
        self.gives_way = False  # Whether it leaves an event that keeps failing to other workers.
        self.valid_until = self.renew_at = self.claim_at = self.retry_claim_at = self.standby_until = 0.0
        self.active_at = self.warned_at = self.granted_at = -math.inf

    def divide(self, factor: int) -> list[_Lane]:
        """Returns the lanes that continue this one. They begin no job until its open ones have ended."""
        jobs = self._progress(releases=True)[1]["jobs"]
        for shard in range(self.shard * factor, (self.shard + 1) * factor):
            child = _Lane(self.worker, self.cluster._copy(), shard, self.shards * factor)
            child.done, child.epoch, child.open = self.done, self.epoch, list(self.open)
            child.inherited = {state["position"]: state for state in jobs}
            self.children.append(child)
        self.stream, self.valid_until = None, 0
        self.changed.notify_all()
        return self.children

    def _close(self, job: _Job) -> None:
        """Forgets an open job, also in the lanes that wait for it."""
        self.open.remove(job)
        if job.finished and job not in self.queue:
            self.inherited[job.position] = {"position": job.position, "finished": True}
        for child in self.children:
            child._close(job)
        self.changed.notify_all()

    def _address(self) -> dict[str, Any]:
        return {"shard": self.shard, "shards": self.shards if self.worker.names_count else None}

    def _may_begin(self) -> bool:
        now = _lease_clock()
        if now >= self.valid_until or self.gives_way:
            return False
        # A hand-over has to wait for a long event anyway, so the shard's other events go on meanwhile.
        return not self.hand_over or any(now - job.begun_at > _LONG_EVENT_SECONDS for job in self.open)

    def next_job(self) -> _Job | None:
        """Returns the oldest job that may begin. One that waits to be repeated keeps its place."""
        if not self._may_begin() or any(job not in self.queue for job in self.open):
            return None
        self._inherit()
        keys, limit = set(), self.worker.concurrency
        free = limit - sum(job.event is not None and (job in self.open or job.retry_pause > 0)
                           for job in self.queue)
        for job in self.queue:
            if not job.event or job.event.key in keys:
                continue
            is_due = job not in self.open and job.retry_at <= _lease_clock()
            if is_due and (free > 0 or job.retry_pause) and not self._is_second_suspect(job):
                return job
            if limit == 1:
                break
            if job.event.key is not None and not job.event.task:
                keys.add(job.event.key)
        return None

    def _is_second_suspect(self, job: _Job) -> bool:
        """Last attempts after a worker's end run one at a time: one of them may end this worker too."""
        last = self.worker.attempts_max
        return job.interrupted and job.attempts + 1 == last and any(
            other.interrupted and other.attempts == last for lane in self.worker.lanes for other in lane.open)

    def _inherit(self) -> None:
        for job in self.queue if self.inherited else ():
            if job.event and job not in self.open and (state := self.inherited.pop(job.position, None)):
                job.attempts = job.stored_attempts = state.get("attempts", 0)
                job.interrupted = job.attempts > 0
                if state.get("finished"):
                    job.event, job.finished = None, True
                elif 0 < self.worker.attempts_max <= job.attempts:
                    job.event, job.reason = None, "its worker stopped or lost the shard in the last attempt"
                self.changed.notify_all()
        self._advance(self.done)

    def begin(self, job: _Job) -> Event | None:
        """Waits until the attempt is stored, if attempts are counted. Returns None if it may not begin."""
        self.open.append(job)
        job.attempts += 1
        if self.worker.attempts_max:
            self.changed.notify_all()
        while self._is_unstored(job) and self._may_begin() and job in self.queue:
            self.changed.wait(_WORKER_POLL_SECONDS)
        if not job.event or not self._may_begin() or job not in self.queue:
            self._close(job)
            job.attempts -= 1
            return None
        job.begun_at = _lease_clock()
        return dataclasses.replace(job.event, body=copy.deepcopy(job.event.body), epoch=self.epoch)

    def _is_unstored(self, job: _Job) -> bool:
        return self.worker.attempts_max > 0 and job.stored_attempts < job.attempts

    def end(self, job: _Job, reason: str | None, counts: bool = True) -> None:
        """Ends an attempt, which has failed if there is a reason."""
        now = _lease_clock()
        job.begun_at, job.interrupted = math.inf, False
        if not counts:
            job.attempts -= 1
            job.stored_attempts = min(job.stored_attempts, job.attempts)
        if reason is None:
            job.event, job.finished = None, True
        elif 0 < self.worker.attempts_max <= job.attempts:
            job.event, job.reason = None, reason
        else:
            job.retry_pause = _next_pause(job.retry_pause)
            job.retry_at = now + job.retry_pause
            job.gives_up_at = min(job.gives_up_at, now + self.worker.handler_timeout)
            if now >= job.gives_up_at and not self.worker.attempts_max:
                self.gives_way, job.gives_up_at = True, math.inf
        self._close(job)
        self._advance(self.done)

    def _advance(self, position: int) -> None:
        """Moves `done` to `position`, and on over the jobs that are finished."""
        while self.queue and (self.queue[0].position <= position or
                              not (self.queue[0].event or self.queue[0].reason)):
            position = max(position, self.queue.popleft().position)
        if position > self.done:
            self.done, self.active_at = position, _lease_clock()
            self.inherited = {at: state for at, state in self.inherited.items() if at > position}
            self.changed.notify_all()

    def keep_lease(self) -> None:
        with self.cluster:
            try:
                while self._await_claim():
                    self._claim()
            except Exception as failure:
                self.worker.failure = failure
            # If this fails, the lease expires.
            with contextlib.suppress(Refused, Unreachable):
                if (self.epoch or self.mine) and not self.children:
                    with self.changed:
                        self.valid_until, self.cluster.patience = 0, self.cluster.timeout
                        progress = self._progress(releases=True)
                    self.worker.request(self.cluster, "DELETE", *progress)

    def _to_set_aside(self) -> _Job | None:
        return self.queue[0] if self.epoch and self.queue and self.queue[0].reason else None

    def _progress(self, releases: bool) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the parameters and the body of a request. A release also names the finished jobs."""
        parameters: dict[str, Any] = self._address() | {"epoch": self.epoch, "done": self.done}
        jobs = dict(self.inherited)
        for job in self.queue:
            if job.finished and releases:
                jobs[job.position] = {"position": job.position, "finished": True}
            elif job.attempts and not job.finished and self.worker.attempts_max:
                jobs[job.position] = {"position": job.position, "attempts": job.attempts}
        report: dict[str, Any] = {"jobs": [jobs[position] for position in sorted(jobs)[:_JOBS_MAX]]}
        if failed := self._to_set_aside():
            parameters["done"], report["set_aside"] = failed.position, failed.reason
        return parameters | ({"start": None} if releases else {}), report

    def _must_release(self) -> bool:
        return (self.hand_over or self.gives_way) and not self.open and not self._to_set_aside()

    def _claim_due(self, now: float) -> float:
        """Returns the time of the next claim, or at which to ask again."""
        if self._to_set_aside() or any(map(self._is_unstored, self.open)):
            return self.retry_claim_at
        if self.done != self.cursor or not self.stream or self._must_release():
            return self.claim_at
        if not (self.queue or self.open):
            return math.inf
        if self.epoch:
            return max(self.claim_at, self.renew_at)
        if self.mine or now < self.claim_at or now >= self.standby_until or not self.worker.is_settled():
            return self.claim_at
        return min(self.standby_until, now + 1)

    def _await_claim(self) -> bool:
        """An idle lane sends nothing, so that its shard can sleep. Returns False at the lane's end."""
        with self.changed:
            while not (self.worker.ended or self.children):
                now = _lease_clock()
                due = self._claim_due(now)
                if due == math.inf:
                    self.changed.wait()
                elif due <= now and not self.worker.is_stuck(self):
                    return True
                else:
                    self.changed.wait(due - now if due > now else _WORKER_POLL_SECONDS)
            return False

    def _claim(self) -> None:
        """Stores the progress, and takes, renews or releases the lease."""
        with self.changed:
            if self.failed_node == self.cluster.at:
                self.cluster._next()
            self.failed_node = None
            sent_at, releases = _lease_clock(), self._must_release()
            sent, report = self._progress(releases)
            attempts = [(job, job.attempts) for job in self.queue if job.attempts]
            if releases:
                self.valid_until = 0
            elif self.worker.deserves(self):
                sent["take_over"], self.mine = "true", True
                self.worker.settled_at = sent_at + _SETTLING_SECONDS
        try:
            grant = self.worker.request(self.cluster, "DELETE" if releases else "PUT", sent, report)
        except (Refused, Unreachable) as failure:
            if isinstance(failure, Refused) and failure.shards not in (None, sent["shards"]):
                with self.changed:
                    self.worker.names_count = True
                    if not self.children:
                        self.worker.divide(failure.shards or 0)
                return
            if isinstance(failure, Refused):
                if failure.status in (401, 403, 412):
                    raise
                self.cluster._next()
            with self.changed:
                self._pause_after(failure)
            return
        with self.changed:
            self.worker.names_count = "jobs" in grant
            if grant["shards"] != self.shards and not self.children:
                self.worker.divide(grant["shards"])
            if self.children or grant["shards"] != self.shards:
                return
            for job, count in attempts if grant["epoch"] == self.epoch != 0 else ():
                job.stored_attempts = count
            self._accept(grant, sent["done"])
            self._plan(grant["lease_ms"] / 1000, sent_at)
            self.changed.notify_all()
            self.worker.changed.notify()

    def _accept(self, grant: Mapping[str, Any], sent_done: int) -> None:
        # The cursor stays behind if the lease was lost, or the group was restored.
        continues = grant["epoch"] == self.epoch != 0 and grant["cursor"] >= sent_done
        if grant["mine"] != self.mine:
            self.worker.settled_at = _lease_clock() + _SETTLING_SECONDS
        self.epoch, self.cursor = grant["epoch"], grant["cursor"]
        self.owner, self.mine, self.hand_over = grant["owner"], grant["mine"], grant["hand_over"]
        if not continues and self.cursor < self.done:
            self.done, self.stream = self.cursor, None
        elif not self.done and not self.stream:
            self.done = self.cursor
        # The stream follows the lease to another node, because a frozen node does not end it.
        needs_stream = not self.stream or self.stream.at != self.cluster.at
        if not continues:
            self.inherited = {state["position"]: state for state in grant.get("jobs", ())}
            if needs_stream:
                self.queue.clear()
        self._advance(self.cursor)
        if needs_stream:
            self.stream = self.cluster._copy()
            last = self.queue[-1].position if self.queue else self.done
            threading.Thread(target=self._read, args=(self.stream, last), daemon=True).start()

    def _plan(self, lease: float, sent_at: float) -> None:
        """Sets the times of the next requests. The lease, whoever holds it, lasts `lease` more seconds."""
        now = self.granted_at = _lease_clock()
        if self.epoch:
            self.renew_at = sent_at + lease * _LEASE_MARGIN
            self.valid_until = sent_at + lease * (1 - _LEASE_MARGIN)
            self.claim_at = now + _CURSOR_SECONDS
            return
        is_next = self.mine and now < self.worker.settled_at
        self.claim_at = now + (_BUSY_SECONDS if self.gives_way else 0.25 if is_next else 1)
        self.standby_until = now + lease + self.worker.leases_unwatched(self) * _BUSY_SECONDS
        self.valid_until, self.gives_way = 0, False

    def _has_room(self) -> bool:
        limit = _QUEUED_EVENTS_MAX * self.worker.concurrency
        return len(self.queue) < min(limit, _JOBS_MAX)

    def _enqueue(self, position: int, event: Event | None) -> None:
        if event and event.type in self.worker.types:
            self.queue.append(_Job(position, event))
        elif self.queue and not (self.queue[-1].event or self.queue[-1].reason or self.queue[-1].finished):
            self.queue[-1].position = position
        else:
            self.queue.append(_Job(position, None))
        self.changed.notify_all()
        self.worker.changed.notify()

    def _read(self, stream: Cluster, last: int) -> None:
        def is_obsolete() -> bool:
            return self.worker.ended or self.stream is not stream

        reason: object = "the stream ended"
        path = self.worker.actor._path("events", self._address() | {"from": last + 1})
        events = _read_events(stream, path, math.inf, self.worker.parameters["consumer"])
        try:
            with stream, contextlib.closing(events):
                for position, event in events:
                    with self.changed:
                        self.changed.wait_for(lambda: is_obsolete() or self._has_room())
                        if is_obsolete():
                            return
                        if position > max(last, self.done):
                            last = position
                            self._enqueue(position, event)
        except Exception as failure:
            reason = failure  # The next request for the lease shows whether it is final.
        with self.changed:
            if not is_obsolete() and isinstance(reason, Refused) and (reason.shards or 0) > self.shards:
                self.worker.names_count = True
                with contextlib.suppress(Refused):
                    self.worker.divide(reason.shards or 0)
            if not is_obsolete():
                self.stream, self.failed_node = None, stream.at
                self._pause_after(reason)

    def _pause_after(self, failure: object) -> None:
        now = _lease_clock()
        self.retry_claim_at = now + _WORKER_RETRY_SECONDS
        self.claim_at = max(self.claim_at, self.retry_claim_at)
        self.changed.notify_all()
        if now - self.warned_at > _WARNING_SECONDS:
            self.warned_at = now
            _log.warning("quorate: the worker keeps trying shard %d; %s", self.shard, failure)


def _print_record(*fields: object) -> None:
    """Prints one line, with control characters escaped."""
    line = " ".join(str(field) for field in fields)
    print(re.sub(r"[\x00-\x1f\x7f-\x9f]", lambda control: repr(control[0])[1:-1], line), flush=True)


def _run(cluster: _Store, command: str, words: list[str]) -> None:
    if command == "append":
        print(cluster.append(words[0], json.loads(words[1])))
    elif command == "put":
        print(cluster.put(os.fsencode(words[0]), os.fsencode(words[1])))
    elif command == "get":
        sys.stdout.buffer.write(cluster.get(os.fsencode(words[0])) or b"")
    elif command == "log":
        for entry in cluster.log(int(words[0]) if words else None):
            _print_record(*entry)
    else:
        prefix = os.fsencode(words[0]) if words else b""
        start = int(words[1]) if words[1:] else None
        for record in cluster.keys(prefix) if command == "keys" else cluster.watch(prefix, start):
            _print_record(*record)


def main() -> int:
    """Returns 0 on success, 1 on a failure, 2 on a usage error and 4 if the outcome is unknown."""
    word_counts = {"append": (2, 2), "put": (2, 2), "get": (1, 1), "log": (0, 1), "keys": (0, 1),
                   "watch": (0, 2)}
    parser = argparse.ArgumentParser(
        usage="%(prog)s [OPTIONS] append KEY JSON | log [INDEX] | put KEY VALUE | get KEY | keys [PREFIX] | "
              "watch [PREFIX [REVISION]]  [HOST:PORT,...]", allow_abbrev=False)
    parser.add_argument("--endpoints", help="URLs or host:port, separated by commas (QUORATE_ENDPOINTS)")
    parser.add_argument("-K", "--config", help="a curl config file with credentials (QUORATE_CURL_CONF)")
    parser.add_argument("--token-file", help="a file with a token (QUORATE_TOKEN_FILE)")
    parser.add_argument("--identity", default=_FROM_ENVIRONMENT, help="e.g. certs/alice (QUORATE_IDENTITY)")
    parser.add_argument("--keyspace", help="use the keys or the log of this keyspace")
    parser.add_argument("--shard", type=int, help="address this whole shard of the keyspace")
    parser.add_argument("--shards", type=int, help="the keyspace's number of shards, if it was split")
    parser.add_argument("command", choices=word_counts)
    parser.add_argument("words", nargs=argparse.REMAINDER, help="its arguments, which may start with -")
    arguments = parser.parse_args()
    words, endpoints = arguments.words, arguments.endpoints
    fewest, most = word_counts[arguments.command]
    if not endpoints and len(words) > fewest and re.search(r":\d+/?$|^https?://", words[-1]):
        endpoints = words.pop()
    if not fewest <= len(words) <= most:
        parser.error(f"wrong number of arguments for {arguments.command}; options go before it")
    if arguments.shard is not None and arguments.keyspace is None:
        parser.error("--shard needs --keyspace")
    if arguments.shards is not None and arguments.shard is None:
        parser.error("--shards needs --shard")
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        with Cluster(endpoints or "", identity=arguments.identity, config=arguments.config,
                     token_file=arguments.token_file) as cluster:
            store = cluster if arguments.keyspace is None else Keyspace(cluster, arguments.keyspace,
                                                                        arguments.shard, arguments.shards)
            _run(store, arguments.command, words)
        return 0
    except BrokenPipeError:
        os._exit(1)  # Flushing the output at exit would fail again.
    except (Refused, Unreachable, OSError, ValueError) as failure:
        print(f"{parser.prog}: {failure}", file=sys.stderr)
        return 4 if isinstance(failure, UnknownOutcome) else 2 if isinstance(failure, ValueError) else 1


if __name__ == "__main__":
    sys.exit(main())
