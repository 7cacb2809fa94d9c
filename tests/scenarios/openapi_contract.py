# SPDX-License-Identifier: BSD-3-Clause
"""Validates HTTP responses against the OpenAPI document that a node serves."""
import collections
import functools
import json
import re
import sys
from typing import Any

from cluster import Cluster

try:
    import jsonschema
except ImportError:
    # A Python from pyenv or a virtual environment does not see Debian's python3-jsonschema.
    sys.path.append("/usr/lib/python3/dist-packages")
    import jsonschema


def as_strict_json_schema(part):
    """Translates `nullable` and `x-prefixItems`, and forbids the fields that are not described."""
    if part.get("nullable"):
        part["type"] = [part["type"], "null"]
    if "x-prefixItems" in part:
        part["items"] = part["x-prefixItems"]
    if "properties" in part and part.get("additionalProperties") is not True:
        part["additionalProperties"] = False
    return part


def parse_document(text: bytes) -> dict[str, Any]:
    return json.loads(text, object_hook=as_strict_json_schema)


class BuiltInDocument(collections.UserDict):
    """The document of a node without actors, which is started at the first use."""

    def __init__(self) -> None:
        pass

    @functools.cached_property
    def data(self) -> dict[str, Any]:
        with Cluster(1, tls=False) as cluster:
            return parse_document(cluster.start()[0].ok("GET", "/openapi.json").body)


DOCUMENT = BuiltInDocument()


def validate(value, schema, document=DOCUMENT):
    jsonschema.Draft4Validator({"allOf": [schema], "components": document["components"]}).validate(value)


def check_schemas(document=DOCUMENT):
    for name, schema in document["components"]["schemas"].items():
        assert re.fullmatch(r"[a-zA-Z0-9._-]+", name), name
        jsonschema.Draft4Validator.check_schema(schema)
    used = set(re.findall(r"#/components/schemas/([\w.-]+)", json.dumps(dict(document))))
    unmatched = used ^ set(document["components"]["schemas"])
    assert not unmatched, f"unused or undefined schemas: {unmatched}"


def route_of(target):
    """As in OpenAPI, a literal segment takes precedence over a parameter."""
    routes = [route for route in DOCUMENT["paths"]
              if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", route), target.partition("?")[0])]
    return min(routes, key=lambda route: route.count("{"))


def read_checked(operation, response, document=DOCUMENT):
    """Validates an http.client response. Returns its JSON, its bytes, or a stream's first event."""
    described = (document["components"]["responses"]["Error"] if response.status >= 400
                 else operation["responses"][str(response.status)])
    for name, header in described.get("headers", {}).items():
        value = response.headers[name]
        if value is not None or header.get("required"):
            validate(int(value) if header["schema"]["type"] == "integer" else value, header["schema"])
    if "content" not in described:
        assert response.read() == b""
        return None
    [(media_type, content)] = described["content"].items()
    assert media_type in ("*/*", response.headers.get_content_type()), response.headers
    if content["schema"].get("format") == "binary":
        return response.read()
    if media_type == "text/event-stream":
        value = json.loads(next(line for line in response if line.startswith(b"data:"))[5:])
    else:
        value = json.load(response)
    validate(value, content.get("x-event-data", content["schema"]), document)
    return value
