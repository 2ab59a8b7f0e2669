#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
import { launch } from '../launch.mjs';

launch('belfry', process.argv.slice(2));
