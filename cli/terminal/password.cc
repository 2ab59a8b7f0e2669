// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/password.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <string_view>

#include "cli/terminal/interrupt.h"
#include "cli/text/text.h"
#include "cli/text/text_lines.h"
#include "common/setting_file.h"

namespace belfry::cli {
namespace {

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

// `name` is the file's name in error messages.
StatusOr<std::string> FirstLine(std::FILE* file, std::string_view name) {
  TextLines lines(file, /*raw=*/false);
  std::string line;
  if (lines.Next(line) && !line.empty()) return line;
  if (!lines.problem().empty()) {
    return InvalidArgument(fmt::format("{} {}", name, lines.problem()));
  }
  return InvalidArgument(
      fmt::format("{} contains no password; put the password on the first line", name));
}

void Show(int terminal, std::string_view text) {
  [[maybe_unused]] const ssize_t written = write(terminal, text.data(), text.size());
}

// Turns off the terminal's echo for the lifetime of the object.
class EchoGuard {
 public:
  explicit EchoGuard(int terminal) : terminal_(terminal) {
    tcgetattr(terminal, &before_);
    termios no_echo = before_;
    no_echo.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(terminal, TCSAFLUSH, &no_echo);
  }
  ~EchoGuard() {
    tcsetattr(terminal_, TCSAFLUSH, &before_);
    Show(terminal_, "\n");  // Enter was not echoed either.
  }
  EchoGuard(const EchoGuard&) = delete;
  EchoGuard& operator=(const EchoGuard&) = delete;

 private:
  const int terminal_;
  termios before_ = {};
};

// Returns false if a signal asks the program to end.
bool ReadLine(int terminal, std::string& line) {
  Interrupt interrupt(/*terminal=*/true);
  interrupt.WatchInput(terminal);
  const EchoGuard no_echo(terminal);
  bool more = true;
  while (more) {
    const Interrupt::Cause cause = interrupt.Wait(std::nullopt);
    if (cause == Interrupt::Cause::kSignal) break;
    if (cause != Interrupt::Cause::kInput) continue;
    char typed[256];
    const ssize_t got = read(terminal, typed, sizeof typed);
    line.append(typed, got > 0 ? static_cast<size_t>(got) : 0);
    more = got > 0 && line.back() != '\n';
  }
  const bool ending = interrupt.Ending();
  interrupt.LetSignalsEnd();
  return !ending;
}

StatusOr<std::string> Ask(const std::string& user) {
  const int terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (terminal < 0) {
    return InvalidArgument(
        "--user needs a password, but there is no terminal to prompt on; pass --password-file "
        "FILE, or - for standard input");
  }
  Show(terminal, fmt::format("Password for {}: ", TerminalText(user)));
  std::string line;
  const bool typed = ReadLine(terminal, line);
  close(terminal);
  if (!typed) raise(SIGINT);
  while (line.ends_with('\n') || line.ends_with('\r')) line.pop_back();
  if (line.empty())
    return InvalidArgument("no password entered; enter one, or pass --password-file");
  return line;
}

}  // namespace

StatusOr<std::string> ReadPassword(const GlobalOptions& global) {
  if (global.user.empty()) return "";
  if (global.has_password) return global.password;
  if (global.password_file.empty()) return Ask(global.user);
  if (global.password_file == "-") return FirstLine(stdin, "standard input");
  const std::string name = TerminalText(ShownPath(global.password_file));
  const std::unique_ptr<std::FILE, CloseFile> file(std::fopen(global.password_file.c_str(), "rb"));
  if (file == nullptr) {
    return NotFound(fmt::format("cannot read {}; check the path and its permissions", name));
  }
  return FirstLine(file.get(), name);
}

}  // namespace belfry::cli
