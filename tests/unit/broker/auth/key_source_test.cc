// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/key_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "tests/support/key_server.h"
#include "tests/support/log_lines.h"
#include "tests/support/raw_listener.h"
#include "tests/support/temp_folder.h"
#include "tests/support/token_key.h"

namespace belfry::auth {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using test::JwksOf;
using test::TokenKey;
using testing::HasSubstr;

class KeySourceTest : public testing::Test {
 protected:
  std::unique_ptr<KeySource> Open(const std::string& keys) {
    auto source = KeySource::Open("https://login.example", keys, log_, clock_);
    EXPECT_TRUE(source.ok()) << source.status();
    return source.ok() ? *std::move(source) : nullptr;
  }
  std::string WhyNotOpen(const std::string& keys) {
    return MessageOf(KeySource::Open("https://login.example", keys, log_, clock_).status());
  }
  Status Verify(KeySource& source, const TokenKey& key) const {
    const auto token = Jwt::Parse(key.Sign(
        R"({"iss":"https://login.example","aud":"belfry","sub":"chat","exp":1900000000})"));
    return token.ok() ? source.Verify(*token, {"belfry"}).status() : token.status();
  }
  StatusCode CodeOf(KeySource& source, const TokenKey& key) const {
    return Verify(source, key).code();
  }
  static void Reload(KeySource& source) {
    const auto take = source.PrepareReload();
    ASSERT_TRUE(take.ok()) << take.status();
    (*take)();
  }
  static void WaitUntil(const std::function<bool()>& holds) {
    const auto deadline = std::chrono::steady_clock::now() + seconds(60);
    while (!holds() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    ASSERT_TRUE(holds());
  }

  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kDebug, observability::LogFormat::kText,
                          lines_.Writer()};
  const TokenKey old_{"ES256", "old"};
  const TokenKey new_{"EdDSA", "new"};
};

class KeySourceOfFile : public KeySourceTest {
 protected:
  void Write(const std::string& text) { std::ofstream(path_, std::ios::trunc) << text; }

  const test::TempFolder folder_;
  const std::string path_ = folder_.Path("jwks.json");
};

TEST_F(KeySourceOfFile, FollowsReloads) {
  Write(JwksOf({old_}));
  const auto source = Open(path_);
  ASSERT_NE(source, nullptr);
  EXPECT_TRUE(Verify(*source, old_).ok());
  Write(JwksOf({new_}));
  EXPECT_TRUE(Verify(*source, old_).ok()) << "not before the reload";
  Reload(*source);
  EXPECT_TRUE(Verify(*source, new_).ok());
  EXPECT_EQ(CodeOf(*source, old_), StatusCode::kUnauthenticated);
  EXPECT_THAT(MessageOf(Verify(*source, old_)), HasSubstr("the key \"old\""));
}

TEST_F(KeySourceOfFile, KeepsTheOldKeysWhenTheNewOnesAreBad) {
  Write(JwksOf({old_}));
  const auto source = Open(path_);
  ASSERT_NE(source, nullptr);
  for (const std::string& text : {std::string("{"), JwksOf({}), std::string(2 << 20, ' ')}) {
    Write(text);
    EXPECT_THAT(MessageOf(source->PrepareReload().status()),
                HasSubstr("issuers.keys = \"" + path_));
  }
  std::filesystem::remove(path_);
  EXPECT_THAT(MessageOf(source->PrepareReload().status()), HasSubstr("No such file"));
  EXPECT_TRUE(Verify(*source, old_).ok());
}

TEST_F(KeySourceOfFile, SaysWhatIsWrongAtStart) {
  EXPECT_THAT(WhyNotOpen(path_), HasSubstr("No such file"));
  EXPECT_THAT(WhyNotOpen(folder_.path()), HasSubstr("Is a directory"));
  EXPECT_THAT(WhyNotOpen("http://login.example/keys"), HasSubstr("use https://"));
  Write("\xef\xbb\xbf" + JwksOf({old_}));
  EXPECT_NE(Open(path_), nullptr) << "as some editors save it";
}

class KeySourceOfWeb : public KeySourceTest {
 protected:
  void Pass(Duration time) { clock_.Advance(time); }

  test::KeyServer server_;
};

TEST_F(KeySourceOfWeb, FetchesAtStart) {
  server_.Serve(JwksOf({old_}));
  const auto source = Open(server_.address());
  ASSERT_NE(source, nullptr);
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  EXPECT_EQ(server_.asked(), 1);
  // The line is written after the keys are in force.
  WaitUntil([&] {
    return lines_.Count("fetched the keys of an issuer issuer=https://login.example keys=1") == 1;
  });
}

TEST_F(KeySourceOfWeb, FetchesNewKeysWhenATokenNamesOne) {
  server_.Serve(JwksOf({old_}));
  const auto source = Open(server_.address());
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  server_.Serve(JwksOf({new_}));
  // Not at once: it was only just asked.
  EXPECT_EQ(CodeOf(*source, new_), StatusCode::kUnavailable);
  EXPECT_EQ(server_.asked(), 1);
  Pass(minutes(1));
  WaitUntil([&] { return Verify(*source, new_).ok(); });
  EXPECT_EQ(server_.asked(), 2);
  EXPECT_FALSE(Verify(*source, old_).ok()) << "the issuer has withdrawn it";
}

TEST_F(KeySourceOfWeb, RefusesForGoodWhatNewKeysDoNotCure) {
  server_.Serve(JwksOf({old_}));
  const auto source = Open(server_.address());
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  Pass(seconds(1));
  const TokenKey stranger("ES256", "stranger");
  const std::string why = MessageOf(Verify(*source, stranger));
  EXPECT_THAT(why, HasSubstr("the key \"stranger\""));
  EXPECT_THAT(why, HasSubstr("try again"));
  Pass(minutes(1));
  WaitUntil([&] { return CodeOf(*source, stranger) == StatusCode::kUnauthenticated; });
  EXPECT_EQ(server_.asked(), 2);
}

TEST_F(KeySourceOfWeb, FetchesAtAReload) {
  server_.Serve(JwksOf({old_}));
  const auto source = Open(server_.address());
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  server_.Serve(JwksOf({new_}));
  Reload(*source);
  WaitUntil([&] { return Verify(*source, new_).ok(); });
}

TEST_F(KeySourceOfWeb, KeepsTheOldKeysAndWarnsWhenThereAreNoNewOnes) {
  server_.Serve(JwksOf({old_}));
  const auto source = Open(server_.address());
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  const std::string answers[] = {"HTTP/1.1 500 Internal Server Error\r\n\r\n",
                                 "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\n{\"keys\":[]}",
                                 "HTTP/1.1 200 OK\r\n\r\n" + std::string(2 << 20, 'k')};
  const char* const causes[] = {"500 Internal Server Error", "it is empty", "sent more than 1MiB"};
  for (size_t i = 0; i < std::size(answers); ++i) {
    server_.Say(answers[i]);
    Pass(minutes(10));
    Reload(*source);
    WaitUntil([&] { return lines_.Count(causes[i]) > 0; });
    EXPECT_TRUE(Verify(*source, old_).ok());
  }
  for (const std::string& line : lines_.All()) {
    if (line.find("WARN") == std::string::npos) continue;
    EXPECT_THAT(line, HasSubstr("the old keys stay in effect"));
    EXPECT_THAT(line, HasSubstr("issuer=https://login.example"));
    EXPECT_THAT(line, HasSubstr("fix issuers.keys"));
  }
  server_.Serve(JwksOf({new_}));
  Pass(minutes(10));
  Reload(*source);
  WaitUntil([&] { return Verify(*source, new_).ok(); });
}

TEST_F(KeySourceOfWeb, TriesAgainUntilThereAreKeys) {
  const auto source = Open(server_.address());
  WaitUntil([&] { return lines_.Count("so its tokens are refused") == 1; });
  EXPECT_THAT(MessageOf(Verify(*source, old_)), HasSubstr("have not been fetched yet"));
  EXPECT_EQ(CodeOf(*source, old_), StatusCode::kUnavailable);
  server_.Serve(JwksOf({old_}));
  WaitUntil([&] {
    Pass(seconds(1));
    return Verify(*source, old_).ok();
  });
}

TEST_F(KeySourceOfWeb, NeverWaitsForItsServer) {
  test::RawListener silent({.bytes = ""});
  const auto source = Open("http://127.0.0.1:" + std::to_string(silent.port()));
  WaitUntil([&] { return silent.accepted() == 1; });
  EXPECT_EQ(CodeOf(*source, old_), StatusCode::kUnavailable);
  // Its end breaks the request off.
}

TEST_F(KeySourceOfWeb, IsSafeWhileKeysChange) {
  server_.Serve(JwksOf({old_, new_}));
  const auto source = Open(server_.address());
  WaitUntil([&] { return Verify(*source, old_).ok(); });
  std::atomic<bool> done = false;
  std::thread asker([&] {
    while (!done) EXPECT_TRUE(Verify(*source, old_).ok());
  });
  const TokenKey stranger("ES256", "stranger");
  for (int i = 0; i < 20; ++i) {
    const int asked = server_.asked();
    Pass(minutes(1));
    EXPECT_FALSE(Verify(*source, stranger).ok());
    WaitUntil([&] { return server_.asked() > asked; });
  }
  done = true;
  asker.join();
}

}  // namespace
}  // namespace belfry::auth
