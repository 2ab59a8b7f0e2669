// SPDX-License-Identifier: Apache-2.0
//
// Clients that come back with tokens as the bytes say: their own, another's, one of a session that
// is over, spoilt ones. A session goes on for whoever has its token, principal, client_id and
// incarnation, and for nobody else; then every frame that was not received comes again as it was.
//
// The sessions that should be there are kept in a plain list, and looked for one by one.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/fuzz/byte_source.h"
#include "tests/fuzz/wire_session.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::test {
namespace {

// Names that run into each other where they are joined carelessly.
const std::array<std::string, 4> kPrincipals = {"", "a", "ab", "a1"};
const std::array<std::string, 4> kClientIds = {"a", "b", "b1", "1"};
// More would only make it slower.
constexpr size_t kSessionsMax = 6;
constexpr std::array<uint64_t, 6> kIncarnations = {0, 1, 2, 11, 12, UINT64_MAX};

// What a Hello says of itself.
struct Claim {
  std::string principal{};
  std::string client_id{};
  uint64_t incarnation = 0;
  std::string token{};

  friend bool operator==(const Claim&, const Claim&) = default;
  // Of one client only the newest process may have a session; incarnation 0 stands aside.
  bool Competes(const Claim& other) const {
    return principal == other.principal && client_id == other.client_id && incarnation != 0 &&
           other.incarnation != 0;
  }
};

// A session that should be there.
struct Expected {
  Claim claim{};
  // Null while it waits for its client.
  std::unique_ptr<WireSession> stream{};
  // Its numbered frames, in order; how many of them this stream is behind, and how many the broker
  // may have forgotten.
  std::vector<std::string> frames{};
  size_t taken = 0;
  size_t acknowledged = 0;
};
using Sessions = std::list<Expected>;

bool IsNumbered(const v1::ServerFrame& frame) {
  return !frame.has_welcome() && !frame.has_heartbeat() && !frame.has_go_away() &&
         !frame.has_notice();
}

class Returns {
 public:
  explicit Returns(ByteSource& source) : source_(source) {}

  void Run() {
    while (!source_.done() && !testing::Test::HasFailure()) Event();
    for (Expected& session : sessions_) session.stream.reset();
    PassGrace();
    EXPECT_EQ(node_.node.sessions.size(), 0u);
    EXPECT_EQ(node_.interest.size(), 0u);
  }

 private:
  void Event() {
    const size_t what = source_.Below(8);
    const auto session = sessions_.empty() ? sessions_.end() : Any(sessions_);
    if (sessions_.size() > kSessionsMax) {
      session->stream.reset();
      PassGrace();
    } else if (what < 3 || session == sessions_.end()) {
      Hello();
    } else if (what == 3) {
      node_.broker().Publish(Message("t", std::to_string(++published_)),
                             core::Publisher::Trusted());
    } else if (what == 4) {
      session->stream.reset();
    } else if (what == 5 && session->stream != nullptr) {
      Acknowledge(session);
    } else if (what == 6 && session->stream != nullptr) {
      v1::ClientFrame goodbye;
      goodbye.mutable_goodbye();
      session->stream->Send(goodbye);
      ExpectOver(session);
    } else if (what == 7 && source_.Flag()) {
      PassGrace();
    }
    TakeFrames();
  }

  template <class Items>
  typename Items::iterator Any(Items& items) {
    return std::next(items.begin(), static_cast<std::ptrdiff_t>(source_.Below(items.size())));
  }

  void Hello() {
    const Claim claim = MakeClaim();
    const auto own = std::find_if(sessions_.begin(), sessions_.end(),
                                  [&](const Expected& each) { return each.claim == claim; });
    const size_t had = own == sessions_.end() ? 0 : own->frames.size();
    const uint64_t through =
        source_.Flag() ? had - std::min(had, source_.Below(4)) : source_.Number();

    auto stream = std::make_unique<WireSession>(node_.broker(), claim.principal);
    v1::ClientFrame hello = WireSession::HelloFrame(claim.client_id);
    hello.mutable_hello()->set_incarnation(claim.incarnation);
    hello.mutable_hello()->set_resume_token(claim.token);
    hello.mutable_hello()->set_received_through(through);
    stream->Send(hello);

    if (!claim.token.empty() && claim.token.size() != 16) {
      EXPECT_TRUE(stream->ended()) << "a token of another size";
      return;
    }
    if (own != sessions_.end() && own->acknowledged <= through && through <= had) {
      EXPECT_TRUE(own->stream == nullptr || own->stream->ended()) << "on two streams";
      EXPECT_TRUE(Welcome(*stream).resumed());
      own->stream = std::move(stream);
      own->taken = own->acknowledged = through;
      return;
    }
    if (own != sessions_.end()) ExpectOver(own);
    Begin(claim, std::move(stream));
  }

