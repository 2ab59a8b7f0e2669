// SPDX-License-Identifier: Apache-2.0
import { testPressures } from './pressures.mjs';

testPressures(options => !options.cluster && !options.tls);
