// SPDX-License-Identifier: Apache-2.0
import { PRESSURES, SHORT, testPressure } from './pressures.mjs';

for (const name of Object.keys(PRESSURES)) if (!SHORT.includes(name)) testPressure(name);
