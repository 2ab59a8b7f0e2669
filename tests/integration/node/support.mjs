// SPDX-License-Identifier: Apache-2.0
// What the tests here share: programs on free ports that never outlive their test, and waiting for a condition.
import { spawn } from "node:child_process";
import { openSync, closeSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const root = resolve(dirname(fileURLToPath(import.meta.url)), "../../..");
export const bin = process.env.BELFRY_BIN || join(root, "build/release/bin");

// Generous: two cores may be shared with other tests. Nothing waits this long unless it is broken.
export const PATIENCE_MS = process.env.BELFRY_SANITIZER ? 240_000 : 60_000;

// Where brokers of these tests listen. Each process has its own address, so no other test can get the port of a broker
// that is away for a moment. A process ID has at most 22 bits.
export const HOST = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;

// Until `look` returns something true, which is returned.
export async function eventually(what, look, patience = PATIENCE_MS) {
  const deadline = Date.now() + patience;
  for (;;) {
    const begun = process.uptime();
    const found = await look();
    if (found) return found;
    if (Date.now() > deadline) throw new Error(`not within ${patience} ms: ${what}`);
    // A slow look has often started a program, so the next one leaves the CPU to others for a while.
    await new Promise((done) => setTimeout(done, Math.min(10 + 2000 * (process.uptime() - begun), 200)));
  }
}

// Free ports of HOST. Each is in use until all are known, so that no two are the same.
export async function freePorts(count) {
  const servers = await Promise.all(Array.from({ length: count }, () => new Promise((done) => {
    const server = createServer().listen(0, HOST, () => done(server));
  })));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports;
}

// A folder for logs and ports files, and the programs of one test.
export class Stage {
  constructor() {
    this.folder = mkdtempSync(join(tmpdir(), "belfry-test-"));
    this.programs = [];
  }

  // Starts a program, of this build unless it is a path, whose output nobody reads, and ends it, stopped or not, with
  // the stage.
  run(program, args) {
    const child = spawn(resolve(bin, program), args, { stdio: "ignore", cwd: this.folder });
    const exited = new Promise((done) => child.on("exit", done));
    this.programs.push({ end: () => (child.kill("SIGKILL"), exited) });
    return child;
  }

  // Starts a program that writes a ports file; returns { ports, end, kill, log }.
  async start(name, program, args, env = {}) {
    const portsFile = join(this.folder, `${name}.ports`);
    const logFile = join(this.folder, `${name}.log`);
    rmSync(portsFile, { force: true });
    const log = openSync(logFile, "a");
    const child = spawn(join(bin, program), [...args, "--ports-file", portsFile], {
      stdio: ["ignore", log, log],
      cwd: this.folder,
      env: { ...process.env, ...env },
    });
    closeSync(log);
    const exited = new Promise((done) => {
      child.on("exit", (code, signal) => done(code ?? signal));
      child.on("error", (error) => done(String(error)));
    });
    let code;
    exited.then((value) => (code = value));
    const running = {
      log: () => readFileSync(logFile, "utf8"),
      pid: child.pid,
      signal: (name) => child.kill(name),
      // Without a goodbye to anybody.
      kill: () => (child.kill("SIGKILL"), exited),
      // SIGTERM, and SIGKILL for one that does not end; its exit code, or the signal's name.
      end: async () => {
        if (code === undefined) child.kill("SIGTERM");
        const timer = setTimeout(() => child.kill("SIGKILL"), PATIENCE_MS);
        const value = await exited;
        clearTimeout(timer);
        return value;
      },
    };
    this.programs.push(running);
    await eventually(`${name} writes its ports file`, () => {
      if (code !== undefined) throw new Error(`${name} ended with ${code}: ${running.log()}`);
      return existsSync(portsFile);
    });
    running.ports = JSON.parse(readFileSync(portsFile, "utf8"));
    return running;
  }

  // Starts a Node.js program; `lines` has what it has printed.
  startScript(file, args = [], env = {}, cwd = dirname(file)) {
    const child = spawn(process.execPath, [file, ...args], {
      stdio: ["ignore", "pipe", "pipe"],
      cwd,
      env: { ...process.env, ...env },
    });
    let text = "";
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (more) => (text += more));
    const exited = new Promise((done) => child.on("close", (code, signal) => done(code ?? signal)));
    const signalled = (signal) => (child.kill(signal), exited);
    const running = {
      get lines() {
        return text.split("\n").slice(0, -1);
      },
      says: (line) =>
        eventually(`${file} says "${line}"`, () => running.lines.some((each) => each.includes(line))).catch((error) => {
          throw new Error(`${error.message}; it said:\n${text}`);
        }),
      kill: () => signalled("SIGKILL"),
      end: () => signalled("SIGTERM"),
    };
    this.programs.push({ end: running.kill });
    return running;
  }

  startBroker(port = 0, more = []) {
    const sets = [`listen.grpc=${HOST}:${port}`, "listen.http=127.0.0.1:0", ...more];
    return this.start("belfryd", "belfryd", sets.flatMap((set) => ["--set", set]));
  }

  async end() {
    for (const program of this.programs.reverse()) await program.end();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
