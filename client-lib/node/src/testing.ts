// SPDX-License-Identifier: Apache-2.0
//
// belfry/testing: a real broker for a test, on free ports, which never outlives the test's process.
import { spawn, type ChildProcess } from 'node:child_process';
import { accessSync, closeSync, constants, existsSync, mkdtempSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import timers from 'node:timers';
import { checkNames, checkSignal, describe, isGiven } from './arguments.js';
import { InvalidOption, toError } from './errors.js';
import { timeoutOf } from './wait-limit.js';

export type Setting = string | number | boolean | undefined | readonly string[] | Settings | readonly Settings[];

/** Keys of belfry.toml, dotted or nested. A list of objects is a list of tables, such as `users`. */
export interface Settings {
  readonly [key: string]: Setting;
}

/** A [[topics]] table of belfry.toml. */
export interface TestTopic {
  replay?: 'none' | 'memory' | 'disk';
  durability?: 'sync' | 'async';
  /** In ms, or such as '7d'. */
  retainAge?: number | string;
  /** In bytes, or such as '10MiB'. */
  retainBytes?: number | string;
  retainMessages?: number;
  keys?: number;
}

export interface StartBrokerOptions {
  /** By filter, such as `{ 'rooms.>': { replay: 'disk', keys: 1000 } }`. The first filter that matches a topic decides. */
  topics?: Readonly<Record<string, TestTopic>>;
  /** Such as `{ 'limits.payload_bytes': '64KiB' }`. */
  settings?: Settings;
  /** The path of belfryd. If left out: $BELFRYD_PATH, then the package belfry-server, then $PATH. */
  belfryd?: string;
  /** How long the start may take, in ms or such as '2s': 30,000. */
  timeout?: number | string;
  /** Gives up starting. */
  signal?: AbortSignal;
}

/** The URL of a listener that the settings turn off is ''. */
export interface TestBroker extends AsyncDisposable {
  /** HOST:PORT, for connect(). */
  readonly address: string;
  /** belfry://HOST:PORT, for BELFRY_URL. */
  readonly url: string;
  /** The HTTP API (listen.web). */
  readonly httpUrl: string;
  readonly redisUrl: string;
  /** The console, /metrics and /readyz (listen.http). */
  readonly statusUrl: string;
  readonly dataDir: string;
  readonly pid: number;
  /** What the broker has logged, also after stop(). */
  log(): string;
  /** Ends the broker and deletes its temporary data. It may be called again. */
  stop(): Promise<void>;
}

// Taken now, because tests replace them with fake timers.
const { setTimeout, clearTimeout } = timers;

const KNOWN = new Set(['topics', 'settings', 'belfryd', 'timeout', 'signal']);
const LOOK_MS = 5;
const STOP_MS = 10_000;
const LOG_LINES_SHOWN = 10;

const DEFAULTS: Settings = {
  'listen.grpc': '127.0.0.1:0',
  'listen.http': '127.0.0.1:0',
  'listen.web': '127.0.0.1:0',
  'listen.redis': '127.0.0.1:0',
  'listen.peer': '',
  'web.origins': ['http://localhost:*', 'http://127.0.0.1:*', 'http://[::1]:*'],
  // Many run side by side, and none has to survive a full disk or spare its clients a stampede.
  'io.threads': 1,
  'store.ballast': 0,
  'session.drain_window': '0s',
};

// Its input ends when this process does, even by SIGKILL. A second line says that the broker has ended already; its log and data
// stay until the end all the same. A killed broker may still finish creating a file, so rm gets a second try.
const GUARD = 'read -r pid && { read -r ended || kill -KILL "$pid"; }; read -r end; rm -rf "$1" || { sleep 1; rm -rf "$1"; }';

/** Resolves when the broker accepts clients. It does not keep this process alive, and ends with it at the latest. */
export async function startBroker(options: StartBrokerOptions = {}): Promise<TestBroker> {
  checkNames('startBroker', options, KNOWN);
  const { topics, settings, belfryd, timeout, signal } = options ?? {};
  checkSignal(signal);
  const patience = timeoutOf(timeout ?? 30_000);
  const given = flattened(checkObject('settings', settings ?? {}));
  const tables = topicTables(topics ?? {}) + takeTables(given);
  const program = findBelfryd(belfryd);

  const run = new BrokerProcess();
  const all = new Map([...flattened(DEFAULTS), ['node.data_dir', run.file('data')], ['node.runtime_dir', run.folder], ...given]);
  const textOf = (key: string): string => {
    const value = all.get(key) ?? '';
    return typeof value === 'string' ? value : JSON.stringify(value);
  };
  try {
    run.start(program, [...all.keys()].flatMap(key => ['--set', `${key}=${textOf(key)}`]), tables);
    const ports = await run.ports(patience, signal);
    const at = (scheme: string, listener: string): string =>
      isGiven(ports[listener]) ? `${scheme}${hostOf(textOf(`listen.${listener}`))}:${ports[listener]}` : '';
    const secure = textOf('security.tls.cert') === '' ? '' : 's';
    return {
      address: at('', 'grpc'),
      url: at('belfry://', 'grpc'),
      httpUrl: at(`http${secure}://`, 'web'),
      redisUrl: at(`redis${secure}://`, 'redis'),
      statusUrl: at('http://', 'http'),
      dataDir: resolve(textOf('node.data_dir')),
      pid: run.pid,
      log: () => run.log(),
      stop: () => run.stop('SIGTERM'),
      [Symbol.asyncDispose]: () => run.stop('SIGTERM'),
    };
  } catch (error) {
    await run.stop('SIGKILL');
    throw error;
  }
}

/** A belfryd, its temporary folder, and the guard that removes both if this process does not. */
class BrokerProcess {
  readonly folder = mkdtempSync(join(resolve(tmpdir()), 'belfry-testing-'));
  #guard: ChildProcess | undefined;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();
  #howEnded: string | undefined;
  #stopped: Promise<void> | undefined;
  #lastLog: string | undefined;

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  file(name: string): string {
    return join(this.folder, name);
  }

  start(program: string, sets: string[], tables: string): void {
    // Detached, it survives a signal to the whole process group. An image without a shell has no guard.
    const guard = spawn('/bin/sh', ['-c', GUARD, 'belfry-guard', this.folder], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
    this.#guard = guard.on('error', () => {});
    guard.unref();
    (guard.stdin as Socket | undefined)?.on('error', () => {}).unref();

    const args = [...sets, '--ports-file', this.file('ports')];
    if (tables !== '') {
      writeFileSync(this.file('belfry.toml'), tables);
      args.push('--config', this.file('belfry.toml'));
    }
    // Not a pipe, which would fill up while a test blocks the event loop.
    const log = openSync(this.file('log'), 'a');
    let child: ChildProcess;
    try {
      child = this.#child = spawn(program, args, { stdio: ['ignore', log, log], env: environment() });
    } finally {
      closeSync(log);
    }
    child.unref();
    if (child.pid !== undefined) guard.stdin?.write(`${child.pid}\n`);
    this.#ended = new Promise<string>(done => {
      child.on('error', error => done(`could not be run (${error.message})`));
      child.on('exit', (code, signal) => done(code === null ? `was ended by ${signal}` : `exited with status ${code}`));
    }).then(how => {
      this.#howEnded = `${program} ${how}`;
      if (child.pid !== undefined) guard.stdin?.write('ended\n');
    });
  }

  async ports(patience: number, signal: AbortSignal | undefined): Promise<Record<string, number | null | undefined>> {
    let late = false;
    const timer = setTimeout(() => (late = true), Math.min(patience, 2 ** 31 - 1));
    try {
      for (;;) {
        signal?.throwIfAborted();
        if (this.#howEnded !== undefined) throw this.#failure(this.#howEnded);
        if (existsSync(this.file('ports'))) return JSON.parse(readFileSync(this.file('ports'), 'utf8')) as Record<string, number | null>;
        if (late) throw this.#failure(`it was not listening after ${patience} ms; raise \`timeout\``);
        await new Promise(done => setTimeout(done, LOOK_MS));
      }
    } finally {
      clearTimeout(timer);
    }
  }

  log(): string {
    return this.#lastLog ?? (existsSync(this.file('log')) ? readFileSync(this.file('log'), 'utf8') : '');
  }

  stop(signal: NodeJS.Signals): Promise<void> {
    return (this.#stopped ??= this.#stop(signal));
  }

  async #stop(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child?.pid !== undefined) {
      child.ref();
      child.kill(signal);
      // A test may have frozen it.
      child.kill('SIGCONT');
    }
    const timer = setTimeout(() => child?.kill('SIGKILL'), STOP_MS);
    await this.#ended;
    clearTimeout(timer);
    this.#lastLog = this.log();
    try {
      await rm(this.folder, { recursive: true, force: true });
    } finally {
      this.#guard?.stdin?.end();
    }
  }

  #failure(why: string): Error {
    return new Error(['the broker did not start: ' + why, ...this.log().trimEnd().split('\n').slice(-LOG_LINES_SHOWN)].join('\n').trimEnd());
  }
}

