// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/crash_counter.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <vector>

#include "broker/store/files/file_bytes.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

// Not by time(), which can be some milliseconds behind the clock that the counter reads.
int64_t Now() {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec;
}

// A process that opens the counter and ends as `end` does; how it ended.
template <class End>
int StatusOfAChild(const std::string& folder, End&& end) {
  const pid_t child = fork();
  if (child == 0) {
    if (!CrashCounter::Open(folder, Now()).ok()) _exit(9);
    end();
    _exit(0);
  }
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return status;
}

int Recent(const std::string& folder, int64_t now) {
  const auto counter = CrashCounter::Open(folder, now);
  EXPECT_TRUE(counter.ok()) << counter.status();
  return counter.ok() ? counter->recent() : -1;
}

TEST(CrashCounter, CountsAbortsAndNothingElse) {
  test::TempFolder folder;
  for (int aborts = 1; aborts <= 3; ++aborts) {
    const int status = StatusOfAChild(folder.path(), [] { std::abort(); });
    ASSERT_TRUE(WIFSIGNALED(status));
    EXPECT_EQ(WTERMSIG(status), SIGABRT) << "the process still ends by the signal";
    EXPECT_EQ(Recent(folder.path(), Now()), aborts);
  }
  EXPECT_TRUE(CrashCounter::Open(folder.path(), Now())->too_many());
  StatusOfAChild(folder.path(), [] { kill(getpid(), SIGKILL); });
  StatusOfAChild(folder.path(), [] { kill(getpid(), SIGTERM); });
  StatusOfAChild(folder.path(), [] {});
  EXPECT_EQ(Recent(folder.path(), Now()), 3);
}

// What a start whose store cannot be opened is answered.
bool MayEndStart(const std::string& folder, int64_t now) {
  const auto counter = CrashCounter::Open(folder, now);
  return counter.ok() && counter->MayEndStart(now);
}

TEST(CrashCounter, TheThirdStartThatFailsIsToGoOn) {
  test::TempFolder folder;
  const int64_t now = Now();
  EXPECT_TRUE(MayEndStart(folder.path(), now));
  EXPECT_TRUE(MayEndStart(folder.path(), now + 1));
  EXPECT_FALSE(MayEndStart(folder.path(), now + 2));
  EXPECT_FALSE(CrashCounter::Open(folder.path(), now + 2)->too_many())
      << "the store did not end the process, and may be tried at each start";
  EXPECT_TRUE(MayEndStart(folder.path(), now + 61)) << "after a minute it begins again";
}

TEST(CrashCounter, AbortsAndFailedStartsCountTogether) {
  test::TempFolder folder;
  StatusOfAChild(folder.path(), [] { std::abort(); });
  EXPECT_TRUE(MayEndStart(folder.path(), Now()));
  EXPECT_FALSE(MayEndStart(folder.path(), Now()));
}

TEST(CrashCounter, ASignalFromOutsideEndsTheProcess) {
  test::TempFolder folder;
  const int status = StatusOfAChild(folder.path(), [] { kill(getpid(), SIGABRT); });
  ASSERT_TRUE(WIFSIGNALED(status)) << "as the watchdog of systemd sends it";
  EXPECT_EQ(WTERMSIG(status), SIGABRT);
  EXPECT_EQ(Recent(folder.path(), Now()), 1);
}

TEST(CrashCounter, ForgetsAfterAMinute) {
  test::TempFolder folder;
  StatusOfAChild(folder.path(), [] { std::abort(); });
  const int64_t now = Now();
  EXPECT_EQ(Recent(folder.path(), now + 50), 1);
  EXPECT_EQ(Recent(folder.path(), now - 3600), 0) << "a time to come is a clock that was wrong";
  EXPECT_EQ(std::filesystem::file_size(folder.path() + "/crashes"), 0u)
      << "and the file is begun anew";
  StatusOfAChild(folder.path(), [] { std::abort(); });
  EXPECT_EQ(Recent(folder.path(), Now() + 61), 0);
}

TEST(CrashCounter, CountsFailuresThatFollowEachOther) {
  test::TempFolder folder;
  const int64_t now = Now();
  const auto recent = [&](std::vector<int64_t> ago) {
    std::ofstream file(folder.path() + "/crashes");
    for (const int64_t seconds : ago) file << fmt::format("abort {:020}\n", now - seconds);
    file.close();
    return Recent(folder.path(), now);
  };
  EXPECT_EQ(recent({580, 290, 1}), 3) << "a disk may take minutes to fail a write";
  EXPECT_EQ(recent({700, 301, 1}), 1) << "meanwhile it worked";
  EXPECT_EQ(recent({120, 90, 60}), 0) << "it is over";
}

TEST(CrashCounter, PassesOverWhatIsNoLineOfIts) {
  test::TempFolder folder;
  std::ofstream(folder.path() + "/crashes") << std::string(1000, 'x') << "\nabort 12\nabort";
  EXPECT_EQ(Recent(folder.path(), Now()), 0);
}

TEST(CrashCounter, RefusesAFolderThatIsNotItsOwn) {
  test::TempFolder folder;
  std::filesystem::create_directory(folder.path() + "/theirs");
  std::filesystem::create_symlink(folder.path() + "/theirs", folder.path() + "/link");
  const auto by_link = CrashCounter::Open(folder.path() + "/link", Now());
  ASSERT_FALSE(by_link.ok());
  EXPECT_THAT(MessageOf(by_link.status()), testing::HasSubstr("node.runtime_dir"));
  std::ofstream(folder.path() + "/file") << "x";
  EXPECT_FALSE(CrashCounter::Open(folder.path() + "/file", Now()).ok());
}

TEST(CrashCounter, ACleanStopLeavesNothingAmongTemporaryFiles) {
  test::TempFolder temporary;
  setenv("TMPDIR", temporary.path().c_str(), 1);
  const std::string folder = RuntimeDirectory("", "data");
  EXPECT_EQ(Recent(folder, Now()), 0);
  CrashCounter::TidyUp(folder, "data", Now());
  EXPECT_FALSE(std::filesystem::exists(folder));

  StatusOfAChild(folder, [] { std::abort(); });
  CrashCounter::TidyUp(folder, "data", Now());
  EXPECT_EQ(Recent(folder, Now()), 1) << "what counts stays";
  CrashCounter::TidyUp(folder, "data", Now() + 61);
  EXPECT_FALSE(std::filesystem::exists(folder));

  const std::string configured = temporary.Path("configured");
  EXPECT_EQ(Recent(configured, Now()), 0);
  CrashCounter::TidyUp(configured, "data", Now());
  EXPECT_TRUE(std::filesystem::exists(configured));
  unsetenv("TMPDIR");
}

TEST(RuntimeDirectory, IsConfiguredOrGivenOrTemporary) {
  EXPECT_EQ(RuntimeDirectory("/run/mine", "data"), "/run/mine");
  setenv("RUNTIME_DIRECTORY", "/run/belfry:/run/other", 1);
  EXPECT_EQ(RuntimeDirectory("", "data"), "/run/belfry");
  unsetenv("RUNTIME_DIRECTORY");
  const std::string one = RuntimeDirectory("", "one");
  EXPECT_THAT(one, testing::HasSubstr("/belfry-"));
  EXPECT_EQ(one, RuntimeDirectory("", "./one"));
  EXPECT_NE(one, RuntimeDirectory("", "two"));
}

}  // namespace
}  // namespace belfry::store
