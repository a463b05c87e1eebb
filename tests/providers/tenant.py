"""Serves an export of Microsoft 365's unified audit log as Microsoft Graph would. It cannot be changed."""

import csv
import json
import re
import sys
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

Json = dict[str, Any]
SIGN_INS = ("UserLoggedIn", "UserLoginFailed")
# The `Type` of the entry of `Target` that has a display name.
DISPLAY_NAME = 1


def read_export(file: Path, until: datetime) -> list[Json]:
    """The records before `until`, each once and in order. Some rows of an export are empty."""
    csv.field_size_limit(sys.maxsize)
    with file.open(encoding="utf-8-sig", newline="") as text:
        rows = [row["AuditData"] for row in csv.DictReader(text)]
    records = {record["Id"]: record for record in map(json.loads, filter(None, rows))}
    earlier = (record for record in records.values() if time_of(record) < until)
    return sorted(earlier, key=time_of)


def time_of(record: Json) -> datetime:
    return datetime.fromisoformat(record["CreationTime"]).replace(tzinfo=UTC)


def parameters_of(record: Json) -> dict[str, str]:
    """The parameters of a cmdlet, or the new values of a change in the directory."""
    changed = record.get("ModifiedProperties", [])
    return {one["Name"]: one["Value"] for one in record.get("Parameters", [])} | {
        one["Name"]: one["NewValue"] for one in changed
    }


def is_user(name: str) -> bool:
    return re.fullmatch(r"[\w.-]+@[\w-]+(\.[\w-]+)+", name) is not None


def id_of(user: str) -> str:
    return "id-" + user.lower().replace("@", "-")


