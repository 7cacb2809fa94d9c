#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""A client of Quorate in one file, with nothing but Python's standard library.

    cluster = Cluster("127.0.0.1:8101", "127.0.0.1:8102")
    cluster.append("k", {"any": "JSON"})          # the entry's index
    cluster.put("greeting", b"hello")             # the revision
    cluster.get("greeting")                       # b"hello", or None
    for entry in cluster.log(): ...               # (index, key, value)
    for revision, events in cluster.watch("conf/"): ...

Any node answers. What one node has refused, or may have lost, is asked of the next one, until `patience` is over: writes go under an
idempotency key, so that none is executed twice.
"""
import base64
import http.client
import json
import os
import ssl
import time
import urllib.parse
import uuid


class Refused(Exception):
    """The cluster has said no; `status` and `error` say how."""

    def __init__(self, status, answer):
        self.status, self.error = status, answer.get("error", "")
        super().__init__(answer.get("message", str(status)))


class Unreachable(Exception):
    """Nobody has answered in time. A write may have been executed, or may still be."""


class Cluster:
    def __init__(self, *nodes, patience=10.0, timeout=2.0, identity=os.environ.get("QUORATE_IDENTITY"), token=None):
        """identity="certs/alice": alice.pem and alice.key, with ca.pem beside them. token="qt_...": speaks for a user."""
        self.nodes, self.patience, self.timeout = list(nodes), patience, timeout
        self.token, self.tls = token, None
        if identity:
            self.tls = ssl.create_default_context(cafile=os.path.join(os.path.dirname(identity), "ca.pem"))
            if not token:
                self.tls.load_cert_chain(identity + ".pem", identity + ".key")
        self.at = 0  # the node that has answered last
        self.open = None

    def _connection(self, timeout):
        host, _, port = self.nodes[self.at].rpartition(":")
        if self.tls:
            return http.client.HTTPSConnection(host, int(port), timeout=timeout, context=self.tls)
        return http.client.HTTPConnection(host, int(port), timeout=timeout)

    def ask(self, method, path, body=None, fields={}):
        """One request, of as many nodes as it takes. Returns status, fields and body of an answer that is final."""
        fields = dict(fields)
        if self.token:
            fields["Authorization"] = "Bearer " + self.token
        if method != "GET":
            fields.setdefault("Idempotency-Key", str(uuid.uuid4()))
        end = time.monotonic() + self.patience
        why = "no node was contacted"
        while time.monotonic() < end:
            try:
                self.open = self.open or self._connection(self.timeout + 1)
                where = path + ("&" if "?" in path else "?") + f"timeout_ms={int(self.timeout * 1000)}"
                self.open.request(method, where, body, fields)
                answer = self.open.getresponse()
                content = answer.read()
                # 429 and 503: not executed. 504: nobody knows, and the idempotency key makes it safe to ask again.
                if answer.status not in (429, 503, 504):
                    return answer.status, answer.headers, content
                why = json.loads(content).get("message", "")
            except (OSError, http.client.HTTPException) as e:
                why = str(e) or type(e).__name__
            self._next()
            time.sleep(0.02)
        raise Unreachable(why)

    def _next(self):
        if self.open:
            self.open.close()
        self.open, self.at = None, (self.at + 1) % len(self.nodes)

    def _json(self, method, path, body=None, fields={}):
        status, _, content = self.ask(method, path, body, fields)
        answer = json.loads(content)
        if status != 200:
            raise Refused(status, answer)
        return answer

    def append(self, key, value):
        return self._json("POST", "/append_log", json.dumps({"key": key, "value": value}))["index"]

    def log(self, start=None):
        """All entries that there are now."""
        while True:
            page = self._json("GET", "/log?limit=1000" + ("" if start is None else f"&from={start}"))
            for e in page["entries"]:
                yield e["index"], e["key"], e["value"]
            start = page["next"]
            if start >= page["end"]:
                return

    @staticmethod
    def _text(entry, name):
        """Bytes that are no text come as such."""
        return entry[name] if name in entry else base64.b64decode(entry.get(name + "_base64", ""))

    @staticmethod
    def _path(key):
        return "/kv/" + urllib.parse.quote(key, safe="")

    def put(self, key, value, content_type="application/octet-stream", revision=None):
        """With `revision`: only where that was its last change, and 0 means that it is not there; else Refused, status 412."""
        fields = {"Content-Type": content_type}
        if revision is not None:
            fields.update({"If-Match": f'"{revision}"'} if revision else {"If-None-Match": "*"})
        return self._json("PUT", self._path(key), value, fields)["revision"]

    def get(self, key):
        status, _, content = self.ask("GET", self._path(key))
        if status not in (200, 404):
            raise Refused(status, json.loads(content))
        return content if status == 200 else None

    def delete(self, key):
        return self._json("DELETE", self._path(key))["deleted"]

    def keys(self, prefix=""):
        """Pairs of key and value at one moment, in order."""
        after = ""
        while after is not None:
            query = {"prefix": prefix, "limit": 1000, **({"after": after} if after else {})}
            page = self._json("GET", "/kv?" + urllib.parse.urlencode(query))
            for e in page["entries"]:
                yield self._text(e, "key"), self._text(e, "value")
            after = page.get("next")

    def watch(self, prefix="", start=None):
        """(revision, events) as they happen, each revision once, whichever node is lost. Does not end."""
        last = None if start is None else start - 1
        while True:
            query = {"prefix": prefix, **({"from": last + 1} if last is not None else {})}
            try:
                stream = self._connection(20)  # a comment comes every 15 s
                stream.request("GET", "/watch?" + urllib.parse.urlencode(query))
                answer = stream.getresponse()
                if answer.status in range(400, 500) and answer.status != 429:
                    raise Refused(answer.status, json.loads(answer.read()))
                error, seen = False, last
                for line in answer:
                    line = line.decode().rstrip("\r\n")
                    if line.startswith("id: "):
                        seen = int(line[4:])
                    if not line:  # only now the event is whole
                        last = seen
                    error = error or line == "event: error"
                    if line.startswith("data: "):
                        data = json.loads(line[6:])
                        if error and data.get("error") == "compacted":
                            raise Refused(410, data)
                        if error:
                            break
                        last = seen
                        yield data["revision"], data["events"]
            except (OSError, http.client.HTTPException):
                pass
            self._next()
            time.sleep(0.05)


if __name__ == "__main__":
    import sys

    if len(sys.argv) < 3 or sys.argv[1] not in ("append", "log", "put", "get", "keys", "watch"):
        sys.exit("usage: quorate.py append KEY JSON | log | put KEY VALUE | get KEY | keys [PREFIX] | watch [PREFIX]  HOST:PORT,...")
    *words, nodes = sys.argv[2:]
    cluster = Cluster(*nodes.split(","))
    if sys.argv[1] == "append":
        print(cluster.append(words[0], json.loads(words[1])))
    elif sys.argv[1] == "put":
        print(cluster.put(words[0], words[1].encode()))
    elif sys.argv[1] == "get":
        sys.stdout.buffer.write(cluster.get(words[0]) or b"")
    else:
        for one in {"log": cluster.log, "keys": cluster.keys, "watch": cluster.watch}[sys.argv[1]](*words):
            print(*one, flush=True)
