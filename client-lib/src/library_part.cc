// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/library_part.h"

#include "client-lib/src/client_core.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/make_error.h"

namespace belfry::client {

LibraryPart::LibraryPart(ClientCore& core, ClientTopic::Kind kind)
    : core_(core), weak_core_(core.weak_from_this()), kind_(kind) {}

bool LibraryPart::Open() {
  if (stage_ == Stage::kClosed) Run([this] { OnFailed(MakeError(ErrorCode::kClientClosed)); });
  if (stage_ != Stage::kUnused) return stage_ == Stage::kOpen;
  stage_ = Stage::kOpening;
  // Wait for the welcome, because the topic's name contains the user.
  core_.AfterWelcome(Queued([this] { Subscribe(); }));
  return false;
}

void LibraryPart::Subscribe() {
  if (stage_ == Stage::kClosed) return;
  constexpr size_t kIdBytes = 12;
  own_topic_ = ClientTopic{kind_, core_.user()}.Name(RandomBytes(kIdBytes));
  SubscribeOptions options;
  options.on_confirmed = Queued([this] {
    if (stage_ != Stage::kOpening) return;
    stage_ = Stage::kOpen;
    OnOpen();
  });
  options.on_refused = Queued([this](const Error& error) { Fail(error); });
  own_subscription_ = Subscription(core_.SubscribeInPlace(
      own_topic_, Queued([this](const Message& message) { OnOwnMessage(message); }),
      std::move(options)));
}

void LibraryPart::Fail(const Error& error) {
  if (stage_ != Stage::kClosed) stage_ = Stage::kUnused;
  own_subscription_ = Subscription();
  OnFailed(error);
}

void LibraryPart::Close() {
  Run([this] {
    stage_ = Stage::kClosed;
    Fail(MakeError(ErrorCode::kClientClosed));
  });
}

}  // namespace belfry::client