@dataclass
class Tenant:
    """The directory has the users, roles and inbox rules that the log shows."""

    # How much later than in the export everything happens.
    shift: timedelta
    users: set[str] = field(default_factory=set)
    sign_ins: list[Json] = field(default_factory=list)
    audits: list[Json] = field(default_factory=list)
    unified: list[Json] = field(default_factory=list)
    roles: dict[str, list[Json]] = field(default_factory=dict)
    rules: dict[str, list[Json]] = field(default_factory=dict)
    searches: list[Json] = field(default_factory=list)

    def shifted(self, record: Json) -> str:
        return (time_of(record) + self.shift).strftime("%Y-%m-%dT%H:%M:%SZ")

    def add(self, record: Json) -> None:
        user, operation = record["UserId"].lower(), record["Operation"]
        if is_user(user):
            self.users.add(user)
        if operation in SIGN_INS:
            self.add_sign_in(record, user)
        elif record["Workload"] == "AzureActiveDirectory":
            self.add_audit(record, user)
        else:
            self.unified.append(
                {
                    "id": record["Id"],
                    "createdDateTime": self.shifted(record),
                    "operation": operation,
                    "userPrincipalName": user,
                    "auditData": record,
                }
            )
        if operation == "New-InboxRule":
            given = parameters_of(record)
            rule = {
                "id": record["Id"],
                "displayName": given["Name"],
                "isEnabled": True,
                "actions": {"delete": given.get("DeleteMessage") == "True"},
            }
            self.rules.setdefault(user, []).append(rule)

    def add_sign_in(self, record: Json, user: str) -> None:
        self.sign_ins.append(
            {
                "id": record["Id"],
                "createdDateTime": self.shifted(record),
                "userId": id_of(user),
                "userPrincipalName": user,
                "ipAddress": record["ClientIP"],
                "correlationId": record["InterSystemsId"],
                "status": {"errorCode": int(record["ErrorNumber"])},
            }
        )

    def add_audit(self, record: Json, user: str) -> None:
        name, changed = record["ObjectId"].lower(), parameters_of(record)
        titles = (one["ID"] for one in record["Target"] if one["Type"] == DISPLAY_NAME)
        target: Json = {"id": name, "displayName": next(titles, None)}
        if is_user(name):
            self.users.add(name)
            target = {"id": id_of(name), "userPrincipalName": name}
        target["modifiedProperties"] = [
            {"displayName": key, "newValue": json.dumps(value)}
            for key, value in changed.items()
        ]
        address = record.get("ClientIP")
        person = {"id": id_of(user), "userPrincipalName": user, "ipAddress": address}
        actor = {"user": person} if is_user(user) else {"app": {"displayName": user}}
        self.audits.append(
            {
                "id": record["Id"],
                "activityDateTime": self.shifted(record),
                "activityDisplayName": record["Operation"].removesuffix("."),
                "result": record["ResultStatus"].lower(),
                "correlationId": record.get("InterSystemsId"),
                "initiatedBy": actor,
                "targetResources": [target],
            }
        )
        if record["Operation"] == "Add member to role.":
            role = {
                "id": record["Id"],
                "roleDefinitionId": changed["Role.TemplateId"],
                "directoryScopeId": "/",
                "roleDefinition": {"displayName": changed["Role.DisplayName"]},
            }
            self.roles.setdefault(id_of(name), []).append(role)

    def start_search(self, search: Json) -> Json:
        self.searches.append(search | {"id": str(len(self.searches))})
        self.searches[-1]["status"] = "succeeded"
        return self.searches[-1]

    def read(self, path: str, condition: str) -> Json:
        if found := re.fullmatch(r"/v1.0/security/auditLog/queries/(\d+)", path):
            return self.searches[int(found[1])]
        return {"value": self.list_of(path.split("/")[2:], condition)}

    def list_of(self, segments: list[str], condition: str) -> list[Json]:
        subject = next(iter(re.findall(r"'([^']*)'", condition.lower())), "")
        match segments:
            case ["users"]:
                return [
                    {
                        "id": id_of(name),
                        "userPrincipalName": name,
                        "mail": name,
                        "accountEnabled": True,
                    }
                    for name in sorted(self.users)
                    if subject in ("", name)
                ]
            case ["auditLogs", "signIns"] if "'interactiveUser'" in condition:
                return [
                    one
                    for one in reversed(self.sign_ins)
                    if subject in (one["userId"], one["ipAddress"])
                ]
            case ["auditLogs", "directoryAudits"] if condition.startswith("initiated"):
                return [
                    one
                    for one in self.audits
                    if one["initiatedBy"].get("user", {}).get("id") == subject
                ]
            case ["auditLogs", "directoryAudits"]:
                return [
                    one
                    for one in self.audits
                    if one["targetResources"][0]["id"] == subject
                ]
            case ["security", "auditLog", "queries"]:
                return self.searches
            case ["security", "auditLog", "queries", number, "records"]:
                search = self.searches[int(number)]
                return [one for one in self.unified if is_found(one, search)]
            case ["roleManagement", "directory", "roleAssignments"]:
                return self.roles.get(subject, [])
            case ["users", name, "mailFolders", "inbox", "messageRules"]:
                return self.rules.get(name, [])
            case _:
                return []


def is_found(record: Json, search: Json) -> bool:
    data = record["auditData"]
    client = data.get("ClientIPAddress") or data.get("ClientIP") or ""
    return record["operation"] in search["operationFilters"] and (
        record["userPrincipalName"] in search.get("userPrincipalNameFilters", [])
        or client.partition(":")[0] in search.get("ipAddressFilters", [])
    )


def server_for(tenant: Tenant) -> HTTPServer:
    """It listens on a free port of loopback."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            url = urlsplit(self.path)
            condition = dict(parse_qsl(url.query)).get("$filter", "")
            self.answer(200, tenant.read(unquote(url.path), condition))

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            if self.path.endswith("/auditLog/queries"):
                self.answer(201, tenant.start_search(json.loads(body)))
            else:
                self.answer(404, {})

        def answer(self, status: int, value: Json) -> None:
            data = json.dumps(value).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        def log_message(self, format: str, *args: object) -> None:
            """Requests are not logged."""

    return HTTPServer(("127.0.0.1", 0), Handler)
