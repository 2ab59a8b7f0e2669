// SPDX-License-Identifier: Apache-2.0
//
// Pusher clients that send arbitrary frames, and events of any form, cut anywhere: they get whole
// frames of JSON, and nothing of anybody stays behind. The same bytes are bodies for the HTTP API.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <fstream>
#include <string>
#include <string_view>

#include "broker/auth/digests.h"
#include "broker/frontend/pusher/json.h"
#include "broker/frontend/pusher/resume_point.h"
#include "broker/frontend/pusher/trigger.h"
#include "tests/fuzz/byte_source.h"
#include "tests/support/temp_folder.h"
#include "tests/support/web_connection.h"

namespace {

using belfry::frontend::pusher::Fields;
using belfry::frontend::pusher::Quote;
using belfry::test::ByteSource;

constexpr std::string_view kHandshake =
    "GET /app/key?protocol=7 HTTP/1.1\r\nhost: localhost\r\nupgrade: websocket\r\n"
    "connection: upgrade\r\nsec-websocket-version: 13\r\n"
    "sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
constexpr std::array<std::string_view, 7> kEvents = {
    "pusher:subscribe", "pusher:subscribe", "pusher:unsubscribe", "pusher:signin",
    "pusher:resume",    "pusher:ping",      "client-typing"};
constexpr std::array<std::string_view, 7> kChannels = {
    "a", "private-a", "private-encrypted-a", "presence-a", "cache-a", "#server-to-user-1", "a.>"};
constexpr uint8_t kFinalText = 0x81;

const belfry::config::Config& AppConfig() {
  static const belfry::test::TempFolder folder;
  static const belfry::config::Config config = [] {
    std::ofstream(folder.Path("secret")) << "secret\n";
    belfry::config::Config made;
    made.pusher.push_back(
        {.id = "app", .key = "key", .secret_file = folder.Path("secret"), .client_events = true});
    return made;
  }();
  return config;
}

// With a mask of zeros.
std::string ClientFrame(uint8_t first_byte, std::string_view payload) {
  std::string frame(1, static_cast<char>(first_byte));
  if (payload.size() < 126) {
    frame += static_cast<char>(0x80 | payload.size());
  } else {
    frame += {'\xfe', static_cast<char>(payload.size() >> 8), static_cast<char>(payload.size())};
  }
  return frame.append(4, '\0').append(payload);
}

class PusherSpeaker {
 public:
  explicit PusherSpeaker(ByteSource& source) : source_(source) {}

  std::string Say() {
    const size_t what = source_.Below(32);
    if (what == 0) return source_.Bytes(source_.Below(20));
    if (what < 4) return ClientFrame(source_.Byte(), source_.Bytes(source_.Below(200)));
    return ClientFrame(kFinalText, Event());
  }

  void Hear(std::string_view bytes) {
    heard_ += bytes;
    if (!is_open_) {
      const size_t end = heard_.find("\r\n\r\n");
      if (end == std::string::npos) return;
      EXPECT_TRUE(heard_.starts_with("HTTP/1.1 101"));
      heard_.erase(0, end + 4);
      is_open_ = true;
    }
    while (heard_.size() >= 4) {
      const auto byte = [&](size_t at) -> size_t { return static_cast<uint8_t>(heard_[at]); };
      ASSERT_LE(byte(1), 126u);
      const size_t head = byte(1) == 126 ? 4 : 2;
      const size_t size = head == 4 ? byte(2) << 8 | byte(3) : byte(1);
      if (heard_.size() < head + size) return;
      if (byte(0) == kFinalText) OnText(heard_.substr(head, size));
      heard_.erase(0, head + size);
    }
  }

 private:
  std::string Value() {
    const size_t what = source_.Below(16);
    const size_t count = source_.Below(256) * 8;
    if (what == 0) return std::string(count, '[') + std::string(count, ']');
    if (what == 1) return source_.Bytes(source_.Below(10));
    if (what > 2) return R"({"a":{"position":"1-2","count":3},"id":"1","user_id":1})";
    std::string wide = "{";
    for (size_t i = 0; i < count; ++i) wide += fmt::format(R"("{}":0,)", i);
    return wide + R"("a":null})";
  }
  std::string Event() {
    const std::string_view event = source_.Pick(kEvents);
    const std::string_view channel = source_.Pick(kChannels);
    const std::string value = Value();
    const std::string text = event == "pusher:signin" ? fmt::format("{}::user::{}", id_, value)
                                                      : fmt::format("{}:{}", id_, channel);
    return fmt::format(
        R"({{"event":"{0}","channel":"{1}","data":{{"channel":"{1}","auth":"key:{2}",)"
        R"("user_data":{3},"channels":{4}}}}})",
        event, channel, belfry::auth::HmacSha256Hex("secret", text), Quote(value), value);
  }
  void OnText(const std::string& text) {
    const Fields frame = Fields::Parse(text);
    EXPECT_FALSE(frame.Text("event").empty()) << text;
    if (id_.empty()) id_ = Fields::Parse(frame.Text("data")).Text("socket_id");
  }

  ByteSource& source_;
  std::string heard_;
  bool is_open_ = false;
  std::string id_;
};

std::string Received(int client) {
  std::array<char, 64 << 10> bytes;
  const ssize_t size = read(client, bytes.data(), bytes.size());
  return {bytes.data(), size > 0 ? static_cast<size_t>(size) : 0};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  belfry::frontend::pusher::StartAt(bytes, size, "t");
  for (const bool is_batch : {false, true}) {
    const auto triggers = belfry::frontend::pusher::ReadTriggers(bytes, is_batch);
    EXPECT_TRUE(triggers.ok() || !triggers.status().message().empty());
  }

  static belfry::test::HandDrivenNode node;
  ByteSource source({data, size});
  {
    belfry::test::WebConnection connection(node);
    connection.ServePusher(AppConfig());
    PusherSpeaker speaker(source);
    std::string said(kHandshake);
    while (!source.done()) {
      said += speaker.Say();
      const size_t cut = source.Below(4) == 0 ? source.Below(256) % (said.size() + 1) : said.size();
      // It may be closed already.
      const ssize_t sent = send(connection.client(), said.data(), cut, MSG_NOSIGNAL | MSG_DONTWAIT);
      if (sent < 0) break;
      said.erase(0, static_cast<size_t>(sent));
      if (source.Below(16) == 0) {
        const std::string payload = source.Bytes(source.Below(20));
        node.broker().Publish(
            {.topic = "app.events.a", .payload = payload, .key = {}, .headers = {}},
            belfry::core::Publisher::Trusted());
      }
      if (source.Below(64) == 0) connection.GoAway();
      connection.Turn();
      node.Settle();
      connection.Turn();
      speaker.Hear(Received(connection.client()));
    }
    close(connection.client());
    connection.Turn();
  }
  node.Settle();
  EXPECT_EQ(node.interest.size(), 0u);
  EXPECT_EQ(node.broker().counters().sessions.value(), 0u);
  return 0;
}