  // A token that was given with who it was given to, and perhaps something else instead.
  Claim MakeClaim() {
    Claim claim = given_.empty() ? Claim{} : *Any(given_);
    const size_t changed = given_.empty() ? 0 : source_.Below(16);
    if (changed == 0 || changed == 1) claim.principal = source_.Pick(kPrincipals);
    if (changed == 0 || changed == 2) claim.client_id = source_.Pick(kClientIds);
    if (changed == 0 || changed == 3) claim.incarnation = source_.Pick(kIncarnations);
    if (changed == 0 || changed == 4) claim.token.clear();
    if (changed == 5) claim.token = Any(given_)->token;
    if (changed == 6) claim.token = source_.Bytes(source_.Below(20));
    if (changed == 7) claim.token[source_.Below(16)] ^= static_cast<char>(1 << source_.Below(8));
    return claim;
  }

  void Begin(Claim claim, std::unique_ptr<WireSession> stream) {
    const auto other = std::find_if(sessions_.begin(), sessions_.end(), [&](const Expected& each) {
      return each.claim.Competes(claim);
    });
    if (other != sessions_.end() && other->claim.incarnation > claim.incarnation) {
      EXPECT_TRUE(stream->ended()) << "a newer process is there";
      return;
    }
    if (other != sessions_.end()) ExpectOver(other);
    const v1::Welcome welcome = Welcome(*stream);
    EXPECT_FALSE(welcome.resumed()) << "somebody else's session";
    EXPECT_EQ(welcome.resume_token().size(), 16u);
    EXPECT_NE(welcome.resume_token(), claim.token);
    claim.token = welcome.resume_token();
    given_.push_back(claim);
    v1::ClientFrame subscribe;
    v1::Subscribe* const subscription = subscribe.mutable_subscribe()->add_subscriptions();
    subscription->set_id(1);
    subscription->mutable_filter()->set_text("t");
    stream->Send(subscribe);
    sessions_.push_back({.claim = std::move(claim), .stream = std::move(stream)});
  }

  static v1::Welcome Welcome(WireSession& stream) {
    const std::vector<v1::ServerFrame> frames = stream.Take();
    EXPECT_EQ(frames.size(), 1u);
    return frames.empty() ? v1::Welcome() : frames.front().welcome();
  }

  void Acknowledge(Sessions::iterator session) {
    const size_t through = source_.Below(session->frames.size() % 250 + 3);
    v1::ClientFrame ack;
    ack.mutable_ack()->set_frames_through(through);
    session->stream->Send(ack);
    if (through > session->frames.size()) return ExpectOver(session);
    session->acknowledged = std::max(session->acknowledged, through);
  }

  void ExpectOver(Sessions::iterator session) {
    EXPECT_TRUE(session->stream == nullptr || session->stream->ended());
    sessions_.erase(session);
  }

  void PassGrace() {
    node_.clock.Advance(std::chrono::hours(1));
    node_.broker().Tick();
    sessions_.remove_if([](const Expected& session) { return session.stream == nullptr; });
  }

  void TakeFrames() {
    node_.Settle();
    for (Expected& session : sessions_) {
      if (session.stream == nullptr) continue;
      for (const v1::ServerFrame& frame : session.stream->Take()) {
        if (!IsNumbered(frame)) continue;
        if (session.taken == session.frames.size()) {
          session.frames.push_back(frame.SerializeAsString());
        } else {
          EXPECT_EQ(frame.SerializeAsString(), session.frames[session.taken]) << "sent again";
        }
        ++session.taken;
      }
      EXPECT_EQ(session.taken, session.frames.size()) << "not all came again";
    }
  }

  ByteSource& source_;
  HandDrivenNode node_;
  Sessions sessions_;
  // Of all sessions that ever were.
  std::vector<Claim> given_;
  uint64_t published_ = 0;
};

}  // namespace
}  // namespace belfry::test

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  belfry::test::ByteSource source({data, size});
  belfry::test::Returns(source).Run();
  return 0;
}
