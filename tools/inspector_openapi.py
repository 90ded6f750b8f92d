#!/usr/bin/env python3
"""Writes the OpenAPI 3.1 description of the HTTP API from src/inspector/api.schema.

The build embeds the result in the program, which serves it as /api/v1/openapi.json.
"""

import argparse
import json
import sys
from pathlib import Path
from typing import Any

from inspector_api import Api, Endpoint, Enum, Field, SchemaError, Struct, parse

Json = dict[str, Any]

SCALARS: dict[str, Json] = {
    "string": {"type": "string"},
    "sentence": {"type": "string", "format": "sentence"},
    "bool": {"type": "boolean"},
    "int": {"type": "integer", "format": "int64"},
    "long": {"type": "string", "format": "int64", "pattern": "^-?[0-9]+$"},
    "float": {"type": "number"},
}

INTRODUCTION = """\
A broker serves this API on the inspector's port, 9192 by default. `cordwood inspect DIR` serves it for a data \
directory ("directory mode"), without the POST operations.

GET requests never change data. POST requests need a broker with `cordwood.inspector.actions` enabled. \
Offsets and other 64-bit integers are written as strings. A string of the format `sentence` is meant for people, \
and its wording may change between releases. Later releases may add fields to a response."""

ERRORS = {
    "400": ("InvalidRequest", "A parameter or the body is invalid, or the broker rejected the change."),
    "401": ("Unauthorized", "The token is missing or wrong."),
    "403": ("Forbidden", "Actions are disabled, the host name is not allowed, or another website sent the request."),
    "404": ("NotFound", "The topic, partition, record or group does not exist, or only another broker has it."),
    "409": ("Conflict", "A topic exists or is internal, a cursor has expired, or a file cannot be read."),
    "413": ("TooLarge", "The request is too large."),
    "414": ("UrlTooLong", "The URL is too long."),
    "415": ("NotJson", "A POST request lacks `Content-Type: application/json`."),
    "503": ("Unavailable", "The broker is starting, or has too many connections, event streams or downloads."),
}


def described(schema: Json, description: str) -> Json:
    return {**schema, "description": description} if description else schema


def type_schema(name: str) -> Json:
    return SCALARS.get(name, {"$ref": f"#/components/schemas/{name}"})


def field_schema(field: Field) -> Json:
    schema = type_schema(field.type)
    if field.is_list:
        schema = {"type": "array", "items": schema}
    elif field.optional and "type" in schema:
        schema = {**schema, "type": [schema["type"], "null"]}
    elif field.optional:
        schema = {"anyOf": [schema, {"type": "null"}]}
    return described(schema, field.says)


def struct_schema(struct: Struct, request_bodies: list[str]) -> Json:
    """A response has all its fields. A request may omit lists and nullable fields, and must not add any."""
    schema: Json = {"type": "object", "properties": {field.name: field_schema(field) for field in struct.fields}}
    if struct.name in request_bodies:
        schema["required"] = [field.name for field in struct.fields if not field.optional and not field.is_list]
        schema["additionalProperties"] = False
    else:
        schema["required"] = [field.name for field in struct.fields]
    return described(schema, struct.says)


def enum_schema(enum: Enum) -> Json:
    meanings = "\n".join(f"- `{value}`: {meaning}" for value, meaning in enum.values if meaning)
    schema = {"type": "string", "enum": [value for value, _ in enum.values]}
    return described(schema, f"{enum.says}\n\n{meanings}".strip())


def content(description: str, media_type: str, schema: Json) -> Json:
    return {"description": description, "content": {media_type: {"schema": schema}}}


def error_responses(*statuses: str) -> Json:
    return {status: {"$ref": f"#/components/responses/{ERRORS[status][0]}"} for status in statuses}


def parameter(field: Field, endpoint: Endpoint) -> Json:
    place = "path" if field.name in endpoint.in_path() else "query"
    schema = {"type": "array", "items": type_schema(field.type)} if field.is_list else type_schema(field.type)
    entry = {"name": field.name, "in": place, "required": not field.optional and not field.is_list, "schema": schema}
    return described(entry, field.says)


def operation(endpoint: Endpoint) -> Json:
    if endpoint.is_stream():
        data = {"type": "string", "contentMediaType": "application/json", "contentSchema": type_schema(endpoint.answer)}
        success = content("Server-sent events. The schema describes the data of one event.", "text/event-stream", data)
    elif endpoint.media_types():
        files: Json = {media_type: {"schema": {}} for media_type in endpoint.media_types()}
        success = {"description": "A file, sent as an attachment.", "content": files}
    else:
        success = content("Success.", "application/json", type_schema(endpoint.answer))
    errors = [status for status in ERRORS if status != "415" or endpoint.method == "POST"]
    result: Json = {
        "operationId": endpoint.name,
        "tags": [endpoint.chapter.capitalize()],
        "description": endpoint.says,
        "parameters": [parameter(field, endpoint) for field in endpoint.parameters],
        "responses": {"200": success, **error_responses(*errors)},
    }
    if endpoint.body:
        schema = type_schema(endpoint.body)
        result["requestBody"] = {"required": True, "content": {"application/json": {"schema": schema}}}
    return result


def other_paths() -> Json:
    """Returns the routes that the service handles itself, which api.schema therefore does not declare."""

    def get(name: str, description: str, responses: Json, **more: object) -> Json:
        entry = {"operationId": name, "tags": ["Service"], "description": description, "responses": responses}
        return {"get": {**entry, **more}}

    def text(description: str) -> Json:
        return content(description, "text/plain", {"type": "string"})

    guarded = error_responses("401", "403", "503")
    document = content("Success.", "application/json", {"type": "object"})
    readiness = {"200": text("The broker is ready."), "503": text("The broker is not ready.")}
    return {
        "/api/v1/openapi.json": get("openapi", "Returns this document.", {"200": document, **guarded}),
        "/metrics": get("metrics", "Returns Prometheus metrics.", {"200": text("Success."), **guarded}),
        "/ready": get("ready", "Says whether the broker serves clients.", readiness, security=[]),
        "/live": get("live", "Says whether the process runs.", {"200": text("The process runs.")}, security=[]),
    }


def openapi(api: Api) -> Json:
    paths: Json = {}
    for endpoint in api.endpoints:
        paths.setdefault(endpoint.path, {})[endpoint.method.lower()] = operation(endpoint)
    request_bodies = api.bodies()
    schemas = {
        name: enum_schema(api.enums[name]) if name in api.enums else struct_schema(api.structs[name], request_bodies)
        for name in api.order
    }
    problem = type_schema("Problem")
    return {
        "openapi": "3.1.0",
        "info": {"title": "Cordwood HTTP API", "version": "1", "description": INTRODUCTION},
        # The empty requirement stands for an inspector without a token.
        "security": [{}, {"token": []}],
        "paths": paths | other_paths(),
        "components": {
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
            "responses": {name: content(meaning, "application/json", problem) for name, meaning in ERRORS.values()},
            "schemas": schemas,
        },
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("schema", type=Path)
    parser.add_argument("out", type=Path)
    options = parser.parse_args()
    try:
        api = parse(options.schema.read_text(encoding="utf-8"), str(options.schema))
    except SchemaError as error:
        sys.exit(str(error))
    options.out.parent.mkdir(parents=True, exist_ok=True)
    options.out.write_text(json.dumps(openapi(api), indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
