# SPDX-License-Identifier: BSD-3-Clause
"""Calls to the JSON gateway of a node's etcd port."""
import base64
import contextlib
import json

from cluster import wait_until
from grpc_client import GrpcError


def encoded(request):
    """Bytes become base64, as in Protobuf's JSON."""
    return json.dumps(request, default=lambda data: base64.b64encode(data).decode())


def decoded(text):
    return base64.b64decode(text or "")


def revision(response):
    return int(response["header"]["revision"])


class Gateway(contextlib.AbstractContextManager):
    """One connection. `identity` names a certificate in certs/; None presents none."""

    def __init__(self, node, identity="admin", token=None):
        self.connection = node.connect(identity, etcd=True)
        self.headers = {"Authorization": token} if token else {}

    def __exit__(self, *_):
        self.connection.close()

    def send(self, path, **request):
        self.connection.request("POST", "/v3/" + path, encoded(request), self.headers)
        return self

    def receive(self):
        """Returns the response to a unary call, or raises GrpcError."""
        response = self.connection.getresponse()
        body = json.loads(response.read())
        if response.status != 200:
            raise GrpcError(body["code"], body["message"])
        return body

    def __call__(self, path, **request):
        return self.send(path, **request).receive()

    def error(self, path, **request):
        """Returns the code and text of a call that must fail."""
        try:
            response = self(path, **request)
        except GrpcError as error:
            return error.code, error.message.removeprefix("etcdserver: ")
        raise AssertionError(f"{path} succeeded: {response}")

    def wait_for_store_clock(self, seconds):
        """Returns once a new lease with this TTL has expired, and with it everything that was due earlier."""
        lease = self("lease/grant", TTL=seconds)["ID"]
        wait_until("the lease to expire", lambda: self("lease/timetolive", ID=lease).get("TTL") == "-1")

    def pairs(self, key, **options):
        response = self("kv/range", key=key, **options)
        return [(decoded(pair["key"]), decoded(pair.get("value"))) for pair in response.get("kvs", [])]
