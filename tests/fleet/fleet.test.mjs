// SPDX-License-Identifier: Apache-2.0
import { test } from 'node:test';

import { balance, inspect, rollingRestart, runUnnoticed } from './operations.mjs';

test('without a fault, applications see no failure, gap, loss, repeat or reordering', t => runUnnoticed(t, 'spread', [balance, inspect]));

test('applications with a library do not notice a rolling restart', t => runUnnoticed(t, 'moving', [rollingRestart]));
