# SPDX-License-Identifier: BSD-3-Clause
"""Validates HTTP responses against docs/openapi.json."""
import json
import re
import sys

from cluster import ROOT

try:
    import jsonschema
except ImportError:
    # A Python from pyenv or a virtual environment does not see Debian's python3-jsonschema.
    sys.path.append("/usr/lib/python3/dist-packages")
    import jsonschema


def as_strict_json_schema(part):
    """Translates OpenAPI's `nullable`, and forbids the fields that are not described."""
    if part.get("nullable"):
        part["type"] = [part["type"], "null"]
    if "properties" in part:
        part["additionalProperties"] = False
    return part


DOCUMENT = json.loads((ROOT / "docs/openapi.json").read_text(), object_hook=as_strict_json_schema)


def validate(value, schema):
    jsonschema.Draft4Validator({"allOf": [schema], "components": DOCUMENT["components"]}).validate(value)


def check_schemas():
    for schema in DOCUMENT["components"]["schemas"].values():
        jsonschema.Draft4Validator.check_schema(schema)
    used = set(re.findall(r"#/components/schemas/(\w+)", json.dumps(DOCUMENT)))
    unmatched = used ^ set(DOCUMENT["components"]["schemas"])
    assert not unmatched, f"unused or undefined schemas: {unmatched}"


def route_of(target):
    """As in OpenAPI, a literal segment takes precedence over a parameter."""
    routes = [route for route in DOCUMENT["paths"]
              if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", route), target.partition("?")[0])]
    return min(routes, key=lambda route: route.count("{"))


def read_checked(operation, response):
    """Validates an http.client response. Returns its JSON, its bytes, or a stream's first event."""
    described = (DOCUMENT["components"]["responses"]["Error"] if response.status >= 400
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
    validate(value, content.get("x-event-data", content["schema"]))
    return value
