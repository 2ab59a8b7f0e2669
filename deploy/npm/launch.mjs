// SPDX-License-Identifier: Apache-2.0
//
// Runs a program of this package as if it were this process: with its input and output, its signals and its exit status,
// and no longer than this process lives.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { belfrydPath, belfryPath } from './index.cjs';

// Its input ends when this process does, even by SIGKILL. A second line says that the program has ended already.
const GUARD = 'read -r pid && { read -r ended || kill -TERM "$pid"; }';
const PARENTS_CHECK_MS = 250;

// Debian's OpenSSL looks for the system's certificate authorities in /usr/lib/ssl, which other distributions do not have.
const CA_BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/ca-bundle.pem'];

function environment() {
  const { env } = process;
  if (env.SSL_CERT_FILE || env.SSL_CERT_DIR || existsSync('/usr/lib/ssl/certs')) return env;
  return { ...env, SSL_CERT_FILE: CA_BUNDLES.find(file => existsSync(file)) };
}

/** Of a process; empty if it is gone. */
function statusOf(pid) {
  try {
    const [, name, rest] = /\((.*)\) (.*)/s.exec(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    const [, parent, group, , , foreground] = rest.split(' ');
    return { name, parent, inForeground: group === foreground };
  } catch {
    return {};
  }
}

/** npx starts a command through a shell, which passes no signal on. So the end of either one counts as SIGTERM. */
function whenNpxEnds(command, then) {
  const { npm_lifecycle_event: event, npm_lifecycle_script: script = '' } = process.env;
  if (event !== 'npx' || script.split(' ')[0].replace(/["']/g, '') !== command) return;
  const parents = () => {
    const { name, parent } = statusOf(process.ppid);
    return /^(ba|da|z)?sh$/.test(name) ? `${process.ppid} ${parent}` : `${process.ppid}`;
  };
  const first = parents();
  const timer = setInterval(() => {
    if (parents() === first) return;
    clearInterval(timer);
    then();
  }, PARENTS_CHECK_MS).unref();
}

function fail(command, why) {
  console.error(`${command}: ${why}`);
  process.exit(1);
}

export function launch(command, args) {
  const isBroker = command !== 'belfry';
  let program;
  try {
    program = isBroker ? belfrydPath() : belfryPath();
  } catch (error) {
    fail(command, error.message);
  }

  let stopping = false;
  const hadTerminal = isatty(2);
  const forward = signal => {
    // The broker takes SIGHUP for a reload, and would outlive its terminal.
    if (isBroker && signal === 'SIGHUP' && hadTerminal && !isatty(2)) signal = 'SIGTERM';
    stopping ||= signal !== 'SIGHUP';
    // The tool shares the terminal, so it has had the Ctrl-C already.
    if (!isBroker && signal === 'SIGINT' && isatty(0) && statusOf('self').inForeground) return;
    child.kill(signal);
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) process.on(signal, forward);
  whenNpxEnds(command, () => stopping || forward('SIGTERM'));

  const guard = spawn('/bin/sh', ['-c', GUARD], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // An image without a shell has no guard.
  guard.on('error', () => {}).stdin.on('error', () => {});
  // Detached, the broker gets Ctrl-C only from here. A second signal would cut its drain short.
  const child = spawn(program, args, { stdio: 'inherit', detached: isBroker, env: environment() });
  child.on('error', error => fail(command, `cannot run ${program}: ${error.code}; install belfry-server again`));
  if (child.pid !== undefined) guard.stdin.write(`${child.pid}\n`);

  child.on('exit', (code, signal) => {
    process.exitCode = code ?? 128 + constants.signals[signal];
    guard.stdin.end('ended\n');
    // A shell stops its script only if the command has died of the signal.
    if (signal === 'SIGINT' || signal === 'SIGTERM') process.off(signal, forward).kill(process.pid, signal);
  });
}
