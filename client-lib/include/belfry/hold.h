// SPDX-License-Identifier: Apache-2.0
//
// Held values: keys that live as long as the client that has written them. They need a topic with
// the setting `keys`.
//
//   belfry::Hold ann = client->Join("rooms.1", "ann", R"({"name": "Ann"})");
//   belfry::Hold lease = client->Acquire("documents", "42", on_held, on_lost);
//
// Any number of clients can join with the same member, which leaves with the last of them. A lease
// has one holder at a time. The library writes a value again if it was lost, for instance because
// the client was cut off for longer than leave_after.
//
// Destroying a Hold, or Release, ends it: afterwards its callbacks do not run any more, and none is
// running, unless it is ended inside a callback of its client. It may outlive its Client.
// Threads: Thread-safe, but for the end and for moves. Callbacks run on the client's executor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/options_layout.h"
#include "belfry/request.h"

namespace belfry {

namespace client {
class Claim;
}  // namespace client

// What Client::Join and Client::Acquire take.
struct BELFRY_OPTIONS HoldOptions {
  // The value is removed when the topic's leader has missed the client for so long. 1 s to 1 h.
  std::chrono::milliseconds leave_after = std::chrono::seconds(10);
  // Answers requests with RequestOptions::key, while the key is held. Their topic() is a hidden
  // one.
  RequestHandler on_request{};
  // The hold has ended, because the broker refuses it: kNoKeys, kTooManyKeys, kPermissionDenied.
  // Null: ClientOptions::on_notice gets the error.
  std::function<void(const Error&)> on_refused{};
  // For the library; leave it as it is.
  OptionsLayout<HoldOptions> layout{};
  // Runs a lease's on_lost on a thread of the library, without waiting for the executor. It may
  // then overlap with any other callback, except this lease's on_held.
  bool on_lost_at_once = false;
};

// The lease is this client's. Each new lease of a topic has a greater number. Write it with all
// that the lease protects, and let the storage refuse lower numbers: a process that stood still may
// go on working before it learns of a loss.
using LeaseHeldCallback = std::function<void(uint64_t fencing_token)>;
// Stop working: another client may have the lease. It follows each on_held, and no other. The
// library waits for the lease again, unless the error says that the client was closed, or that the
// broker refuses the lease. In Client::Drain, the lease is released only after this callback has
// returned.
using LeaseLostCallback = std::function<void(const Error& why)>;

// What Client::Drain does with members.
enum class HandOver {
  // They leave at once.
  kNo,
  // They stay for leave_after, so that they can join through another server without leaving first.
  kYes,
};

// A member or a lease, which ends with this object.
class BELFRY_API Hold {
 public:
  // An empty one, to be assigned to.
  Hold();
  // Made by Client::Join and Client::Acquire.
  explicit Hold(std::shared_ptr<client::Claim> claim);
  // Takes over the other hold.
  Hold(Hold&& other) noexcept;
  // Releases this hold, and takes over the other.
  Hold& operator=(Hold&& other) noexcept;
  // Calls Release.
  ~Hold();

  // Waits until the member has joined, or the lease is this client's. False: it has ended (see
  // error()), or the time is over.
  bool WaitUntilHeld(std::chrono::milliseconds timeout) const;
  // Whether the member is present, or the lease is this client's. It turns false at once when a
  // lease is lost, even if on_lost still waits for the executor.
  bool held() const;
  // Empty unless this is a lease that is held now.
  std::optional<uint64_t> fencing_token() const { return lease_number(); }
  // An older spelling of fencing_token.
  std::optional<uint64_t> lease_number() const;
  // Why the hold has ended, unless Release has ended it.
  Error error() const;

  // Replaces the data of the value: at most 16 KiB.
  void Update(std::string_view data);
  // Leaves, or gives the lease up. Again, or on an empty one: nothing.
  void Release();

 private:
  std::shared_ptr<client::Claim> claim_;
};

}  // namespace belfry
