// SPDX-License-Identifier: Apache-2.0
import { test } from 'node:test';

import { addAndRemove, balance, changeReplicas, drain, replaceDisk, rollingRestart, runUnnoticed } from './operations.mjs';

test('applications whose node stays up notice no planned operation', t =>
  runUnnoticed(t, 'edge', [rollingRestart, balance, replaceDisk, changeReplicas, addAndRemove]));

test('applications with a library notice neither a drain nor a removal', t => runUnnoticed(t, 'moving', [drain, addAndRemove]));
