// SPDX-License-Identifier: Apache-2.0
import eslint from '@eslint/js';
import tseslint from 'typescript-eslint';

// Of Node.js and browsers, as far as they are used.
const GLOBALS = ['AbortController', 'AbortSignal', 'Buffer', 'Event', 'EventSource', 'MutationObserver', 'ReadableStream', 'Response', 'URL', 'URLSearchParams',
  'clearInterval', 'clearTimeout', 'console', 'document', 'fetch', 'getComputedStyle', 'innerWidth', 'performance', 'process', 'setImmediate',
  'setInterval', 'setTimeout', 'structuredClone', 'Blob', 'FormData', 'TextDecoder', 'TextDecoderStream', 'TextEncoder', 'addEventListener', 'atob',
  'btoa', 'location', 'navigator', 'requestAnimationFrame', 'scrollTo'];

export default tseslint.config(
  { ignores: ['**/dist/', '**/build/', '**/.react-router/'] },
  eslint.configs.recommended,
  {
    files: ['src/**/*.ts'],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
  {
    files: ['**/*.js', '**/*.jsx', '**/*.mjs'],
    languageOptions: {
      parserOptions: { ecmaFeatures: { jsx: true } },
      globals: Object.fromEntries(GLOBALS.map(name => [name, 'readonly'])),
    },
  },
  // The usual parser does not see that JSX uses its components.
  { files: ['**/*.jsx'], languageOptions: { parser: tseslint.parser } },
);
