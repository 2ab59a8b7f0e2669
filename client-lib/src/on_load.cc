// SPDX-License-Identifier: Apache-2.0
//
// Runs when the shared library is loaded, before the constructors of the program's globals.
#include <openssl/crypto.h>

namespace {

// OpenSSL's exit handler would run before the destructor of a client in a global variable, and free
// what its network thread is using. Only the first initialization in a process can prevent that.
[[gnu::constructor]] void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace
