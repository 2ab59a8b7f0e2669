// SPDX-License-Identifier: Apache-2.0
// What these tests share: brokers that keep the topics log.> on disk, and the values of state.>, and programs that use the package.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connect } from 'belfry';
import { bin, eventually, freePorts, HOST, PATIENCE_MS, Stage as Programs } from '../../../tests/integration/node/support.mjs';
import { Proxy } from './proxy.mjs';

export { eventually, HOST, PATIENCE_MS };
export const PACKAGE = dirname(dirname(fileURLToPath(import.meta.url)));

const TOPICS = `
[[topics]]
match = "log.>"
replay = "disk"

[[topics]]
match = "state.>"
replay = "disk"
keys = 100000
`;

export class Stage extends Programs {
  /** `data`: the name of its folder. Another one is another broker. */
  async broker({ name = 'belfryd', port = 0, peer = 0, data = 'data', config = '', sets = [], env } = {}) {
    const file = join(this.folder, `${name}.toml`);
    writeFileSync(file, config + TOPICS);
    const all = [
      `listen.grpc=${HOST}:${port}`, `listen.peer=${HOST}:${peer}`, 'listen.http=', `node.id=${name}`,
      `node.data_dir=${join(this.folder, data)}`, ...sets,
    ];
    const broker = await this.start(name, 'belfryd', ['--config', file, ...all.flatMap(set => ['--set', set])], env);
    broker.address = `${HOST}:${broker.ports.grpc}`;
    return broker;
  }

  /** The nodes a, b and c, once any one of them may fail. */
  async cluster(sets = []) {
    const peers = await freePorts(3);
    const seeds = `cluster.seeds=[${peers.map(port => `"${HOST}:${port}"`)}]`;
    const start = (name, at) => this.broker({ name, peer: peers[at], data: `data-${name}`, sets: [...sets, seeds] });
    const nodes = await Promise.all(['a', 'b', 'c'].map(start));
    for (const node of nodes) await belfry(node, 'wait', '--timeout', '30s');
    await eventually('each node is linked to the others', async () => {
      const views = await Promise.all(nodes.map(node => belfry(node, 'cluster', '--json')));
      return views.every(view => view.trim().split('\n').map(line => JSON.parse(line).state).sort().join() === 'self,up,up');
    });
    for (const node of nodes) await belfry(node, 'wait', '--replicas', '--timeout', '2m');
    return nodes;
  }

  /** A client with a connection of its own, which is closed with the stage at the latest. */
  async connect(broker, options) {
    const client = await connect({ servers: broker.address, shared: false, ...options });
    this.programs.push({ end: () => client.close({ timeout: 0 }) });
    return client;
  }

  /** A proxy in front of a broker. */
  async proxy(broker, options) {
    const proxy = await Proxy.to(HOST, broker.ports.grpc, options);
    this.programs.push(proxy);
    return proxy;
  }

  /** An ES module that runs in a process of its own, with the package; `output` and `errors` are what it has written so far. */
  program(text, ...args) {
    const child = spawn(process.execPath, ['--input-type=module', '--eval', text, ...args], { cwd: PACKAGE, stdio: ['ignore', 'pipe', 'pipe'] });
    const running = { child, output: '', errors: '' };
    child.stdout.setEncoding('utf8').on('data', chunk => (running.output += chunk));
    child.stderr.setEncoding('utf8').on('data', chunk => (running.errors += chunk));
    running.exited = new Promise(done => child.on('close', (code, signal) => done(code ?? signal)));
    this.programs.push({ end: () => (child.kill('SIGKILL'), running.exited) });
    return running;
  }
}

/** Stops a broker, and waits until all its threads stand still. */
export async function freeze({ pid, signal }) {
  signal('SIGSTOP');
  const stands = thread => readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8').split(' ')[2] === 'T';
  await eventually('the broker stands still', () => readdirSync(`/proc/${pid}/task`).every(stands));
}

/** Collects the events of members. `are` waits for as many as it expects, and compares them. */
export async function watchMembers(client, filter) {
  const events = [];
  await client.presence(filter, ({ type, member, message, cause }) => events.push(`${type} ${member} ${message.text()}${cause ? ` (${cause})` : ''}`));
  return {
    async are(expected) {
      await eventually('the events have come', () => events.length >= expected.length).catch(() => {});
      assert.deepEqual(events, expected);
    },
  };
}

/** The code with which a lease ends. */
export async function endOf({ signal }) {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason.code;
}

/** The command line tool. */
export async function belfry(broker, ...words) {
  return (await promisify(execFile)(join(bin, 'belfry'), [...words, '--server', broker.address])).stdout;
}
