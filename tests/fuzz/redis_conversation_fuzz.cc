// SPDX-License-Identifier: Apache-2.0
//
// Redis clients that say arbitrary things, cut anywhere: what they hear is whole values of the
// protocol and no more than they may leave unread, and nothing of them stays behind.
#include <gtest/gtest.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "tests/fuzz/stretched_text.h"
#include "tests/support/api_context.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/redis_talk.h"

namespace {

using belfry::test::ByteSource;
using belfry::test::HandDrivenNode;
using belfry::test::RedisTalk;

constexpr std::string_view kWords[] = {
    "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe",
    "publish",   "spublish",   "pubsub",     "numsub",      "channels",     "numpat",
    "multi",     "exec",       "discard",    "hello",       "reset",        "quit",
    "client",    "reply",      "off",        "on",          "skip",         "ping",
    "info",      "command",    "config",     "get",         "setname",      "echo",
    "eval",      "script",     "kill",       "fcall",       "load",         "monitor",
    "select",    "watch",      "unwatch",    "tracking",    "masters",      "sentinel",
    "a",         "b",          "*",          "a*",          "$x",           "2",
    "3",         "",           "[^a]",       "\\"};

// Takes one value from the front. False: that is none.
bool TakeValue(std::string_view& bytes) {
  // Values that are still to come, so that no depth is a problem.
  for (size_t due = 1; due != 0; --due) {
    const size_t end = bytes.find("\r\n");
    if (end == std::string_view::npos || end == 0) return false;
    const char kind = bytes.front();
    const std::string_view rest = bytes.substr(1, end - 1);
    bytes.remove_prefix(end + 2);
    if (kind == '+' || kind == '-' || kind == '_') continue;
    int64_t number = 0;
    const auto [last, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
    if (error != std::errc() || last != rest.data() + rest.size()) return false;
    if (kind == ':' || number == -1) continue;
    if (number < 0) return false;
    const auto size = static_cast<size_t>(number);
    if (kind == '$' || kind == '=') {
      if (bytes.size() < size + 2 || bytes.substr(size, 2) != "\r\n") return false;
      bytes.remove_prefix(size + 2);
    } else if (kind == '*' || kind == '>') {
      due += size;
    } else if (kind == '%') {
      due += 2 * size;
    } else {
      return false;
    }
  }
  return true;
}

std::string Request(ByteSource& source) {
  const size_t words = source.Below(6);
  const bool typed = source.Below(4) == 0;
  std::string request = typed ? "" : "*" + std::to_string(words) + "\r\n";
  for (size_t i = 0; i < words; ++i) {
    const std::string word(kWords[source.Below(std::size(kWords))]);
    request += typed ? word + " " : "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return typed ? request + "\r\n" : request;
}

// Arrays inside arrays, a line without end, or one command with very many arguments.
std::string StretchedRequest(ByteSource& source) {
  using belfry::test::Repeated;
  const size_t times = belfry::test::Repetitions(source);
  if (source.Below(8) == 0) return Repeated(source.Flag() ? "*1\r\n" : "a ", times);
  const std::string command(kWords[source.Below(std::size(kWords))]);
  return "*" + std::to_string(times + 1) + "\r\n$" + std::to_string(command.size()) + "\r\n" +
         command + "\r\n" + Repeated("$1\r\na\r\n", times);
}

constexpr std::string_view kReplies[] = {"+OK\r\n",
                                         "-ERR no\r\n",
                                         ":1\r\n",
                                         "$-1\r\n",
                                         "$3\r\na\r\n\r\n",
                                         "*2\r\n$1\r\na\r\n*0\r\n",
                                         ">2\r\n+invalidate\r\n_\r\n"};

// The upstream answers some of what it was asked, in pieces, or is lost.
void Answer(RedisTalk& client, ByteSource& source) {
  using Loss = belfry::frontend::redis::UpstreamLoss;
  if (client.upstream == nullptr) return;
  client.upstream->owed += client.upstream->TakeRequests();
  if (source.Below(16) == 0) {
    return client.upstream->user.OnUpstreamLost({static_cast<Loss::Kind>(source.Below(5)), "lost"});
  }
  std::string replies;
  for (size_t count = source.Below(std::min<size_t>(client.upstream->owed, 255) + 1); count != 0;) {
    const std::string_view reply = kReplies[source.Below(std::size(kReplies))];
    replies += reply;
    if (reply.front() == '>') continue;
    --count;
    --client.upstream->owed;
  }
  const size_t cut = source.Below(256) % (replies.size() + 1);
  ASSERT_TRUE(client.upstream->user.OnUpstreamBytes(replies.substr(0, cut)));
  ASSERT_TRUE(client.upstream->user.OnUpstreamBytes(replies.substr(cut)));
}

void Hear(RedisTalk& client) {
  client.conversation.Continue();
  for (; client.asked > 0; --client.asked) client.conversation.OnCounts();
  for (; client.info_asked > 0; --client.info_asked) client.conversation.OnInfo("# Server\r\n");
  if (std::exchange(client.waits_for_arrival, false)) client.conversation.OnArrival();
  const std::string heard = client.TakeBytes();
  std::string_view rest = heard;
  // One that is cut may have the beginning of a reply.
  while (!rest.empty() && !client.conversation.ending()) ASSERT_TRUE(TakeValue(rest)) << heard;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static HandDrivenNode node;
  belfry::frontend::admin::NodeSources sources;
  sources.clock = &node.clock;
  sources.brokers = {&node.broker()};
  belfry::test::ApiContext api(node);
  belfry::frontend::redis::RedisContext context(api.context);
  context.sources = &sources;
  belfry::frontend::redis::UpstreamServer upstream({.address = "127.0.0.1:1"}, api.log, node.clock);
  ByteSource source({data, size});
  if (source.Below(2) == 0) context.upstream = &upstream;
  {
    RedisTalk clients[] = {{context, node.broker()}, {context, node.broker()}};
    clients[1].asks = true;
    while (!source.done()) {
      RedisTalk& client = clients[source.Below(2)];
      if (client.conversation.ending()) break;
      const size_t kind = source.Below(16);
      const std::string said = kind == 0   ? source.Bytes(source.Below(40))
                               : kind == 1 ? StretchedRequest(source)
                                           : Request(source);
      const size_t cut = source.Below(256) % (said.size() + 1);
      client.conversation.OnInput(std::string_view(said).substr(0, cut));
      if (source.Below(2) == 0) node.Settle();
      if (!client.conversation.ending()) {
        client.conversation.OnInput(std::string_view(said).substr(cut));
      }
      node.Settle();
      for (RedisTalk& each : clients) {
        Answer(each, source);
        Hear(each);
      }
    }
  }
  node.Settle();
  EXPECT_EQ(node.interest.size(), 0u);
  EXPECT_EQ(node.broker().counters().sessions.value(), 0u);
  return 0;
}
