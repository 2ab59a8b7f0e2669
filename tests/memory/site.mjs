// SPDX-License-Identifier: Apache-2.0
// Nodes with a small limits.memory, a bystander on each of them, and what must hold under every pressure.
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { belfry, eventually, HOST, Stage } from '../../client-lib/node/test/stage.mjs';
import { bin, freePorts, PATIENCE_MS } from '../integration/node/support.mjs';

export const MiB = 1 << 20;
/** The longest that a pressure may last. */
export const PRESSURE_MS = 5 * PATIENCE_MS;

// The rows write gigabytes, which would hold up the syncs of all other tests.
const memoryFiles = statfsSync('/dev/shm');
if (memoryFiles.bavail * memoryFiles.bsize > 12_000 * MiB) process.env.TMPDIR = '/dev/shm';

// With an app, the other HTTP routes need users.
const CONFIG = `
[[users]]
name = "default"
${['publish', 'subscribe', 'read', 'operate', 'administer'].map(right => `${right} = [">"]`).join('\n')}

[[pusher]]
id = "1"
key = "key"
secret_file = "secret"

[[topics]]
match = "1.cache.>"
replay = "disk"

[[topics]]
match = "cache.>"
replay = "memory"
keys = 100000
retain_age = "1h"
`;

const residentPeak = node => 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))[1]);

/** The bytes that the kernel has yet to send to the node's clients. */
function unsentBytes(node) {
  const ports = [node.ports.grpc, node.ports.redis, node.ports.web];
  const sockets = readFileSync('/proc/net/tcp', 'utf8').matchAll(/^ *\d+: 0200007F:(\w+) \S+ 01 (\w+):/gm);
  return [...sockets].reduce((sum, [, port, unsent]) => sum + (ports.includes(parseInt(port, 16)) ? parseInt(unsent, 16) : 0), 0);
}

export class Site extends Stage {
  #culprits = [];