/** Without what is meant for another broker, or for a service manager's own child. */
function environment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(BELFRYD_|WATCHDOG_|NOTIFY_SOCKET$|RUNTIME_DIRECTORY$)/.test(name)));
}

/** Where a client on this machine reaches a listener. */
function hostOf(listen: string): string {
  const host = listen.slice(0, listen.lastIndexOf(':')).trim();
  return { '0.0.0.0': '127.0.0.1', '[::]': '[::1]' }[host] ?? host;
}

// ---- Finding belfryd

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function findBelfryd(option: string | undefined): string {
  const [source, named] = isGiven(option) ? ['belfryd', option] : ['BELFRYD_PATH', process.env.BELFRYD_PATH || undefined];
  if (named !== undefined) {
    if (typeof named === 'string' && isProgram(named)) return resolve(named);
    throw new InvalidOption(`${source}: must be the path of the program belfryd, and ${describe(named)} is not an executable file`);
  }
  let advice = 'install the npm package belfry-server, add belfryd to PATH, or set BELFRYD_PATH to its path';
  try {
    const packaged = packagedBelfryd();
    if (packaged !== undefined) return packaged;
  } catch (error) {
    advice = `belfry-server is installed, but ${toError(error).message}`;
  }
  const folders = (process.env.PATH ?? '').split(delimiter).filter(folder => folder !== '');
  const found = folders.map(folder => resolve(folder, 'belfryd')).find(isProgram);
  if (found !== undefined) return found;
  throw new Error(`startBroker() found no broker to run: ${advice}`);
}

