// SPDX-License-Identifier: Apache-2.0
import { BelfryError } from 'belfry';

/** Socket.IO does not await most calls of an adapter, so their errors become process warnings, one for each text. */
export function report(what: string, error: unknown): void {
  // The application has closed the client, and expects nothing more.
  if (error instanceof BelfryError && error.code === 'CLIENT_CLOSED') return;
  const text = `${what}: ${error instanceof Error ? error.message : String(error)}`;
  if (reported.has(text)) return;
  if (reported.size >= REPORTS_MAX) reported.clear();
  reported.add(text);
  process.emitWarning(text, 'BelfrySocketIO');
}
const reported = new Set<string>();
const REPORTS_MAX = 100;
