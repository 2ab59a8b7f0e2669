// SPDX-License-Identifier: Apache-2.0
#include "broker/json/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/topic/topic.h"

namespace belfry::json {
namespace {

// Scans the grammar of RFC 8259. Each Skip method returns false if the input does not match.
class JsonScanner {
 public:
  explicit JsonScanner(std::string_view text) : rest_(text) {}

  // Returns an empty view if no well-formed value follows.
  std::string_view TakeValue() {
    SkipSpace();
    const std::string_view from = rest_;
    return SkipValue(0) ? from.substr(0, from.size() - rest_.size()) : std::string_view();
  }
  bool SkipMark(char mark) {
    SkipSpace();
    return Skip(mark);
  }
  bool AtEnd() {
    SkipSpace();
    return rest_.empty();
  }
  bool too_deep() const { return too_deep_; }

 private:
  char Next() const { return rest_.empty() ? '\0' : rest_.front(); }
  bool Skip(char c) {
    if (rest_.empty() || rest_.front() != c) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool SkipWord(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void SkipSpace() {
    while (Skip(' ') || Skip('\n') || Skip('\r') || Skip('\t')) continue;
  }
  bool SkipDigits() {
    const size_t before = rest_.size();
    while (Next() >= '0' && Next() <= '9') rest_.remove_prefix(1);
    return rest_.size() < before;
  }

  bool SkipNumber() {
    Skip('-');
    if (!Skip('0') && !SkipDigits()) return false;
    if (Skip('.') && !SkipDigits()) return false;
    if (!Skip('e') && !Skip('E')) return true;
    if (!Skip('+')) Skip('-');
    return SkipDigits();
  }

  // The caller has consumed the backslash.
  bool SkipEscape() {
    if (!Skip('u')) {
      return std::string_view("\"\\/bfnrt").find(Next()) != std::string_view::npos && Skip(Next());
    }
    for (int digit = 0; digit < 4; ++digit) {
      if (std::isxdigit(static_cast<unsigned char>(Next())) == 0) return false;
      rest_.remove_prefix(1);
    }
    return true;
  }

  bool SkipString() {
    if (!SkipMark('"')) return false;
    do {
      const auto special = std::ranges::find_if(
          rest_, [](unsigned char c) { return c == '"' || c == '\\' || c < ' '; });
      rest_.remove_prefix(static_cast<size_t>(special - rest_.begin()));
      if (Skip('"')) return true;
    } while (Skip('\\') && SkipEscape());
    return false;
  }

  // The caller has consumed the opening bracket.
  bool SkipContainer(char closing, size_t depth) {
    too_deep_ = depth > kJsonDepthMax;
    if (too_deep_) return false;
    if (SkipMark(closing)) return true;
    do {
      if (closing == '}' && !(SkipString() && SkipMark(':'))) return false;
      if (!SkipValue(depth)) return false;
    } while (SkipMark(','));
    return SkipMark(closing);
  }

  bool SkipValue(size_t depth) {
    if (SkipMark('[')) return SkipContainer(']', depth + 1);
    if (Skip('{')) return SkipContainer('}', depth + 1);
    if (Next() == '"') return SkipString();
    return SkipWord("true") || SkipWord("false") || SkipWord("null") || SkipNumber();
  }

  std::string_view rest_;
  bool too_deep_ = false;
};

}  // namespace

StatusOr<JsonText> JsonText::Parse(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  JsonScanner scanner(text);
  const std::string_view value = scanner.TakeValue();
  if (scanner.too_deep()) {
    return MakeStatus(
        StatusCode::kOutOfRange,
        fmt::format("has JSON that is nested more than {} levels deep", kJsonDepthMax));
  }
  if (value.empty() || !scanner.AtEnd() || !IsUtf8(value)) return InvalidArgument("is not JSON");
  return JsonText(value);
}

std::optional<std::string> JsonText::Text() const {
  if (!is_string()) return std::string(bytes_);
  if (bytes_.find('\\') == std::string_view::npos) {
    return std::string(bytes_.substr(1, bytes_.size() - 2));
  }
  nlohmann::json decoded = nlohmann::json::parse(bytes_, nullptr, /*allow_exceptions=*/false);
  if (!decoded.is_string()) return std::nullopt;
  return std::move(decoded.get_ref<std::string&>());
}

void JsonText::ForEachElement(absl::FunctionRef<bool(JsonText)> visit) const {
  JsonScanner scanner(bytes_);
  if (!scanner.SkipMark('[') || scanner.SkipMark(']')) return;
  while (visit(JsonText(scanner.TakeValue())) && scanner.SkipMark(',')) continue;
}

void JsonText::ForEachMember(absl::FunctionRef<bool(JsonText, JsonText)> visit) const {
  JsonScanner scanner(bytes_);
  if (!scanner.SkipMark('{') || scanner.SkipMark('}')) return;
  do {
    const JsonText name(scanner.TakeValue());
    scanner.SkipMark(':');
    if (!visit(name, JsonText(scanner.TakeValue()))) return;
  } while (scanner.SkipMark(','));
}

}  // namespace belfry::json
