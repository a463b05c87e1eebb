"""Reads each maker's description of its API, and finds what is wrong with a request."""

import ast
import gzip
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

from integrations import ANY_ID, ROOT, Request, is_fixed, may_be_left_out

Json = dict[str, Any]
NO_SUCH_REQUEST = "the maker describes no such request"
GUIDE = ROOT / "docs" / "guides" / "clouds.md"


class NotDescribed(Exception):
    """The description is known to leave this request out."""


class Maker(Protocol):
    def faults(self, request: Request) -> Iterator[str]: ...


@dataclass
class Operation:
    # Each has its schema, which may have `enum` and `maximum`.
    parameters: dict[str, Json] = field(default_factory=dict)
    # None: the description does not say which fields the body has.
    body: dict[str, Json] | None = None
    is_deprecated: bool = False
    is_allowed: bool = True


def check_values(given: Json, known: dict[str, Json], noun: str) -> Iterator[str]:
    for name, value in given.items():
        if name not in known:
            if not may_be_left_out(value):
                yield f"there is no {noun} {name}"
        elif is_fixed(value):
            schema = known[name]
            maximum = schema.get("maximum", schema.get("max"))
            if "enum" in schema and value not in schema["enum"]:
                yield f"{name} cannot be {value}"
            if isinstance(value, int) and maximum and value > int(maximum):
                yield f"{name} is above {maximum}"


class ByPath:
    """A description that lists its operations by method and path."""

    def __init__(self) -> None:
        self.operations: dict[tuple[str, str], Operation] = {}

    def faults(self, request: Request) -> Iterator[str]:
        segments = request.path.split("/")
        fitting = [
            path
            for method, path in self.operations
            if method == request.method and fits(path.split("/"), segments)
        ]
        if not fitting:
            yield NO_SUCH_REQUEST
            return
        path = min(fitting, key=lambda path: path.count("{"))
        operation = self.operations[request.method, path]
        in_path = {
            name.strip("{}"): value
            for name, value in zip(path.split("/"), segments, strict=True)
            if name.strip("{}") in operation.parameters and value not in (name, ANY_ID)
        }
        given = request.query | in_path
        yield from check_values(given, operation.parameters, "parameter")
        if operation.body is not None:
            yield from check_values(request.body, operation.body, "field")
        if operation.is_deprecated:
            yield "it is deprecated"
        if not operation.is_allowed:
            yield "the manual's permissions do not allow it"


def fits(described: list[str], segments: list[str]) -> bool:
    return len(described) == len(segments) and all(
        known == own or known.startswith("{")
        for known, own in zip(described, segments, strict=True)
    )


class GitHub(ByPath):
    def __init__(self, folder: Path) -> None:
        super().__init__()
        file = folder / "github" / "generated" / "api.github.com.json"
        self.document: Json = json.loads(file.read_text())
        for path, methods in self.document["paths"].items():
            for method, one in methods.items():
                parameters = map(self.resolve, one.get("parameters", []))
                content = one.get("requestBody", {}).get("content", {})
                body = content.get("application/json", {}).get("schema", {})
                self.operations[method.upper(), path] = Operation(
                    {p["name"]: self.resolve(p.get("schema", {})) for p in parameters},
                    self.resolve(body).get("properties"),
                    one.get("deprecated", False),
                )

    def resolve(self, node: Json) -> Json:
        if "$ref" not in node:
            return node
        target = self.document
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        return self.resolve(target)


class Google(ByPath):
    APIS = ("admin.directory_v1", "admin.reports_v1", "alertcenter.v1beta1", "gmail.v1")

    def __init__(self, folder: Path) -> None:
        super().__init__()
        own = ROOT / "library" / "integrations" / "google-workspace.yaml"
        manual = GUIDE.read_text() + own.read_text().partition("\npreflight:")[0]
        self.scopes = set(re.findall(r"\b(?:admin|apps|gmail)(?:\.[a-z]+)+", manual))
        documents = folder / "python/googleapiclient/discovery_cache/documents"
        for api in self.APIS:
            document = json.loads((documents / f"{api}.json").read_text())
            self.add_resource(document, document)

    def add_resource(self, resource: Json, document: Json) -> None:
        for one in resource.get("methods", {}).values():
            body = document["schemas"].get(one.get("request", {}).get("$ref"), {})
            scopes = {scope.rpartition("/")[2] for scope in one.get("scopes", [])}
            path = "/" + one.get("flatPath", one["path"])
            self.operations[one["httpMethod"], path] = Operation(
                document["parameters"] | one.get("parameters", {}),
                body.get("properties", {}),
                one.get("deprecated", False),
                not scopes.isdisjoint(self.scopes),
            )
        for inner in resource.get("resources", {}).values():
            self.add_resource(inner, document)


class CrowdStrike(ByPath):
    def __init__(self, folder: Path) -> None:
        super().__init__()
        for name in ("_alerts.py", "_hosts.py"):
            module = ast.parse(
                (folder / "python/falconpy/_endpoint" / name).read_text()
            )
            table = next(node for node in module.body if isinstance(node, ast.Assign))
            for _, method, path, _, _, parameters in ast.literal_eval(table.value):
                by_name = {one["name"]: one for one in parameters}
                self.operations[method, path] = Operation(by_name)


