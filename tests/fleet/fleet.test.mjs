// SPDX-License-Identifier: Apache-2.0
import { test } from 'node:test';

import { balance, rollingRestart, runUnnoticed } from './operations.mjs';

test('without a fault, applications see no failure, gap, loss, repeat or reordering', t => runUnnoticed(t, 'spread', [balance]));

test('a rolling restart repeats no job, and fails no publish or read', t => runUnnoticed(t, 'moving', [rollingRestart]));
