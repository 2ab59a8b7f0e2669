// SPDX-License-Identifier: Apache-2.0
//
// How a client logs in to a broker that has users:
//
//   auto client = Client::Create(options, PasswordLogin("chat", password), &error);
//
// A client certificate (ClientOptions::tls) needs no Login. Without TLS, passwords and tokens can
// be read in transit.
//
// Threads: a Login is called by one thread at a time; see Login.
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
  // Set this if no credentials are available. ClientOptions::on_state gets the error, and the Login
  // is called again later.
  Error error = {};
};

// Returns the current credentials. The client calls it for each connection: for its session, and
// for each Fetch. The client also calls it before a token expires, and the session continues with
// the new token without interruption.
//
// A Login runs on a dedicated thread, so it may block, for instance to ask an identity provider;
// connect_timeout starts when it returns. It must not wait for the client, whose destructor waits
// for it. An exception is treated like a returned error.
using Login = std::function<Credentials()>;

// Returns a Login that always supplies this user and password.
BELFRY_API Login PasswordLogin(std::string user, std::string password);

// Returns a Login that reads the token from the first line of a file on every call. Replace the
// file before the token expires.
BELFRY_API Login TokenFileLogin(std::string path);

}  // namespace belfry
