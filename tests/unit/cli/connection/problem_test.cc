// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "cli/connection/admin_problem.h"
#include "cli/connection/connect_problem.h"

namespace belfry::cli {
namespace {

GlobalOptions Servers() {
  GlobalOptions global;
  global.servers = {"a:1", "b:2"};
  return global;
}

TEST(ConnectProblem, NobodyIsThere) {
  EXPECT_EQ(ConnectProblem(Servers(), Error()),
            "cannot reach a:1,b:2; start the broker or check --server");
  EXPECT_EQ(ConnectProblem(Servers(), {.code = Error::kConnectionLost, .text = "refused\x1b"}),
            "cannot reach a:1,b:2 (refused\\x1b); start the broker or check --server");
  EXPECT_EQ(ConnectProblem(Servers(), {.code = Error::kHeartbeatTimeout, .text = "silent"}),
            "cannot reach a:1,b:2 (silent); start the broker or check --server");
}

TEST(ConnectProblem, WhoIsThereRefuses) {
  EXPECT_EQ(ConnectProblem(Servers(), {.code = Error::kNodeMemory,
                                       .text = "near its limit; try again later",
                                       .retryable = true}),
            "a:1,b:2 refused the connection (NODE_MEMORY): near its limit; try again later");
  EXPECT_EQ(ConnectProblem(Servers(),
                           {.code = Error::kShuttingDown, .text = "stopping", .retryable = true}),
            "a:1,b:2 refused the connection (SHUTTING_DOWN): stopping; try again later");
  EXPECT_EQ(
      ConnectProblem(Servers(), {.code = Error::kStaleIncarnation, .text = "older"}),
      "a:1,b:2 refused the connection (STALE_INCARNATION): older; see docs/reference/errors.md");
}

TEST(ConnectProblem, ALoginIsRefused) {
  EXPECT_EQ(
      ConnectProblem(Servers(), {.code = Error::kUnauthenticated, .text = "who?"}),
      "a:1,b:2 refused the connection (UNAUTHENTICATED): who?; check --user and the password, or "
      "--token-file");
  EXPECT_EQ(ConnectProblem(Servers(), {.code = Error::kPermissionDenied, .text = "not you"}),
            "a:1,b:2 refused the connection (PERMISSION_DENIED): not you; belfry whoami shows your "
            "permissions");
}

TEST(AdminProblem, SaysWhatToDo) {
  EXPECT_EQ(AdminProblem(AsAnswer(Unavailable("a:1: the node is joining"))),
            "a:1: the node is joining; try again, or check belfry status");
  EXPECT_EQ(AdminProblem(Unavailable("a:1: refused")),
            "no response (a:1: refused); start the broker or check --server");
  EXPECT_EQ(AdminProblem(Unavailable("a:1: reset; does it speak TLS?")),
            "no response (a:1: reset); does it speak TLS?");
  EXPECT_EQ(AdminProblem(NotFound("a:1: no session; it may have ended")),
            "a:1: no session; it may have ended");
  EXPECT_EQ(AdminProblem(Internal("a:1: odd")), "a:1: odd; check the broker's log");
  EXPECT_EQ(AdminProblem(MakeStatus(StatusCode::kUnauthenticated, "a:1: who?")),
            "a:1: who?; check --user and the password, or --token-file");
  EXPECT_EQ(AdminProblem(MakeStatus(StatusCode::kPermissionDenied, "a:1: not you")),
            "a:1: not you; belfry whoami shows your permissions");
  EXPECT_NE(AdminProblem(Unimplemented("a:1: what?")).find("older"), std::string::npos);
  EXPECT_EQ(AdminProblem(Unimplemented("a:1: what?; ask b:1")), "a:1: what?; ask b:1");
}

TEST(ConnectFailure, IsTheReasonAndWhatItMeans) {
  EXPECT_EQ(ConnectFailure("a:1: Connection refused", false), "a:1: Connection refused");
  EXPECT_EQ(ConnectFailure("a:1: Connection reset by peer", false),
            "a:1: Connection reset by peer; if the broker uses TLS on this port, pass --tls-ca");
  EXPECT_NE(ConnectFailure("a:1: the server closed the connection", true)
                .find("connection; the broker may need a client certificate"),
            std::string::npos);
  EXPECT_NE(ConnectFailure("a:1: its certificate is refused", true).find("--tls-ca"),
            std::string::npos);
  EXPECT_EQ(ConnectFailure("a:1: it speaks HTTP/1", false),
            "a:1: it speaks HTTP/1; set --server to the broker's listen.grpc address");
  EXPECT_EQ(ConnectFailure("stopping", true), "stopping") << "what a broker says stays";
}

}  // namespace
}  // namespace belfry::cli
