// SPDX-License-Identifier: Apache-2.0
#include "broker/observability/logging.h"

#include <fmt/format.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmath>
#include <cstdlib>
#include <ctime>
#include <iterator>
#include <mutex>

#include "broker/observability/escape.h"
#include "broker/observability/line_writer.h"

namespace belfry::observability {
namespace {

// In the order of LogLevel; padded, so that messages of a text log stand in one column.
constexpr std::string_view kTextLevels[] = {"DEBUG", "INFO ", "WARN ", "ERROR"};
constexpr std::string_view kJsonLevels[] = {"debug", "info", "warn", "error"};

spdlog::level::level_enum ToSpdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarn:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::off;
}

constexpr std::string_view kMissing =
    "log lines were dropped here: the log's reader was too slow, or the disk was full";

// RFC 3339, in UTC with microseconds.
std::string Timestamp(int64_t unix_micros) {
  const std::time_t seconds = unix_micros / 1'000'000;
  std::tm parts = {};
  gmtime_r(&seconds, &parts);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z", parts.tm_year + 1900,
                     parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
                     unix_micros % 1'000'000);
}

template <class Mutex>
class WriterSink final : public spdlog::sinks::base_sink<Mutex> {
 public:
  explicit WriterSink(Log::Writer writer) : writer_(std::move(writer)) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    writer_(std::string_view(message.payload.data(), message.payload.size()));
  }
  void flush_() override {}

  Log::Writer writer_;
};

}  // namespace

const char* JournalPrefix(LogLevel level) {
  // A process inherits the variable even if its stderr is redirected.
  static const bool is_journal = [] {
    const char* const stream = std::getenv("JOURNAL_STREAM");
    struct stat own {};
    return stream != nullptr && fstat(STDERR_FILENO, &own) == 0 &&
           stream == fmt::format("{}:{}", own.st_dev, own.st_ino);
  }();
  constexpr const char* kPrefixes[] = {"<7>", "<6>", "<4>", "<3>"};
  return is_journal ? kPrefixes[static_cast<size_t>(level)] : "";
}

struct Log::Backend {
  explicit Backend(spdlog::sink_ptr sink) : logger("belfry", std::move(sink)) {
    // The lines are made here, not by a pattern, because only here the fields are known.
    logger.set_formatter(std::make_unique<spdlog::pattern_formatter>("%v"));
  }
  spdlog::logger logger;
};

std::string LogValue::Render(LogFormat format) const {
  if (const auto* text = std::get_if<std::string_view>(&value_)) {
    return format == LogFormat::kJson ? JsonField(*text) : TextField(*text);
  }
  // JSON has no word for an infinite number.
  if (const auto* number = std::get_if<double>(&value_);
      number != nullptr && !std::isfinite(*number) && format == LogFormat::kJson) {
    return "null";
  }
  return std::visit([](const auto& value) { return fmt::format("{}", value); }, value_);
}

Log::Log(const Clock& clock, LogLevel level, LogFormat format)
    : clock_(clock),
      format_(format),
      stderr_(std::make_unique<LineWriter>(STDERR_FILENO,
                                           [this](uint64_t missing) {
                                             const LogField lines = {"lines", missing};
                                             return Line(LogLevel::kWarn, kMissing, {&lines, 1});
                                           })),
      // No lock: nobody waits for another one's line.
      backend_(std::make_unique<Backend>(std::make_shared<WriterSink<spdlog::details::null_mutex>>(
          [this](std::string_view line) { stderr_->Write(line); }))) {
  SetLevel(level);
}

Log::Log(const Clock& clock, LogLevel level, LogFormat format, Writer writer)
    : clock_(clock),
      format_(format),
      backend_(
          std::make_unique<Backend>(std::make_shared<WriterSink<std::mutex>>(std::move(writer)))) {
  SetLevel(level);
}

Log::~Log() = default;

void Log::Flush() {
  if (stderr_) stderr_->Flush();
}

uint64_t Log::dropped() const { return stderr_ ? stderr_->dropped() : 0; }

std::string Log::Line(LogLevel level, std::string_view message,
                      std::span<const LogField> fields) const {
  const std::string time = Timestamp(clock_.WallUnixMicros());
  const auto rank = static_cast<size_t>(level);
  std::string line = stderr_ ? JournalPrefix(level) : "";
  const auto out = std::back_inserter(line);
  if (format_ == LogFormat::kText) {
    fmt::format_to(out, "{} {} {}", time, kTextLevels[rank], message);
    for (const LogField& field : fields) {
      fmt::format_to(out, " {}={}", field.name, field.value.Render(format_));
    }
    return line;
  }
  fmt::format_to(out, "{{\"time\":\"{}\",\"level\":\"{}\",\"message\":{}", time, kJsonLevels[rank],
                 JsonField(message));
  for (const LogField& field : fields) {
    fmt::format_to(out, ",{}:{}", JsonField(field.name), field.value.Render(format_));
  }
  line += '}';
  return line;
}

void Log::Write(LogLevel level, std::string_view message, std::span<const LogField> fields) {
  if (!Shows(level)) return;
  const std::string line = Line(level, message, fields);
  backend_->logger.log(ToSpdlog(level), spdlog::string_view_t(line.data(), line.size()));
}

bool Log::Shows(LogLevel level) const { return backend_->logger.should_log(ToSpdlog(level)); }

void Log::SetLevel(LogLevel level) { backend_->logger.set_level(ToSpdlog(level)); }

}  // namespace belfry::observability
