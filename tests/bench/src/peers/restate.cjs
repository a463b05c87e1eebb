// A service for Restate whose handler makes a chain of durable steps. It answers with the time of each, in microseconds.
const restate = require("@restatedev/restate-sdk");
const fs = require("node:fs");
const http2 = require("node:http2");
const os = require("node:os");

// The SDK uses this, and Node has it only from version 22 on.
Promise.withResolvers ??= () => {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
};

const read = (path) => fs.readFileSync(path, "utf8");
const bootId = read("/proc/sys/kernel/random/boot_id").trim();

// Reads what `host.info` reads, and gives the same output.
function hostInfo() {
  const release = read("/etc/os-release");
  const mounts = read("/proc/thread-self/mountinfo").matchAll(/^(?:\S+ ){4}(\S+) .* - (\S+)/gm);
  const holdsData = ([, point, kind]) => !/^\/(sys|proc|run|dev)(\/|$)/.test(point) && !/tmpfs|squashfs|fuse|nfs/.test(kind);
  return {
    hostname: os.hostname(),
    os: release.match(/^ID="?([^"\n]*)/m)?.[1] ?? "linux",
    os_version: release.match(/^VERSION_ID="?([^"\n]*)/m)?.[1] ?? "",
    kernel: os.release(),
    arch: os.machine(),
    boot_id: bootId,
    uptime_s: Math.floor(os.uptime()),
    cpus: os.availableParallelism(),
    memory_bytes: os.totalmem(),
    interfaces: Object.entries(os.networkInterfaces()).map(([name, all]) => {
      return { name, mac: all[0].mac, addresses: all.map((one) => one.cidr).sort() };
    }),
    disks: [...mounts].filter(holdsData).map(([, point]) => {
      const mount = point.replaceAll("\\040", " ");
      const { blocks, bavail, bsize } = fs.statfsSync(mount);
      return { mount, total_bytes: blocks * bsize, free_bytes: bavail * bsize };
    }),
    errors: [],
    truncated: false,
  };
}

let executed = 0;
const bench = restate.service({
  name: "bench",
  handlers: {
    steps: async (ctx, count) => {
      const times = [];
      for (let step = 0; step < count; step++) {
        const done = await ctx.run(() => (executed++, { info: hostInfo(), at: Math.round(performance.now() * 1000) }));
        times.push(done.at);
      }
      return times;
    },
    info: async () => hostInfo(),
    used: async () => process.cpuUsage().user + process.cpuUsage().system,
    executed: async () => executed,
  },
});
const [host, port] = process.argv[2].split(":");
http2.createServer(restate.createEndpointHandler({ services: [bench] })).listen(Number(port), host);