class Okta(ByPath):
    """Okta generates its SDK from its description, with one function for each operation."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        for file in (folder / "okta/src/generated/apis").glob("*.js"):
            for function in file.read_text().split("\n  async "):
                path = re.search(r"const path = '([^']+)'", function)
                method = re.search(r"HttpMethodEnum\.(\w+)", function)
                if path and method:
                    names = re.findall(r"setQueryParam\('([^']+)'", function)
                    operation = Operation({name: {} for name in names})
                    self.operations[method[1], path[1]] = operation


class Aws:
    # The first needs no permission, and the second needs that for one message.
    IMPLIED = ("sts:GetCallerIdentity", "sqs:DeleteMessageBatch")

    def __init__(self, folder: Path) -> None:
        self.data = folder / "python" / "botocore" / "data"
        self.models: dict[str, Json] = {}
        self.allowed = {*re.findall(r'"(\w+:\w+)"', GUIDE.read_text()), *self.IMPLIED}

    def model(self, service: str) -> Json:
        if service not in self.models:
            newest = max((self.data / service).glob("*/service-2.json.gz"))
            self.models[service] = json.loads(gzip.decompress(newest.read_bytes()))
        return self.models[service]

    def faults(self, request: Request) -> Iterator[str]:
        service = request.api.partition("_")[0]
        model = self.model(service)
        at_path = (
            name
            for name, one in model["operations"].items()
            if (one["http"]["method"], one["http"]["requestUri"])
            == (request.method, request.path)
        )
        action = request.action or next(at_path, "")
        if action not in model["operations"]:
            yield NO_SUCH_REQUEST
            return
        operation = model["operations"][action]
        shape = model["shapes"][operation["input"]["shape"]]
        # EC2 spells a parameter as its `locationName`, with a capital. Lists are numbered.
        spelt = {}
        for name, member in shape["members"].items():
            on_wire = member.get("queryName", member.get("locationName", name))
            spelt[name] = on_wire[0].upper() + on_wire[1:]
        known = {
            spelt[name]: model["shapes"][member["shape"]]
            for name, member in shape["members"].items()
        }
        given = {name.partition(".")[0]: value for name, value in request.body.items()}
        version = model["metadata"]["apiVersion"]
        if given.pop("Version", version) != version:
            yield f"the version is not {version}"
        yield from check_values(given, known, "parameter")
        for name in shape.get("required", []):
            if spelt[name] not in given:
                yield f"the parameter {name} is missing"
        if operation.get("deprecated"):
            yield "it is deprecated"
        if f"{service}:{action}" not in self.allowed:
            yield "the manual's policy does not allow it"


@dataclass(frozen=True)
class Member:
    type: str
    is_list: bool = False


class Graph:
    """Graph's types for TypeScript have its resources and their fields, but no methods."""

    ROOTS = (
        ("auditLogs", Member("AuditLogRoot")),
        ("devices", Member("Device", is_list=True)),
        ("groups", Member("Group", is_list=True)),
        ("identityProtection", Member("IdentityProtectionRoot")),
        ("oauth2PermissionGrants", Member("OAuth2PermissionGrant", is_list=True)),
        ("roleManagement", Member("RoleManagement")),
        ("users", Member("User", is_list=True)),
    )
    ACTIONS = ("$batch", "revokeSignInSessions")
    # Only the types of the beta API have the audit search, and no root leads to it.
    AUDIT_SEARCH = "/v1.0/security/auditLog/"

    def __init__(self, folder: Path) -> None:
        self.versions = {
            version: read_types(folder / f"graph-{version}" / "microsoft-graph.d.ts")
            for version in ("v1.0", "beta")
        }

    def faults(self, request: Request) -> Iterator[str]:
        _, version, *segments = request.path.split("/")
        if segments[-1] in self.ACTIONS:
            raise NotDescribed
        types, members, is_list = self.versions[version], dict(self.ROOTS), False
        if request.path.startswith(self.AUDIT_SEARCH):
            types, segments = self.versions["beta"], segments[2:]
            members = types["AuditCoreRoot"]
        for segment in segments:
            if segment == "$ref":
                members = {"@odata.id": Member("string")}
            elif segment.startswith("graph."):
                members = types[segment.removeprefix("graph.").capitalize()]
            elif is_list:
                is_list = False
            elif segment in members:
                is_list = members[segment].is_list
                members = types[members[segment].type]
            else:
                yield f"there is no resource {segment}"
                return
        listed = (request.query.get(option, "") for option in ("$select", "$expand"))
        names = [name for text in listed for name in text.split(",") if name]
        condition = request.query.get("$filter", "")
        names += re.findall(r"(?<![\w/:])(\w+)(?:/any\(| (?:eq|ge|le) )", condition)
        for name in [*names, *request.body]:
            if name not in members:
                yield f"there is no field {name}"


def read_types(file: Path) -> dict[str, dict[str, Member]]:
    """The members of each interface, with those that it inherits."""
    own: dict[str, tuple[str, dict[str, Member]]] = {}
    interface = r"^( *)(?:export )?interface (\w+)(?: extends (?:\w+\.)?(\w+))? \{(?:\}|$(.*?)^\1\})"
    member = r"^ +(\w+)\?: (?:NullableOption<)?(?:\w+\.)?(\w+)(\[\])?"
    text = file.read_text()
    for _, name, base, body in re.findall(interface, text, re.MULTILINE | re.DOTALL):
        found = re.findall(member, body, re.MULTILINE)
        members = {key: Member(kind, bool(brackets)) for key, kind, brackets in found}
        # Namespaces come last, and repeat some names.
        own.setdefault(name, (base, members))

    def with_inherited(name: str) -> dict[str, Member]:
        base, members = own[name]
        return (with_inherited(base) if base in own and base != name else {}) | members

    return {name: with_inherited(name) for name in own}
