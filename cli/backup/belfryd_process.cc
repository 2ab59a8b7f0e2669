// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/belfryd_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <utility>

namespace belfry::cli {
namespace {

constexpr int kCannotRun = 127;

// Runs in the forked child, which may only call async-signal-safe functions.
[[noreturn]] void ExecChild(const char* program, char* const* words, char* const* environment,
                            int output, pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  // The parent may have exited before the prctl call.
  if (getppid() != parent) _exit(kCannotRun);
  dup2(output, STDOUT_FILENO);
  dup2(output, STDERR_FILENO);
  // The child inherits the parent's blocked signals, so unblock them.
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execve(program, words, environment);
  _exit(kCannotRun);
}

// BELFRYD_* and systemd's variables are meant for the production broker, not for this child.
std::vector<char*> EnvironmentWithoutSettings() {
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const bool is_of_service = text.starts_with("BELFRYD_") ||
                               text.starts_with("RUNTIME_DIRECTORY=") ||
                               text.starts_with("NOTIFY_SOCKET=");
    if (!is_of_service) variables.push_back(*variable);
  }
  variables.push_back(nullptr);
  return variables;
}

int ExitStatus(pid_t child) {
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status;
}

}  // namespace

StatusOr<BelfrydProcess> BelfrydProcess::Start(const std::vector<std::string>& options) {
  std::error_code unknown;
  std::string program =
      std::filesystem::read_symlink("/proc/self/exe", unknown).replace_filename("belfryd").string();
  if (access(program.c_str(), X_OK) != 0) {
    return Unavailable(fmt::format("cannot run {}: {}", program, std::strerror(errno)));
  }
  std::vector<std::string> texts = options;
  std::vector<char*> words = {program.data()};
  for (std::string& text : texts) words.push_back(text.data());
  words.push_back(nullptr);
  const std::vector<char*> environment = EnvironmentWithoutSettings();
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return Unavailable(std::strerror(errno));
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child == 0) ExecChild(program.c_str(), words.data(), environment.data(), ends[1], parent);
  const int error = errno;
  close(ends[1]);
  if (child > 0) return BelfrydProcess(child, ends[0]);
  close(ends[0]);
  return Unavailable(fmt::format("cannot run {}: {}", program, std::strerror(error)));
}

BelfrydProcess::BelfrydProcess(BelfrydProcess&& other) noexcept
    : child_(std::exchange(other.child_, 0)),
      output_(std::exchange(other.output_, -1)),
      output_text_(std::move(other.output_text_)) {}

BelfrydProcess::~BelfrydProcess() {
  if (child_ != 0) {
    kill(child_, SIGKILL);
    ExitStatus(child_);
  }
  if (output_ >= 0) close(output_);
}

bool BelfrydProcess::AwaitEnd(Interrupt& interrupt, Duration patience) {
  interrupt.WatchInput(output_);
  const Interrupt::Cause cause = interrupt.Wait(patience);
  interrupt.IgnoreInput();
  if (cause != Interrupt::Cause::kInput) return false;
  std::array<char, 4096> bytes;
  const ssize_t count = read(output_, bytes.data(), bytes.size());
  if (count > 0) output_text_.append(bytes.data(), static_cast<size_t>(count));
  return count <= 0;
}

bool BelfrydProcess::Succeeded() { return ExitStatus(std::exchange(child_, 0)) == 0; }

std::string BelfrydProcess::LastLine() const {
  std::string_view line = output_text_;
  while (line.ends_with('\n')) line.remove_suffix(1);
  line.remove_prefix(line.rfind('\n') + 1);
  constexpr std::string_view kName = "belfryd: ";
  if (line.starts_with(kName)) line.remove_prefix(kName.size());
  return line.empty() ? "belfryd exited without any output" : std::string(line);
}

}  // namespace belfry::cli
