// SPDX-License-Identifier: Apache-2.0
// The libraries of release 0.6, in a cluster of this version.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { root } from '../integration/node/support.mjs';
import { Fleet } from './fleet.mjs';
import { assertUnnoticed, drain, rollingRestart } from './operations.mjs';

// `./dev test --tier upgrades` sets it to the commit.
const RELEASE = process.env.BELFRY_RELEASE;
const run = (cwd, program, ...words) => execFileSync(program, words, { cwd, maxBuffer: 1 << 28, stdio: ['ignore', 'pipe', 'inherit'] });

/** Returns the release's folder `client-lib`, built with the npm packages of this tree. */
function buildLibraries(folder) {
  execFileSync('tar', ['-x', '-C', folder], { input: run(root, 'git', 'archive', RELEASE, 'client-lib') });
  const libraries = join(folder, 'client-lib');
  for (const name of ['node', 'socketio']) {
    const [own, modules] = [join(root, 'client-lib', name, 'node_modules'), join(libraries, name, 'node_modules')];
    mkdirSync(modules);
    for (const each of readdirSync(own)) symlinkSync(each === 'belfry' ? join(libraries, 'node') : join(own, each), join(modules, each));
    run(join(libraries, name), 'npm', 'run', 'build');
  }
  const headers = join(libraries, 'include/belfry');
  writeFileSync(join(headers, 'version.h'), readFileSync(join(headers, 'version.h.in'), 'utf8').replaceAll(/@\w+@/g, '0'));
  const library = run(join(root, 'bench'), '/usr/bin/python3', '-c', `import bench_revision as r; print(r.library_of(r.commit_of('${RELEASE}')))`).toString().trim();
  run(libraries, 'g++', '-std=c++20', '-Iinclude', join(root, 'tests/fleet/library_app.cc'), `-L${library}`, `-Wl,-rpath,${library}`, '-lbelfry_client', '-o', 'fleet_app');
  return libraries;
}

test('the libraries of 0.6 keep their live subscriptions and requests through a rolling restart and a drain', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'belfry-released-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const libraries = buildLibraries(folder);
  const fleet = new Fleet();
  t.after(() => fleet.end());
  await fleet.begin('moving', libraries);
  for (const operation of [rollingRestart, drain]) assertUnnoticed(t, await fleet.during(() => operation(fleet)));
});
