// SPDX-License-Identifier: Apache-2.0
//
// For one file of each test program that opens RocksDB. It orders its readers and its writer by
// atomics that ThreadSanitizer cannot see in a library which was built without it; what it copies
// and compares there is its own matter.
#pragma once

#if defined(__SANITIZE_THREAD__)
extern "C" const char* __tsan_default_suppressions() { return "race:librocksdb.so\n"; }
// The suppression matches RocksDB's write only while the writer's history still has its stack.
extern "C" const char* __tsan_default_options() { return "history_size=7"; }
#endif
