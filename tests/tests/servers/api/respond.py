"""Usage: respond.py ENDPOINT INCIDENT. Uses only what docs/reference/api.md describes."""

import json
import sys
import uuid
from pathlib import Path

import grpc
from cordon.v1 import incidents_pb2, operator_pb2, operator_pb2_grpc, readiness_pb2

endpoint, incident = sys.argv[1:]
credentials = grpc.ssl_channel_credentials(
    root_certificates=Path("roots/coordinator.pem").read_bytes(),
    private_key=Path("identity/key.pem").read_bytes(),
    certificate_chain=Path("identity/chain.pem").read_bytes(),
)
api = operator_pb2_grpc.OperatorServiceStub(grpc.secure_channel(endpoint, credentials))


def follow(run_id):
    *_, last = api.WatchRun(operator_pb2.WatchRunRequest(run_id=run_id))
    return last.run


def report(**fields):
    """Prints one line, and waits for Enter, so that the caller can look at the hosts."""
    print(json.dumps(fields), flush=True)
    input()


readiness = api.GetReadiness(readiness_pb2.GetReadinessRequest())
report(notice=readiness_pb2.ReadinessAnswer.Name(readiness.notice), gaps=[gap.kind for gap in readiness.gaps])

inputs = json.dumps({"incident": incident})
start = operator_pb2.StartRunRequest(playbook="library:contain-propose", inputs_json=inputs)
report(status=follow(api.StartRun(start).run_id).status)

plan = api.PlanContainment(operator_pb2.PlanContainmentRequest(id=incident))
contain = operator_pb2.ContainIncidentRequest(id=incident, plan_sha256=plan.preview.sha256)
contain.request_id = str(uuid.uuid4())
run = follow(api.ContainIncident(contain).run_id)
shown = json.loads(api.GetIncident(incidents_pb2.GetIncidentRequest(id=incident)).incident_json)
report(
    status=run.status,
    items=[item.text for item in plan.items if item.chosen],
    containment=shown["attack"]["containment"],
    repeat_is_same_run=api.ContainIncident(contain).run_id == run.id,
)

undo = api.PlanIncidentRollback(incidents_pb2.PlanIncidentRollbackRequest(id=incident))
request = incidents_pb2.RollbackIncidentRequest(id=incident, reason="a test", shown=undo.runs)
request.request_id = str(uuid.uuid4())
begun = api.RollbackIncident(request)
report(
    warnings=[said.text for said in undo.consequences if said.is_warning],
    refused=[refused.why for refused in begun.refused],
    rollbacks=[follow(run_id).rollback for run_id in begun.run_ids],
)
