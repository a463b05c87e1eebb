"""Reads the requests that an integration of the library can make."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

ROOT = Path(__file__).resolve().parents[2]
# Stands for a segment of a path that an expression fills with an id.
ANY_ID = "{}"
# The values of the expressions that choose a path or an action. All others are ids.
KINDS = "User Role"
IAM_LISTS = (
    "ListAttachedUserPolicies ListAttachedRolePolicies ListUserPolicies ListRolePolicies"
    " ListAccessKeys ListGroupsForUser ListMFADevices GetLoginProfile"
)
CHOICES = {
    "${kind}": KINDS,
    "${steps.kind}": KINDS,
    "${steps.who.kind}": KINDS,
    "${list}": IAM_LISTS,
    "${steps.calls.list}": IAM_LISTS,
    "${steps.calls[steps.verb]}": (
        "AttachUserPolicy AttachRolePolicy DetachUserPolicy DetachRolePolicy DeleteUserPolicy"
        " DeleteRolePolicy AddUserToGroup RemoveUserFromGroup UpdateAccessKey"
        " DeactivateMFADevice DeleteLoginProfile"
    ),
    "${steps.list}/${with.id}": "factors/{} grants/{} roles/{}",
    "${steps.list}": "devices groups roles",
    "${steps.entry.id}Methods": (
        "emailMethods fido2Methods microsoftAuthenticatorMethods phoneMethods"
        " platformCredentialMethods softwareOathMethods temporaryAccessPassMethods"
        " windowsHelloForBusinessMethods"
    ),
    "${setting}": "autoForwarding delegates filters",
    '${with.kind == "consent" ? "tokens" : "asps"}': "tokens asps",
    "${log.name}": "admin drive gmail login token user_accounts",
}


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    # The part of the API, which for AWS is the service.
    api: str
    # The operation that a form or a header names, as at AWS.
    action: str | None
    query: dict[str, Any]
    body: dict[str, Any]

    def __str__(self) -> str:
        return (
            f"{self.api} {self.action}" if self.action else f"{self.method} {self.path}"
        )


def requests_of(kind: str) -> Iterator[Request]:
    file = ROOT / "library" / "integrations" / f"{kind}.yaml"
    document = yaml.safe_load(file.read_text())
    del document["examples"]
    for step in steps_in(document):
        body = step.get("form") or step.get("json")
        body = dict(body) if isinstance(body, dict) else {}
        target = step.get("headers", {}).get("X-Amz-Target", "")
        action = body.pop("Action", None) or target.rpartition(".")[2]
        for path in expand(step["path"]):
            for name in expand(action):
                yield Request(
                    method=step["method"],
                    path=re.sub(r"\$\{.*?\}(?=/|$)", ANY_ID, path),
                    api=step.get("api", ""),
                    action=name or None,
                    query=step.get("query", {}),
                    body=body,
                )


def steps_in(node: object) -> Iterator[dict[str, Any]]:
    if not isinstance(node, dict):
        return
    if "method" in node and "path" in node:
        yield node
    else:
        for value in node.values():
            yield from steps_in(value)


def expand(text: str) -> list[str]:
    for expression, values in CHOICES.items():
        if expression in text:
            filled = (text.replace(expression, value) for value in values.split())
            return [done for one in filled for done in expand(one)]
    return [text]


def is_fixed(value: object) -> bool:
    return isinstance(value, str | int) and "${" not in str(value)


def may_be_left_out(value: object) -> bool:
    """Whether an expression can give null, as in a step that serves several operations."""
    return value is None or (not is_fixed(value) and "null" in str(value))
