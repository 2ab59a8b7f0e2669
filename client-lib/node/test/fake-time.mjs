// SPDX-License-Identifier: Apache-2.0
// Fake time for tests.

/** Stops `Date.now` at `now`, until the test `t` ends. */
export function fakeDate(t, now) {
  const { mock } = t.mock.method(Date, 'now', () => now);
  return { tick: milliseconds => { now += milliseconds; }, reset: () => mock.restore() };
}
