// SPDX-License-Identifier: Apache-2.0

/** The absolute path of the broker. Throws if it cannot run on this system. */
export function belfrydPath(): string;
/** The absolute path of the command-line tool. Throws if it cannot run on this system. */
export function belfryPath(): string;
