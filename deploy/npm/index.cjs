// SPDX-License-Identifier: Apache-2.0
//
// Where the programs of this package are, if they can run here.
'use strict';
const { dirname, join } = require('node:path');
const process = require('node:process');
// tools/portable_packages.py adds it.
const { builtFor } = require('./package.json');

const SYSTEMS = { darwin: 'macOS', win32: 'Windows' };

function glibcVersion() {
  // Otherwise the report looks up the name of each open socket's peer.
  const { excludeNetwork } = process.report;
  process.report.excludeNetwork = true;
  try {
    return process.report.getReport().header.glibcVersionRuntime;
  } finally {
    process.report.excludeNetwork = excludeNetwork;
  }
}

function whyNotHere() {
  const container = 'run the broker in a container (docs/start/macos.md in the Belfry manual)';
  if (process.platform !== 'linux') {
    const cure = process.platform === 'win32' ? `use WSL 2, or ${container}` : container;
    return `the broker runs on Linux only, and this is ${SYSTEMS[process.platform] ?? process.platform}; ${cure}`;
  }
  if (process.arch !== builtFor.cpu) {
    return `this package is built for ${builtFor.cpu} processors, and this one is ${process.arch}; build it on such a machine with ./dev package`;
  }
  // Other runtimes than Node.js may not say. Then the loader will.
  if (process.versions.bun || process.versions.deno || !process.report) return undefined;
  const glibc = glibcVersion();
  if (glibc !== undefined && glibc.localeCompare(builtFor.glibc, 'en', { numeric: true }) >= 0) return undefined;
  return `the broker needs glibc ${builtFor.glibc} or later, and this system has ${glibc ?? 'another C library (musl, as on Alpine)'}; ` +
    `use a newer Debian or Ubuntu, an image such as node:26-slim, or ${container}`;
}

let checked = false;

function pathOf(program) {
  const why = checked ? undefined : whyNotHere();
  if (why !== undefined) throw new Error(why);
  checked = true;
  return join(dirname(require.resolve('./package.json')), 'bin', program);
}

exports.belfrydPath = () => pathOf('belfryd');
exports.belfryPath = () => pathOf('belfry');
