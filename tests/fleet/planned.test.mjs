// SPDX-License-Identifier: Apache-2.0
import { test } from 'node:test';

import { addAndRemove, balance, changeReplicas, drain, replaceDisk, rollingRestart, runUnnoticed } from './operations.mjs';

test('applications whose node stays up notice no planned operation', t =>
  runUnnoticed(t, 'edge', [rollingRestart, balance, replaceDisk, changeReplicas, addAndRemove]));

test('a drain repeats no job, and fails no publish or read', t => runUnnoticed(t, 'moving', [drain]));
