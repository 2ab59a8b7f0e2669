// SPDX-License-Identifier: Apache-2.0
import { SHORT, testPressure } from './pressures.mjs';

for (const name of SHORT) testPressure(name);
