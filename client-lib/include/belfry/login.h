// SPDX-License-Identifier: Apache-2.0
//
// How a client logs in to a broker that has users:
//
//   auto client = Client::Create(options, PasswordLogin("chat", password), &error);
//
// A client certificate (ClientOptions::tls) needs none of this. Without TLS, passwords and tokens
// can be read on their way.
//
// Threads: a Login is called by one thread at a time: see there.
#pragma once

#include <functional>
#include <string>

#include "belfry/error.h"
#include "belfry/export.h"

namespace belfry {

// A user and a password, or a token.
struct Credentials {
  // The name of the user.
  std::string user = {};
  // The user's password.
  std::string password = {};
  // A token, instead of user and password.
  std::string token = {};
  // There are none now: why. ClientOptions::on_state gets it, and the Login is called again later.
  Error error = {};
};

// Gives the credentials that are good now. It is called for each connection that the client makes:
// that of its session, and one for each Fetch. Before a token ends it is called once more, and the
// session goes on with the fresh one, without a break.
//
// It runs on a thread that the client has for this alone, so it may block, for instance to ask a
// login server; connect_timeout begins when it has returned. It must not wait for the client, whose
// destructor waits for it. What it throws is an error like any other.
using Login = std::function<Credentials()>;

// A login that always gives this user and password.
BELFRY_API Login PasswordLogin(std::string user, std::string password);

// The token in the first line of a file, which is read each time: replace it before the token ends.
BELFRY_API Login TokenFileLogin(std::string path);

}  // namespace belfry