/** As the application finds the package: from its folder, or from its script in a workspace. */
function packagedBelfryd(): string | undefined {
  for (const from of ['package.json', ...process.argv.slice(1, 2)]) {
    const load = createRequire(resolve(from));
    let path: string;
    try {
      path = load.resolve('belfry-server');
    } catch {
      continue;
    }
    return (load(path) as { belfrydPath(): string }).belfrydPath();
  }
  return undefined;
}

// ---- Settings. belfryd checks their names and values.

function isObject(value: unknown): value is Settings {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function checkObject(name: string, value: unknown): Settings {
  if (isObject(value) && !(Symbol.iterator in value)) return value;
  throw new InvalidOption(`${name}: must be an object, not ${describe(value)}`);
}

/** By dotted key. */
function flattened(settings: Settings, prefix = ''): Map<string, Setting> {
  return new Map(Object.entries(settings).filter(([, value]) => isGiven(value))
    .flatMap(([key, value]): [string, Setting][] => (isObject(value) ? [...flattened(value, `${prefix}${key}.`)] : [[prefix + key, value]])));
}

/** JSON's strings, numbers and lists are TOML too. */
function table(list: string, settings: Settings): string {
  const lines = [...flattened(settings)].map(([key, value]) => `${JSON.stringify(key)} = ${JSON.stringify(value)}\n`);
  return `[[${JSON.stringify(list)}]]\n${lines.join('')}`;
}

/** Removes the lists of tables, which --set does not take, and returns them as TOML. */
function takeTables(settings: Map<string, Setting>): string {
  let text = '';
  for (const [key, value] of settings) {
    if (key.includes('.') || !Array.isArray(value)) continue;
    for (const element of value) text += table(key, checkObject(`settings.${key}[]`, element));
    settings.delete(key);
  }
  return text;
}

function topicTables(topics: unknown): string {
  return Object.entries(checkObject('topics', topics)).map(([match, topic]) => {
    const settings = Object.entries(checkObject(`topics[${describe(match)}]`, topic)).map(([name, value]): [string, Setting] => {
      const key = name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`);
      return [key, key === 'retain_age' && typeof value === 'number' ? `${value}ms` : value];
    });
    return table('topics', { match, ...Object.fromEntries(settings) });
  }).join('');
}
