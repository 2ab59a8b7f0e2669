// SPDX-License-Identifier: Apache-2.0
//
// Reads JSON of a known shape, value by value. The library has no JSON dependency, so that
// applications need none.
//
// Threads: Confined to the caller. Errors: a method returns false if the next value is not of the
// expected kind. The reader is unusable after that.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace belfry::client {

class JsonReader {
 public:
  explicit JsonReader(std::string_view text) : rest_(text) {}

  bool AtEnd() {
    SkipSpace();
    return rest_.empty();
  }
  // Takes the token if it comes next. Otherwise the reader stays where it is.
  bool Take(std::string_view token) {
    SkipSpace();
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  bool Bool(bool* value) {
    *value = Take("true");
    return *value || Take("false");
  }
  bool Unsigned(uint64_t* value) {
    SkipSpace();
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), *value);
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return error == std::errc();
  }
  bool String(std::string* value) {
    if (!Take("\"")) return false;
    while (!rest_.empty()) {
      const char next = Pop();
      if (next == '"') return true;
      if (next != '\\') {
        *value += next;
      } else if (!Unescape(value)) {
        return false;
      }
    }
    return false;
  }
  // `element()` reads each element.
  template <class Element>
  bool Array(const Element& element) {
    return List("[", "]", element);
  }
  // `field(name)` reads the value of each field.
  template <class Field>
  bool Object(const Field& field) {
    return List("{", "}", [&] {
      std::string name;
      return String(&name) && Take(":") && field(name);
    });
  }
  // Skips a value of any type.
  bool Skip(int depth_left = 16) {
    if (AtEnd() || depth_left == 0) return false;
    const auto skip = [&](const auto&...) { return Skip(depth_left - 1); };
    std::string text;
    if (rest_.front() == '"') return String(&text);
    if (rest_.front() == '[') return Array(skip);
    if (rest_.front() == '{') return Object(skip);
    return Take("true") || Take("false") || Take("null") || SkipAll("0123456789+-.eE");
  }

 private:
  char Pop() {
    const char next = rest_.front();
    rest_.remove_prefix(1);
    return next;
  }
  bool SkipAll(std::string_view characters) {
    const size_t count = std::min(rest_.find_first_not_of(characters), rest_.size());
    rest_.remove_prefix(count);
    return count != 0;
  }
  void SkipSpace() { SkipAll(" \t\r\n"); }

  template <class Element>
  bool List(std::string_view open, std::string_view close, const Element& element) {
    if (!Take(open)) return false;
    if (Take(close)) return true;
    do {
      if (!element()) return false;
    } while (Take(","));
    return Take(close);
  }

  // Decodes the escape sequence after a backslash.
  bool Unescape(std::string* value) {
    constexpr std::string_view kEscapes = "\"\\/bfnrt";
    constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
    if (rest_.empty()) return false;
    const char escape = Pop();
    if (const size_t at = kEscapes.find(escape); at != std::string_view::npos) {
      *value += kMeanings[at];
      return true;
    }
    uint32_t code = 0;
    if (escape != 'u' || !FourHexDigits(&code) || code >> 10 == 0x37) return false;
    // A high surrogate must be followed by a low surrogate.
    if (code >> 10 == 0x36) {
      uint32_t low = 0;
      if (!Take("\\u") || !FourHexDigits(&low) || low >> 10 != 0x37) return false;
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
    }
    AppendUtf8(code, value);
    return true;
  }
  bool FourHexDigits(uint32_t* code) {
    if (rest_.size() < 4) return false;
    const char* const end = rest_.data() + 4;
    const bool good = std::from_chars(rest_.data(), end, *code, 16).ptr == end;
    rest_.remove_prefix(4);
    return good;
  }
  static void AppendUtf8(uint32_t code, std::string* text) {
    constexpr uint32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
    int trailing = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    *text += static_cast<char>(kLeads[trailing] | code >> 6 * trailing);
    while (trailing-- > 0) *text += static_cast<char>(0x80 | (code >> 6 * trailing & 0x3f));
  }

  std::string_view rest_;
};

}  // namespace belfry::client