  /** One node at 128 MiB, or a cluster at 256 MiB. `tls` and `slowDisk` apply to a single node. */
  async begin({ cluster = false, tls = false, slowDisk = false }) {
    this.limit = (cluster ? 256 : 128) * MiB;
    writeFileSync(join(this.folder, 'secret'), 's'.repeat(40), { mode: 0o600 });
    const sets = [`limits.memory=${this.limit}B`, 'store.ballast=0B', 'session.drain_window=0s', ...['http', 'redis', 'web'].map(name => `listen.${name}=${HOST}:0`)];
    if (tls) sets.push(...this.#certify());
    const peers = await freePorts(cluster ? 3 : 1);
    if (cluster) sets.push(`cluster.seeds=[${peers.map(port => `"${HOST}:${port}"`)}]`, 'security.insecure=true');
    const env = slowDisk ? this.#delaySyncs(20) : {};
    this.startNode = at => this.broker({ name: 'abc'[at], peer: peers[at], data: `data-${at}`, config: CONFIG, sets, env });
    this.nodes = await Promise.all(peers.map((_, at) => this.startNode(at)));
    if (cluster) for (const node of this.nodes) await belfry(node, 'wait', '--replicas', '--timeout', '2m');
  }

  client(node = this.nodes[0]) {
    return this.connect(node, { onNotice() {}, ...(this.certificate && { tls: { ca: this.certificate } }) });
  }

  /** Registers a connection that the node may close, and that ends with the pressure at the latest. */
  culprit(connection) {
    this.#culprits.push(connection.on('error', () => {}));
    return connection;
  }

  /** Applies the pressure beside a bystander on each of the first two nodes, which no row restarts, and checks the nodes. */
  async endure(pressure) {
    const bystanders = await Promise.all(this.nodes.slice(0, 2).map(node => this.#bystander(node)));
    let isOver = false;
    let unsent = 0;
    const watching = eventually('the pressure ends', async () => {
      const isLast = isOver;
      for (const bystander of bystanders) await bystander.publish();
      if (this.#culprits.length > 0) unsent = Math.max(unsent, unsentBytes(this.nodes[0]));
      return isLast;
    }, PRESSURE_MS);
    try {
      await Promise.all([watching, pressure(this).finally(() => (isOver = true))]);
    } finally {
      for (const connection of this.#culprits) connection.destroy();
    }
    const faults = [];
    for (const bystander of bystanders) faults.push(...await bystander.faults());
    const peaks = this.nodes.map(residentPeak);
    const figures = `peak resident memory ${peaks.map(peak => Math.round(peak / MiB)).join(', ')} MiB; unsent in sockets ${Math.round(unsent / MiB)} MiB`;
    // A sanitizer keeps freed memory, and adds its own.
    if (!process.env.BELFRY_SANITIZER && Math.max(...peaks) >= 1.5 * this.limit) faults.push('a node passed 1.5 times its limit');
    if (unsent >= this.limit / 2) faults.push('sockets held half of the limit');
    assert.deepEqual(faults, [], `${faults.join('; ')}; ${figures}`);
    for (const node of this.nodes) await this.#recovery(node);
    return figures;
  }

  /** The nodes' latest warnings and errors, which explain a failed row. */
  warnings() {
    return this.nodes.flatMap(node => node.log().split('\n').filter(line => /\b(?:warn|error)/i.test(line)).slice(-20)).join('\n');
  }

  /** The log, the metrics and the command all tell of an eviction. */
  async evictionsAreReported() {
    const [node] = this.nodes;
    await eventually('the log names an evicted client', () => /client evicted.*address=127/.test(node.log()));
    assert.match(await (await fetch(`http://${HOST}:${node.ports.http}/metrics`)).text(), /^belfry_core_evictions_total [1-9]/m);
    const { stderr } = await promisify(execFile)(join(bin, 'belfry'), ['sessions', '--server', node.address, ...(this.certificate ? ['--tls-ca', this.certificate] : [])]);
    assert.match(stderr, /evicted .*127\..*NODE_MEMORY/);
  }

  async #bystander(node) {
    const client = await this.client(node);
    // A busy machine may cause elections, which a replicated topic would show.
    const topics = [`bystander.${node.pid}`, ...(this.nodes.length === 1 ? ['log.bystander'] : [])];
    const faults = new Set();
    let owed = 0;
    const publish = topic => client.publish(topic, 'x', { timeout: PATIENCE_MS }).then(() => owed++, error => faults.add(`the bystander's publish to ${topic} failed: ${error.code}`));
    for (const topic of topics) await client.subscribe(topic, () => void owed--, { onGap: gap => faults.add(`the bystander got a gap on ${topic}: ${gap.cause}`) });
    return {
      publish: () => Promise.all(topics.map(publish)),
      async faults() {
        await eventually('the bystander has its messages', () => owed === 0 || faults.size > 0);
        return faults;
      },
    };
  }

  #recovery(node) {
    return eventually('the node serves a new client', async () => {
      try {
        const client = await this.client(node);
        await client.subscribe('log.recovered', () => {});
        return await client.publish('log.recovered', 'x', { ack: 'stored' });
      } catch (error) {
        if (!error.retryable) throw error;
      }
    });
  }

  #certify() {
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN=a -addext subjectAltName=IP:${HOST} -keyout a.key -out a.pem`;
    execFileSync('openssl', words.split(' '), { cwd: this.folder, stdio: 'ignore' });
    this.certificate = join(this.folder, 'a.pem');
    this.secureContext = createSecureContext({ ca: readFileSync(this.certificate) });
    return ['security.tls.cert=a.pem', 'security.tls.key=a.key'];
  }

  /** Returns the environment of a node whose syncs take longer. The offsets are those of ../fault/disk_fault_control.h. */
  #delaySyncs(ms) {
    const control = Buffer.alloc(4096);
    const [calls, times, delay, syncCall] = [0, 16, 24, 4];
    control.writeUInt32LE(syncCall, calls);
    control.writeUInt32LE(2 ** 31, times);
    control.writeUInt32LE(ms, delay);
    writeFileSync(join(this.folder, 'disk-faults'), control);
    return { LD_PRELOAD: join(bin, 'libbelfry_disk_fault_shim.so'), BELFRY_DISK_FAULTS: 'disk-faults', ASAN_OPTIONS: 'verify_asan_link_order=0' };
  }
}
