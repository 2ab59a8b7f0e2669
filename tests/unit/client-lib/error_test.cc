// SPDX-License-Identifier: Apache-2.0
#include "belfry/error.h"

#include <gtest/gtest.h>

#include "belfry/publish.h"
#include "client-lib/src/make_error.h"
#include "common/error_code.h"

namespace belfry::client {
namespace {

TEST(Error, IsTrueWhenThereIsOne) {
  EXPECT_FALSE(Error());
  EXPECT_TRUE(Error().ok());
  const Error timeout = MakeError(ErrorCode::kTimeout);
  EXPECT_TRUE(timeout);
  EXPECT_TRUE(timeout.retryable);
  EXPECT_FALSE(timeout.text.empty());
}

TEST(Error, CodesCausesAndKindsHaveNames) {
  EXPECT_STREQ(ToString(Error::kNoKeys), "NO_KEYS");
  EXPECT_EQ(ToString(Error{.code = 99, .text = "new"}), "UNKNOWN_CODE: new");
  EXPECT_STREQ(ToString(GapCause::kLocalOverflow), "local_overflow");
  EXPECT_STREQ(ToString(PublishResult::Kind::kFailed), "failed");
}

TEST(Error, AStatusTextNamesItsCode) {
  const Error named = FromStatusText("VERSION_MISMATCH: upgrade: the client");
  EXPECT_EQ(named.code, Error::kVersionMismatch);
  EXPECT_EQ(named.text, "upgrade: the client");
  EXPECT_FALSE(named.retryable);
  for (const char* text :
       {"Connection reset", "UNKNOWN_CODE: x", "TIMEOUT: x", ": x", "", "A: b"}) {
    const Error other = FromStatusText(text);
    EXPECT_EQ(other.code, Error::kConnectionLost) << text;
    EXPECT_EQ(other.text, text);
  }
}

}  // namespace
}  // namespace belfry::client
