#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
import { launch } from '../launch.mjs';

const args = process.argv.slice(2);
launch('belfry-server', args.includes('--dev') ? args : ['--dev', ...args]);
