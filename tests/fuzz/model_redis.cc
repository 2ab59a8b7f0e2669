// SPDX-License-Identifier: Apache-2.0
#include "tests/fuzz/model_redis.h"

#include <fmt/format.h>
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>

#include "broker/frontend/redis/request_reader.h"

namespace belfry::test {
namespace {

std::string Bulk(std::string_view text) { return fmt::format("${}\r\n{}\r\n", text.size(), text); }

}  // namespace

void ModelRedis::Receive(std::string_view bytes) {
  using frontend::redis::RequestReader;
  RequestReader reader(bytes.size());
  reader.Feed(bytes);
  while (reader.Next() == RequestReader::Outcome::kRequest) {
    connection_.requests.emplace_back(reader.arguments().begin(), reader.arguments().end());
  }
  EXPECT_EQ(reader.error(), "") << bytes;
}

void ModelRedis::Execute(size_t count) {
  for (; count != 0 && !connection_.requests.empty(); --count) {
    connection_.replies.push_back({ReplyTo(connection_.requests.front())});
    connection_.requests.pop_front();
  }
}

void ModelRedis::Publish(const std::string& channel, uint64_t number, size_t size) {
  const std::string rest = Bulk(channel) + Bulk(fmt::format("{:<{}}", number, size));
  if (connection_.channels.contains(channel)) {
    connection_.replies.push_back({"*3\r\n" + Bulk("message") + rest, number});
  }
  for (const std::string& pattern : connection_.patterns) {
    if (fnmatch(pattern.c_str(), channel.c_str(), 0) != 0) continue;
    connection_.replies.push_back({"*4\r\n" + Bulk("pmessage") + Bulk(pattern) + rest, number});
  }
}

std::string ModelRedis::Send(size_t count) {
  std::string sent;
  while (sent.size() < count && !connection_.replies.empty()) {
    auto& [bytes, number] = connection_.replies.front();
    connection_.last_begun = std::max(connection_.last_begun, number);
    const size_t part = std::min(count - sent.size(), bytes.size());
    sent.append(bytes, 0, part);
    bytes.erase(0, part);
    if (bytes.empty()) connection_.replies.pop_front();
  }
  return sent;
}

bool ModelRedis::Holds(uint64_t number) const {
  return number > connection_.last_begun &&
         std::ranges::any_of(connection_.replies,
                             [number](const Reply& reply) { return reply.number == number; });
}

std::string ModelRedis::ReplyTo(const Request& request) {
  std::string command = request.at(0);
  for (char& c : command) c = static_cast<char>(std::tolower(c));
  if (restricted_ && command != "psubscribe") {
    connection_.has_refused_for_good = true;
    return "-NOPERM no permission for this command\r\n";
  }
  if (busy_) return "-BUSY Redis is busy running a script\r\n";
  if (command == "ping") {
    if (disk_full_) return "-MISCONF Redis cannot save its data\r\n";
    const bool has_argument = request.size() > 1;
    const std::string echo = Bulk(has_argument ? request[1] : "");
    if (subscriptions() != 0) return "*2\r\n" + Bulk("pong") + echo;
    return has_argument ? echo : "+PONG\r\n";
  }
  EXPECT_TRUE(command.ends_with("subscribe")) << command;
  std::set<std::string>& held = command[0] == 'p' ? connection_.patterns : connection_.channels;
  const bool is_removal = command.ends_with("unsubscribe");
  Request names(request.begin() + 1, request.end());
  if (names.empty()) names.assign(held.begin(), held.end());
  if (names.empty()) return Confirmation(command, "$-1\r\n");
  std::string reply;
  for (const std::string& name : names) {
    if (is_removal) {
      held.erase(name);
    } else {
      held.insert(name);
    }
    reply += Confirmation(command, Bulk(name));
  }
  return reply;
}

std::string ModelRedis::Confirmation(std::string_view kind, const std::string& bulk) const {
  return fmt::format("*3\r\n{}{}:{}\r\n", Bulk(kind), bulk, subscriptions());
}

}  // namespace belfry::test
