// SPDX-License-Identifier: Apache-2.0
//
// An application beside the brokers, which a test kills and freezes. It ends with the test, however
// that ends.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "tests/support/places.h"

namespace belfry::test {

class TestProgram {
 public:
  // `words`: a program of the build, and its arguments. `output`: a file. `where`: Town::Beside.
  TestProgram(std::vector<std::string> words, const std::string& output,
              const std::vector<std::string>& where = {}) {
    words.front() = ProgramPath(words.front());
    words.insert(words.begin(), {"/usr/bin/setpriv", "--pdeathsig", "KILL"});
    words.insert(words.begin(), where.begin(), where.end());
    std::vector<char*> argv;
    argv.reserve(words.size() + 1);
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, output.c_str(), O_WRONLY | O_CREAT, 0600);
    EXPECT_EQ(posix_spawn(&pid_, argv[0], &actions, nullptr, argv.data(), environ), 0);
    posix_spawn_file_actions_destroy(&actions);
  }
  // As kill -9.
  ~TestProgram() {
    if (pid_ == 0) return;
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  TestProgram(const TestProgram&) = delete;
  TestProgram& operator=(const TestProgram&) = delete;

  void Signal(int signal) const {
    if (pid_ != 0) kill(pid_, signal);
  }

 private:
  pid_t pid_ = 0;
};

}  // namespace belfry::test
