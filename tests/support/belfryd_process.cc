// SPDX-License-Identifier: Apache-2.0
#include "tests/support/belfryd_process.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <regex>
#include <sstream>

extern char** environ;

namespace belfry::test {
namespace {

pid_t Spawn(const std::vector<std::string>& arguments, const std::string& out_path,
            const std::string& err_path) {
  std::vector<std::string> words = arguments;
  words[0] = ProgramPath(words[0]);
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
  const int flags = O_WRONLY | O_CREAT | O_APPEND;
  posix_spawn_file_actions_addopen(&actions, 1, out_path.c_str(), flags, 0600);
  posix_spawn_file_actions_addopen(&actions, 2, err_path.c_str(), flags, 0600);
  pid_t pid = -1;
  const int error = posix_spawn(&pid, argv[0], &actions, nullptr, argv.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  EXPECT_EQ(error, 0) << argv[0] << ": " << std::strerror(error);
  return pid;
}

int StatusOf(int status) {
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

}  // namespace

std::string ReadFile(const std::string& path) {
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

bool WaitFor(const std::function<bool()>& condition, std::chrono::seconds at_most) {
  const auto end = std::chrono::steady_clock::now() + at_most;
  // A timed wait on a condition variable that nobody notifies: the look repeats every 5 ms.
  std::mutex mutex;
  std::condition_variable never;
  std::unique_lock lock(mutex);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    never.wait_for(lock, std::chrono::milliseconds(5));
  }
  return true;
}

ProgramResult RunProgram(const std::vector<std::string>& arguments, std::chrono::seconds at_most) {
  TempFolder folder;
  ProgramResult result;
  const pid_t pid = Spawn(arguments, folder.Path("out"), folder.Path("err"));
  if (pid <= 0) return result;
  int status = 0;
  const bool ended = WaitFor([&] { return waitpid(pid, &status, WNOHANG) == pid; }, at_most);
  if (!ended) {
    ADD_FAILURE() << arguments[0] << " did not end in time";
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
  }
  result.exit_status = StatusOf(status);
  result.out = ReadFile(folder.Path("out"));
  result.err = ReadFile(folder.Path("err"));
  return result;
}

BelfrydProcess::BelfrydProcess(std::vector<std::string> arguments,
                               std::vector<std::string> launcher)
    : arguments_(std::move(arguments)), launcher_(std::move(launcher)) {
  Start();
}

BelfrydProcess::~BelfrydProcess() { Kill(); }

void BelfrydProcess::Start() {
  Launch();
  ASSERT_TRUE(WaitUntilServing()) << log();
}

void BelfrydProcess::Launch() {
  const std::string ports_path = folder_.Path("ports");
  std::filesystem::remove(ports_path);
  ended_.reset();
  std::vector<std::string> words = launcher_;
  for (const std::string& word :
       {ProgramPath("belfryd"), std::string("--set"),
        "listen.grpc=127.0.0.1:" + std::to_string(held_grpc_port_.number()), std::string("--set"),
        "listen.http=127.0.0.1:" + std::to_string(held_http_port_.number()), std::string("--set"),
        "listen.peer=127.0.0.1:" + std::to_string(held_peer_port_.number()),
        std::string("--ports-file"), ports_path}) {
    words.push_back(word);
  }
  words.insert(words.end(), arguments_.begin(), arguments_.end());
  pid_ = Spawn(words, folder_.Path("log"), folder_.Path("log"));
}

bool BelfrydProcess::WaitUntilServing() {
  const std::string ports_path = folder_.Path("ports");
  WaitFor([&] { return std::filesystem::exists(ports_path) || Ended(); });
  if (Ended() || !std::filesystem::exists(ports_path)) return false;
  const std::string ports = ReadFile(ports_path);
  std::smatch match;
  if (!std::regex_search(ports, match,
                         std::regex(R"re("grpc":(\d+),"peer":(?:\d+|null),"http":(\d+|null))re"))) {
    ADD_FAILURE() << ports;
    return false;
  }
  grpc_port_ = std::stoi(match[1]);
  http_port_ = match[2] == "null" ? 0 : std::stoi(match[2]);
  return true;
}

bool BelfrydProcess::Ended() {
  if (ended_) return true;
  int status = 0;
  if (pid_ <= 0 || waitpid(pid_, &status, WNOHANG) != pid_) return false;
  ended_ = status;
  return true;
}

void BelfrydProcess::Signal(int signal) { ASSERT_EQ(kill(pid_, signal), 0); }

int BelfrydProcess::Wait(std::chrono::seconds at_most) {
  const bool ended = WaitFor([&] { return Ended(); }, at_most);
  EXPECT_TRUE(ended) << "belfryd did not end in time";
  if (!ended) return -1;
  pid_ = -1;
  return StatusOf(*ended_);
}

void BelfrydProcess::Kill() {
  if (pid_ <= 0) return;
  if (!Ended()) {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  pid_ = -1;
}

}  // namespace belfry::test
