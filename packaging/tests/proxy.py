"""An HTTP proxy that tunnels only to its own address. Usage: proxy.py ADDRESS PORT"""

import asyncio
import sys

ADDRESS, PORT = sys.argv[1], int(sys.argv[2])


async def pipe(reader, writer):
    try:
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    finally:
        writer.close()


async def tunnel(reader, writer):
    method, target = (await reader.readuntil(b"\r\n\r\n")).decode().split()[:2]
    host, _, port = target.rpartition(":")
    if (method, host) != ("CONNECT", ADDRESS):
        writer.write(b"HTTP/1.1 403 Forbidden\r\n\r\n")
        writer.close()
        return
    far_reader, far_writer = await asyncio.open_connection(host, int(port))
    writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
    await asyncio.gather(pipe(reader, far_writer), pipe(far_reader, writer))


async def main():
    server = await asyncio.start_server(tunnel, ADDRESS, PORT)
    await server.serve_forever()


asyncio.run(main())
