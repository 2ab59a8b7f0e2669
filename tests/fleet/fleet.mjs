// SPDX-License-Identifier: Apache-2.0
// The nodes and applications of a fleet, and its rounds of traffic.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { belfry, Stage } from '../../client-lib/node/test/stage.mjs';
import { bin, eventually, freePorts, HOST, root } from '../integration/node/support.mjs';
import { ANY, Ledger } from './ledger.mjs';

const SUBSCRIBERS = ['node', 'python', 'cpp', 'plain'];
const RECEIVERS = {
  live: SUBSCRIBERS, stored: SUBSCRIBERS, keyed: SUBSCRIBERS, counted: ['plain'], packet: ['ann', 'ben'], request: ANY, call: ANY, job: ANY, long: ANY,
};
const SETTINGS = [`listen.redis=${HOST}:0`, `listen.web=${HOST}:0`, 'session.drain_window=4s'];
// The sizes of the rounds, which repeat.
const ROUNDS = [10, 10, 500, 10];

const script = file => [file.endsWith('.py') ? '/usr/bin/python3' : process.execPath, join(root, 'tests/fleet', file)];

export class Fleet extends Stage {
  #applications = [];
  #ledger;
  #libraries;

  /**
   * `layout` says where the applications connect. 'spread': to the storage nodes. 'edge': to a node that no operation touches.
   * 'moving': those with a library to the storage nodes, and the others to the edge.
   * `libraries`: the folder `client-lib` of a release, which also has its `fleet_app`.
   */
  async begin(layout = 'spread', libraries = undefined) {
    this.#libraries = libraries;
    // A group on a live topic is interrupted when its replication factor changes.
    const calls = layout === 'edge' ? '' : 'calls';
    const { call, ...others } = RECEIVERS;
    this.#ledger = new Ledger({ ...others, ...(calls !== '' && { call }) });
    const storage = await this.cluster(SETTINGS);
    this.nodes = { a: storage[0], b: storage[1], c: storage[2] };
    const edge = layout === 'spread' ? undefined : await this.startNode('edge');
    const [a, b, c] = layout === 'edge' ? [edge, edge, edge] : storage;
    const plain = edge ?? c;
    const ports = await freePorts(2);
    await Promise.all([
      this.#launch(script('socketio_app.mjs'), 'web1', a.address, HOST, ports[0]),
      this.#launch(script('socketio_app.mjs'), 'web2', b.address, HOST, ports[1]),
    ]);
    // Workers that create a cluster's first group at the same time can get a notice before they join.
    await this.#launch(script('library_app.mjs'), 'node', a.address, 'python', calls);
    await Promise.all([
      this.#launch(script('browser_app.mjs'), 'ann', `http://${HOST}:${ports[0]}`),
      this.#launch(script('browser_app.mjs'), 'ben', `http://${HOST}:${ports[1]}`),
      this.#launch(script('library_app.py'), 'python', b.address, 'cpp', calls),
      this.#launch([join(libraries ?? bin, 'fleet_app')], 'cpp', c.address, 'node'),
      this.#launch(script('plain_app.mjs'), 'plain', `redis://${HOST}:${plain.ports.redis}`, `http://${HOST}:${plain.ports.web}`),
    ]);
  }

  /** Starts a new node, or one that has stopped. Another `data` is an empty disk. */
  async startNode(name, data = `data-${name}`) {
    const seeds = ['a', 'b', 'c'].map(seed => `"${HOST}:${this.nodes[seed].ports.peer}"`);
    const node = await this.broker({ name, data, peer: this.nodes[name]?.ports.peer, sets: [...SETTINGS, `cluster.seeds=[${seeds}]`] });
    await belfry(node, 'wait', '--replicas', '--timeout', '2m');
    return (this.nodes[name] = node);
  }

  /** Runs the belfry command. */
  operate(...words) {
    return belfry(this.nodes.edge ?? this.nodes.a, ...words, '--timeout', '2m');
  }

  /** Runs traffic before, during and after the operation, while long jobs last throughout. Returns the ledger's result. */
  async during(operation) {
    await this.#command('hold');
    await this.#rounds();
    let isRunning = true;
    const traffic = async () => {
      while (isRunning) await this.#rounds();
    };
    await Promise.all([traffic(), operation().finally(() => (isRunning = false))]);
    await this.#rounds();
    // What does not arrive is a loss in the result.
    await eventually('all messages have arrived', () => this.#ledger.isComplete).catch(() => {});
    await this.#command('release');
    await eventually('all jobs are acknowledged', async () => {
      const group = JSON.parse(await this.operate('group', 'show', 'workers', '--json'));
      return group.lag === 0;
    });
    return this.#ledger.result();
  }

  async #rounds() {
    for (const count of ROUNDS) await this.#command(`round ${count}`);
  }
  #command(line) {
    return Promise.all(this.#applications.map(run => run(line)));
  }

  async #launch([program, ...words], name, ...addresses) {
    const libraries = this.#libraries ?? join(root, 'client-lib');
    const env = { ...process.env, PYTHONPATH: join(libraries, 'python/src'), FLEET_LIBRARIES: libraries };
    const child = spawn(program, [...words, name, ...addresses], { env, stdio: ['pipe', 'pipe', 'inherit'] });
    await once(child, 'spawn');
    const exited = once(child, 'close');
    this.programs.push({ end: () => (child.kill('SIGKILL'), exited) });
    let isDone = false;
    createInterface(child.stdout).on('line', line => {
      const [time, event, ...text] = line.split(' ');
      if (event === 'done') isDone = true;
      else this.#ledger.add(name, Number(time), event, text.join(' '));
    });
    const finished = what => eventually(`${name} finishes ${what}`, () => {
      const status = child.exitCode ?? child.signalCode;
      if (status !== null) throw new Error(`${name} has exited with ${status}`);
      return isDone;
    });
    await finished('its start');
    this.#applications.push(line => {
      isDone = false;
      child.stdin.write(`${line}\n`);
      return finished(line);
    });
  }
}
