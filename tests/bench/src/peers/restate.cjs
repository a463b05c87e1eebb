// A service for Restate whose handler makes a chain of durable steps. It answers with the time of each, in microseconds.
const restate = require("@restatedev/restate-sdk");
const http2 = require("node:http2");

// The SDK uses this, and Node has it only from version 22 on.
Promise.withResolvers ??= () => {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
};

let executed = 0;
const bench = restate.service({
  name: "bench",
  handlers: {
    steps: async (ctx, count) => {
      const times = [];
      for (let step = 0; step < count; step++) {
        times.push(await ctx.run(() => (executed++, Math.round(performance.now() * 1000))));
      }
      return times;
    },
    executed: async () => executed,
  },
});
const [host, port] = process.argv[2].split(":");
http2.createServer(restate.createEndpointHandler({ services: [bench] })).listen(Number(port), host);
