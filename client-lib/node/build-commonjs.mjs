// SPDX-License-Identifier: Apache-2.0
//
// dist/commonjs: the same modules for require(), for Jest and other tools that do not load ES modules. Whichever of the two an
// application loads, or both, they share one connection (src/connect.ts). Works on the package in the current folder.
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, writeFileSync } from 'node:fs';

const options = ['--module', 'commonjs', '--moduleResolution', 'bundler', '--declaration', 'false', '--noCheck'];
execFileSync('tsc', [...options, '--outDir', 'dist/commonjs'], { stdio: 'inherit' });
writeFileSync('dist/commonjs/package.json', '{ "type": "commonjs" }\n');
for (const file of globSync('*.d.ts', { cwd: 'dist' })) cpSync(`dist/${file}`, `dist/commonjs/${file}`);
