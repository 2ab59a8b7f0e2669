// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/tls_reloader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "tests/support/test_certificates.h"
#include "tests/support/tls_handshake.h"

namespace belfry::auth {
namespace {

using test::CertificateFiles;
using test::TestCertificates;

class TlsReload : public testing::Test {
 protected:
  std::string ServerName(SSL_CTX* context) {
    return test::Handshake(context, {.trusted_ca = ca_.cert}).server_name;
  }
  static Status Reload(TlsReloader& reloader, const rpc::TlsFiles& files) {
    const auto take_over = reloader.Prepare(files);
    if (take_over.ok()) (*take_over)();
    return take_over.status();
  }

  TestCertificates folder_;
  CertificateFiles ca_ = folder_.MakeAuthority("ca");
  CertificateFiles old_ = folder_.Issue(ca_, "old");
  CertificateFiles new_ = folder_.Issue(ca_, "new");
};

TEST_F(TlsReload, UsesNewFilesForNewConnectionsOnly) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  const std::shared_ptr<SSL_CTX> before = reloader.Current();
  ASSERT_TRUE(Reload(reloader, {new_.cert, new_.key, ""}).ok());
  EXPECT_EQ(ServerName(reloader.Current().get()), "new");
  EXPECT_EQ(ServerName(before.get()), "old") << "a connection keeps what it began with";
}

TEST_F(TlsReload, ReadsTheSamePathsAnew) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  std::filesystem::rename(new_.cert, old_.cert);
  std::filesystem::rename(new_.key, old_.key);
  ASSERT_TRUE(Reload(reloader, {old_.cert, old_.key, ""}).ok());
  EXPECT_EQ(ServerName(reloader.Current().get()), "new");
}

TEST_F(TlsReload, KeepsTheOldFilesWhenTheNewOnesAreBad) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  const std::shared_ptr<SSL_CTX> before = reloader.Current();
  // Half of an exchange: the certificate is new, the key still old.
  EXPECT_THAT(MessageOf(Reload(reloader, {new_.cert, old_.key, ""})),
              testing::HasSubstr("is not the key of the certificate"));
  EXPECT_FALSE(Reload(reloader, {folder_.Write("empty.pem", ""), new_.key, ""}).ok());
  EXPECT_FALSE(Reload(reloader, {new_.cert, new_.key, folder_.Path("none.pem")}).ok());
  EXPECT_EQ(reloader.Current(), before);
}

TEST_F(TlsReload, WhatIsReadIsNotInForceYet) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  const auto take_over = reloader.Prepare({new_.cert, new_.key, ""});
  ASSERT_TRUE(take_over.ok());
  EXPECT_EQ(ServerName(reloader.Current().get()), "old");
  (*take_over)();
  EXPECT_EQ(ServerName(reloader.Current().get()), "new");
}

TEST_F(TlsReload, DoesNotTurnTlsOn) {
  TlsReloader reloader;
  ASSERT_TRUE(Reload(reloader, {new_.cert, new_.key, ""}).ok());
  EXPECT_FALSE(reloader.on());
  EXPECT_FALSE(reloader.Source());
}

TEST_F(TlsReload, RefusesBadFilesAtStart) {
  EXPECT_FALSE(TlsReloader().Open({old_.cert, new_.key, ""}).ok());
}

TEST_F(TlsReload, IsSafeWhileOthersAsk) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  std::atomic<bool> done = false;
  std::thread asker([&] {
    while (!done) EXPECT_NE(reloader.Current(), nullptr);
  });
  for (int i = 0; i < 20; ++i) {
    const CertificateFiles& files = i % 2 == 0 ? new_ : old_;
    EXPECT_TRUE(Reload(reloader, {files.cert, files.key, ""}).ok());
  }
  done = true;
  asker.join();
}

TEST_F(TlsReload, RenewsOnceThePairIsWholeAndAtRest) {
  TlsReloader reloader;
  ASSERT_EQ(reloader.Open({old_.cert, old_.key, ""}), Status());
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(reloader.Renew().value());
  std::filesystem::rename(new_.cert, old_.cert);
  EXPECT_FALSE(reloader.Renew().value());
  EXPECT_FALSE(reloader.Renew().ok());
  std::filesystem::rename(new_.key, old_.key);
  EXPECT_FALSE(reloader.Renew().value());
  EXPECT_EQ(ServerName(reloader.Current().get()), "old");
  EXPECT_TRUE(reloader.Renew().value());
  EXPECT_EQ(ServerName(reloader.Current().get()), "new");
  EXPECT_FALSE(reloader.Renew().value());
}

}  // namespace
}  // namespace belfry::auth
