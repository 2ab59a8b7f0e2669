// SPDX-License-Identifier: Apache-2.0
//
// An authenticator with three users: "chat" has every right to rooms.> but rooms.staff, "guest" has
// none, "root" has every right to everything. Each has its name as a token; chat has the password
// "secret", too, which is checked when the test says so.
//
// Threads: Confined to the test.
#pragma once

#include <gtest/gtest.h>

#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "broker/config/load.h"
#include "tests/support/api_context.h"
#include "tests/support/temp_folder.h"

namespace belfry::test {

class SomeUsers {
 public:
  // What differs from that; "" for the three as they are.
  explicit SomeUsers(const std::string& more = "")
      : own_(std::in_place, clock_, std::vector<core::Broker*>()), api_(*own_) {
    Set(more);
  }
  // As the users of those listeners.
  explicit SomeUsers(ApiContext& api) : api_(api) { Set(""); }

  auth::Authenticator& authenticator() { return api_.authenticator; }

  // As a reload does it. `more`: further tables; `chat_more`: further keys of chat's.
  void Set(const std::string& more, const std::string& chat_topics = R"(["rooms.>"])",
           const std::string& chat_more = "") {
    std::ofstream(folder_.Path("passwords"))
        // The SHA-256 of the names, and `openssl passwd -6 -salt chatsalt secret`.
        << "guest:84983c60f7daadc1cb8698621f802c0d9f9a3c3c295c810748fb048115c186ec\n"
           "root:4813494d137e1631bba301d5acab6e7bb7aa74ce1185d456565ef51d737677b2\n"
           "chat:$6$chatsalt$SSg7o/HkuCJkAD0kxguRfRyGrBY5OYsmkHH45oEzCo1mdsZB9QWbTF04/"
           "bnlvlI6UrWtcqbEfBnuGqWPDra4m1:"
           "31e06f7d89feb99a0e6c0affe198748c3bb5bef5e3cc92d95cb9e996197d3fc3\n";
    const std::string text = "security.password_file = \"" + folder_.Path("passwords") + "\"\n" +
                             more + "[[users]]\nname = \"guest\"\n[[users]]\nname = \"root\"\n" +
                             AllRights(R"([">"])") +
                             "[[users]]\nname = \"chat\"\ndeny_publish = [\"rooms.staff\"]\n" +
                             chat_more + AllRights(chat_topics);
    const StatusOr<config::Config> config = config::LoadText(text, "users.toml", {});
    ASSERT_TRUE(config.ok()) << config.status();
    const auto take = api_.authenticator.Prepare(*config);
    ASSERT_TRUE(take.ok()) << take.status();
    (*take)();
  }

  // Passwords that wait to be checked.
  size_t waiting() const { return api_.checks.size(); }
  void CheckPasswords() { api_.CheckPasswords(); }

 private:
  static std::string AllRights(const std::string& topics) {
    std::string text;
    for (const char* right : {"publish", "subscribe", "read", "operate", "administer"}) {
      text += std::string(right) + " = " + topics + "\n";
    }
    return text;
  }

  TempFolder folder_;
  SystemClock clock_;
  std::optional<ApiContext> own_;
  ApiContext& api_;
};

}  // namespace belfry::test
