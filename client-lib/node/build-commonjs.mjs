// SPDX-License-Identifier: Apache-2.0
//
// dist/commonjs: the same modules for require(), for Jest and other tools that do not load ES modules. Whichever of the two an
// application loads, or both, they share one connection (src/connect.ts). Works on the package in the current folder.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

const here = pathToFileURL(`${process.cwd()}/`);
const into = new URL('dist/commonjs/', here);
mkdirSync(into, { recursive: true });
writeFileSync(new URL('package.json', into), '{ "type": "commonjs" }\n');
for (const file of readdirSync(new URL('src/', here))) {
  const name = file.replace(/\.ts$/, '');
  const source = readFileSync(new URL(`src/${file}`, here), 'utf8');
  const options = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2022, esModuleInterop: true };
  writeFileSync(new URL(`${name}.js`, into), ts.transpileModule(source, { compilerOptions: options }).outputText);
  cpSync(new URL(`dist/${name}.d.ts`, here), new URL(`${name}.d.ts`, into));
}
