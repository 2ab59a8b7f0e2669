// SPDX-License-Identifier: Apache-2.0
// The packed client library on Bun and Deno, with the permissions that docs/connect/node.md names.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PACKAGE, Stage } from '../../../client-lib/node/test/stage.mjs';

const here = path => fileURLToPath(new URL(path, import.meta.url));
const RUNTIMES = {
  bun: [here('node_modules/.bin/bun'), 'run', '--no-install'],
  // Not the launcher in .bin, which would leave Deno running after a timeout.
  deno: [here('node_modules/deno/deno'), 'run', '--allow-net', '--allow-env', '--allow-sys=hostname'],
};
const SCENARIOS = ['publish-subscribe', 'large-payloads', 'replay', 'key-value', 'request', 'worker'];

const stage = new Stage();
// No update checks, no crash reports, and no caches in the home directory.
const CONTAINED = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', DENO_DIR: join(stage.folder, 'cache'), BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0' };

const run = ([program, ...words], env) =>
  promisify(execFile)(program, words, { cwd: stage.folder, env: { ...process.env, ...CONTAINED, ...env }, timeout: 45_000, killSignal: 'SIGKILL' });

before(async () => {
  writeFileSync(join(stage.folder, 'package.json'), '{}');
  copyFileSync(here('scenarios.mjs'), join(stage.folder, 'scenarios.mjs'));
  const { stdout: tarball } = await run(['npm', 'pack', '--ignore-scripts', '--silent', PACKAGE]);
  await run(['npm', 'install', '--offline', '--no-audit', '--no-fund', `./${tarball.trim()}`]);
});
after(() => stage.end());

for (const [name, command] of Object.entries(RUNTIMES)) {
  test(name, async context => {
    const broker = await stage.broker({ name, data: `data-${name}` });
    for (const scenario of SCENARIOS) {
      await context.test(`${scenario}, and a clean exit`, async () => {
        const output = await run([...command, 'scenarios.mjs', scenario], { BELFRY_URL: `belfry://${broker.address}` });
        assert.deepEqual(output, { stdout: 'closed\n', stderr: '' });
      });
    }
  });
}
