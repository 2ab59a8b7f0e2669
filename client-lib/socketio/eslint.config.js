// SPDX-License-Identifier: Apache-2.0
import shared from '../node/eslint.config.js';

// The settings of the client library, with the types of this package.
export default [
  ...shared,
  { files: ['src/**/*.ts'], languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } } },
];
