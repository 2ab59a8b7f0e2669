// SPDX-License-Identifier: Apache-2.0
//
// The settings of a Client. The defaults suit an application next to a local
// broker.
//
// Threads: Immutable once given to Client::Create, which checks it: an Error names the field.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "belfry/error.h"
#include "belfry/executor.h"
#include "belfry/position_store.h"
#include "belfry/state.h"

namespace belfry {

// PEM files. No ca_file: plaintext. A certificate and its key prove who this client is. They are
// read again for each attempt to connect; while one cannot be read or is empty, attempts fail.
struct TlsOptions {
  // The certificate authorities that the broker's certificate is checked against.
  std::string ca_file{};
  // The client's certificate.
  std::string cert_file{};
  // The private key of the client's certificate.
  std::string key_file{};
};

// What Publish does when publish_in_flight_bytes_max is reached.
enum class WhenFull {
  // Waits for room, at most until the publish's deadline. (Inside a callback of the client, where
  // waiting could wait for itself, it fails instead.)
  kBlock,
  // The outcome is FAILED at once; on_publish_room tells when to go on.
  kFail,
};

// The thread on which a client reads, writes and keeps time.
enum class EventLoop {
  // As kShared with the default executor or a pool (MakeThreadPool). Any other executor may run
  // handlers in place, where a slow one would delay other clients: then as kOwn.
  kAuto,
  // One of the threads that the clients of this process share: one for each processor at most.
  kShared,
  // A thread for this client alone.
  kOwn,
};

// Whether the frames of a connection are compressed.
enum class Compression {
  // Nothing is compressed.
  kNone,
  // Frames above 1 KiB are compressed in both directions. That costs CPU time at both ends, so it
  // pays on slow or metered links.
  kGzip,
};

// What Client::Create takes.
struct ClientOptions {
  // HOST:PORT of any nodes of the cluster, tried in random order; the others are learned from it.
  // "unix:PATH" is a Unix socket, which never uses TLS. "belfry://user:secret@a,b" also has a
  // login; "belfrys://a" uses TLS, with the system's authorities unless tls.ca_file is set.
  std::vector<std::string> endpoints = {"127.0.0.1:7450"};
  // A stable name of this process slot, for logs and operators. Give each process its own: a newer
  // process with the same name takes the slot over, and the older one is refused while the newer is
  // there. Empty: made from host name, process id and a random number.
  std::string client_id{};
  // Enables TLS if it has a ca_file.
  TlsOptions tls{};

  // Called in order, on the executor, for each change of state.
  std::function<void(const StateChange&)> on_state{};
  // Gets the problems that no other callback takes, on the executor: notices of the broker such as
  // kLaneHalfFull, refusals of operations without a callback for them, and kHandlerThrew. Null:
  // they are written to standard error.
  std::function<void(const Error&)> on_notice{};

  // Where handlers run. Null: at most handler_threads of them at a time, on threads of the library.
  // With 1, quick handlers run on the thread that has read their message, so the thread may change
  // from one call to the next; MakeThreadPool(1) keeps them on one.
  std::shared_ptr<Executor> executor{};
  // How many handlers may run at once, if there is no executor.
  int handler_threads = 1;
  // Whether the client shares its network thread.
  EventLoop event_loop = EventLoop::kAuto;

  // Publishes not settled yet, written or waiting, connected or not. 64 MiB holds a third of a
  // second of 1 KiB messages at full speed.
  size_t publish_in_flight_bytes_max = size_t{64} << 20;
  // What Publish does at that limit.
  WhenFull publish_when_full = WhenFull::kBlock;
  // The compression of publishes and deliveries.
  Compression compression = Compression::kNone;
  // Publishes have failed with kInFlightFull, and now half of the room is free again, and enough
  // for the largest of them: publish on. Once for each time that it was full. On the executor.
  std::function<void()> on_publish_room{};

  // How many messages may wait in each subscription's queue, unless SubscribeOptions says
  // otherwise. When the queue is full, SubscribeOptions::overflow says what happens.
  size_t subscription_queue_messages_max = 65'536;
  // The same limit in bytes.
  size_t subscription_queue_bytes_max = size_t{16} << 20;

  // Where the positions of subscriptions with a SubscribeOptions::name are saved.
  std::shared_ptr<PositionStore> position_store{};
  // How often positions are saved, if they have changed.
  std::chrono::milliseconds position_save_interval = std::chrono::seconds(1);

  // Time from starting a connection to the broker's welcome.
  std::chrono::milliseconds connect_timeout = std::chrono::seconds(5);
  // The pause after the first failed attempt to connect. It doubles with each further one, and is
  // shortened by a random factor.
  std::chrono::milliseconds reconnect_backoff_min = std::chrono::milliseconds(50);
  // The longest pause between two attempts to connect.
  std::chrono::milliseconds reconnect_backoff_max = std::chrono::seconds(5);

  // The client's subscriptions count as no subscriber, in publish results or for requests. An
  // observer cannot make requests, join, hold leases or work in a group.
  bool observer = false;
};

}  // namespace belfry
