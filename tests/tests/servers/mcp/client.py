"""The protocol's official client, for tests in Rust.

Usage: client.py MODE COMMAND...
Prints the server's tools and instructions. Then it answers each line {"name", "arguments"} with a line.
"""
import asyncio
import json
import os
import sys

from mcp import Client, MCPError, StdioServerParameters


def say(value):
    print(json.dumps(value), flush=True)


def plain(model):
    return model.model_dump(mode="json", by_alias=True, exclude_none=True)


async def main(mode, command, *args):
    server = StdioServerParameters(command=command, args=list(args), env=dict(os.environ))
    async with Client(server, mode=mode, read_timeout_seconds=120) as client:
        say({"instructions": client.instructions, **plain(await client.list_tools())})
        while line := await asyncio.to_thread(sys.stdin.readline):
            try:
                say(plain(await client.call_tool(**json.loads(line))))
            except MCPError as error:
                say({"protocol_error": str(error)})


asyncio.run(main(*sys.argv[1:]))
