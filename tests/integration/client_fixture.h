// SPDX-License-Identifier: Apache-2.0
//
// A real broker with key-value topics below "rooms", and clients of it.
//
// Threads: Confined to the test.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"

namespace belfry::test {

class ClientFixture : public testing::Test {
 protected:
  // Far more than anything here takes.
  static constexpr std::chrono::seconds kAmple{60};

  void SetUp() override {
    std::ofstream(folder_.Path("belfry.toml"))
        << "[[topics]]\nmatch = \"rooms.>\"\nreplay = \"memory\"\nkeys = 1000\n";
    broker_.emplace(std::vector<std::string>{"--config", folder_.Path("belfry.toml")});
  }
  std::unique_ptr<Client> Connected(ClientOptions options = {}, const std::string& address = "") {
    options.endpoints = {address.empty() ? broker_->address() : address};
    options.reconnect_backoff_max = std::chrono::milliseconds(100);
    auto client = Client::Create(std::move(options));
    EXPECT_TRUE(client->WaitUntilConnected(kAmple));
    return client;
  }
  int grpc_port() const { return broker_->grpc_port(); }

 private:
  const TempFolder folder_;
  std::optional<BelfrydProcess> broker_;
};

}  // namespace belfry::test
