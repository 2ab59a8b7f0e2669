// SPDX-License-Identifier: Apache-2.0
//
// Ephemeral keys, which live as long as the client that wrote them. They need a topic with the
// setting `keys`.
//
//   belfry::Hold ann = client->Join("rooms.1", "ann", R"({"name": "Ann"})");
//   belfry::Hold lease = client->Acquire("documents", "42", on_held, on_lost);
//
// Any number of clients can join as the same member, which leaves when the last of them does. A
// lease has one holder at a time. The library rewrites a key that was lost, for instance because
// the client was disconnected for longer than leave_after.
//
// Release and the destructor end a Hold. Afterwards no callback of the hold starts, and none is
// still running, unless the hold was ended inside a callback of its client. A Hold may outlive its
// Client.
// Threads: Thread-safe, except for ending and moving. Callbacks run on the client's executor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/request.h"

namespace belfry {

namespace client {
class Claim;
}  // namespace client

// Options for Client::Join and Client::Acquire.
struct HoldOptions {
  // The key is removed when the topic's leader has had no contact with the client for this long (1
  // s to 1 h).
  std::chrono::milliseconds leave_after = std::chrono::seconds(10);
  // Answers requests with RequestOptions::key while the key is held. The topic() of such a request
  // is an internal topic.
  RequestHandler on_request{};
  // Called when the hold ends because the broker refuses it: kNoKeys, kTooManyKeys or
  // kPermissionDenied. If this is null, ClientOptions::on_notice gets the error.
  std::function<void(const Error&)> on_refused{};
  // Runs a lease's on_lost on a library thread, without waiting for the executor. on_lost may then
  // overlap with any other callback, except this lease's on_held.
  bool on_lost_at_once = false;
};

// Called when this client acquires the lease. Each new lease of a topic has a greater fencing
// token. Send the token with every write that the lease protects, and make the storage reject lower
// tokens: a process that was paused may continue to work before it learns that it lost the lease.
using LeaseHeldCallback = std::function<void(uint64_t fencing_token)>;
// Called when the lease is lost: stop working, because another client may hold it. Runs once after
// each on_held, and never otherwise. The library then waits for the lease again, unless the error
// says that the client was closed or that the broker refuses the lease. Client::Drain releases the
// lease only after this callback has returned.
using LeaseLostCallback = std::function<void(const Error& why)>;

// Selects what Client::Drain does with members.
enum class HandOver {
  // Members leave at once.
  kNo,
  // Members stay for leave_after, so that they can join through another server without leaving
  // first.
  kYes,
};

// A member or a lease, which ends with this object.
class BELFRY_API Hold {
 public:
  // Creates an empty hold, to be assigned to.
  Hold();
  // Used by Client::Join and Client::Acquire.
  explicit Hold(std::shared_ptr<client::Claim> claim);
  // Takes over the other hold.
  Hold(Hold&& other) noexcept;
  // Releases this hold, and takes over the other.
  Hold& operator=(Hold&& other) noexcept;
  // Calls Release.
  ~Hold();

  // Waits until the member has joined or this client holds the lease. Returns false on timeout, or
  // if the hold has ended (see error()).
  bool WaitUntilHeld(std::chrono::milliseconds timeout) const;
  // Returns true if the member is present or this client holds the lease. Becomes false as soon as
  // a lease is lost, even if on_lost is still waiting for the executor.
  bool held() const;
  // Returns the lease's fencing token. Empty unless this is a lease that is currently held.
  std::optional<uint64_t> fencing_token() const;
  // Returns the error that ended the hold. Release sets no error.
  Error error() const;

  // Replaces the data of the member or lease (at most 16 KiB).
  void Update(std::string_view data);
  // Leaves the topic, or releases the lease. Does nothing if the hold is empty or already released.
  void Release();

 private:
  std::shared_ptr<client::Claim> claim_;
};

}  // namespace belfry
