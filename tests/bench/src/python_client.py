"""Starts chains of steps in Cordon or in Restate, and times them from outside, as a user's program would.

The only argument is an order in JSON. The output has one figure for long chains, and one for many runs at once.
"""

import asyncio
import json
import sys
import time
import uuid
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import aiohttp  # type: ignore
import grpc  # type: ignore

# Takes the number of a client and a number of steps, and returns when those steps have succeeded.
RunChain = Callable[[int, int], Awaitable[None]]
Order = dict[str, Any]


def connect_to_cordon(order: Order) -> RunChain:
    """Starts and watches each run as the example of docs/reference/api.md does."""
    sys.path.append(order["protos"])
    messages, services = grpc.protos_and_services("cordon/v1/operator.proto")
    home = Path(order["operator_home"])
    credentials = grpc.ssl_channel_credentials(
        root_certificates=(home / "roots/coordinator.pem").read_bytes(),
        private_key=(home / "identity/key.pem").read_bytes(),
        certificate_chain=(home / "identity/chain.pem").read_bytes(),
    )
    channels = [grpc.aio.secure_channel(endpoint, credentials) for endpoint in order["endpoints"]]
    apis = [services.OperatorServiceStub(channel) for channel in channels]

    async def run_chain(client: int, steps: int) -> None:
        api, hosts = apis[client % len(apis)], order["hosts"]
        request = messages.StartRunRequest(
            playbook_yaml=order["playbooks"][str(steps)],
            inputs_json=json.dumps({"hosts": [hosts[client % len(hosts)]]}),
            request_id=str(uuid.uuid4()),
        )
        run_id = (await api.StartRun(request)).run_id
        status = "not reported"
        async for event in api.WatchRun(messages.WatchRunRequest(run_id=run_id)):
            status = event.run.status
        if status != "succeeded":
            raise RuntimeError(f"run {run_id} is {status}")

    return run_chain


def connect_to_restate(order: Order, session: Any) -> RunChain:
    async def run_chain(client: int, steps: int) -> None:
        endpoints = order["endpoints"]
        async with session.post(f"{endpoints[client % len(endpoints)]}/steps", json=steps) as response:
            done = len(await response.json())
        if done != steps:
            raise RuntimeError(f"Restate did {done} of {steps} steps")

    return run_chain


async def time_chains(run_chain: RunChain, order: Order) -> dict[str, float]:
    began, processor_s = time.monotonic(), time.process_time()
    for client in range(order["chains"]):
        await run_chain(client, order["chain"])
    steps = order["chains"] * order["chain"]
    return {
        "step_us": 1e6 * (time.monotonic() - began) / steps,
        "processor_us": 1e6 * (time.process_time() - processor_s) / steps,
    }


async def time_many(run_chain: RunChain, order: Order) -> dict[str, float]:
    async def repeat(client: int, until: float) -> int:
        steps = 0
        while steps == 0 or time.monotonic() < until:
            await run_chain(client, order["steps"])
            steps += order["steps"]
        return steps

    clients = range(order["runs"])
    # One run of each client opens its connection.
    await asyncio.gather(*(repeat(client, 0) for client in clients))
    began, processor_s = time.monotonic(), time.process_time()
    steps = sum(await asyncio.gather(*(repeat(client, began + order["seconds"]) for client in clients)))
    return {
        "per_s": steps / (time.monotonic() - began),
        "processor_us": 1e6 * (time.process_time() - processor_s) / steps,
    }


async def main(order: Order) -> None:
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0), raise_for_status=True) as session:
        if order["server"] == "cordon":
            run_chain = connect_to_cordon(order)
        else:
            run_chain = connect_to_restate(order, session)
        print(json.dumps([await time_chains(run_chain, order), await time_many(run_chain, order)]))


if __name__ == "__main__":
    asyncio.run(main(json.loads(sys.argv[1])))
