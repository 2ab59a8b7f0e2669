// SPDX-License-Identifier: Apache-2.0
#include "broker/config/toml_entries.h"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "broker/config/key_table.h"
#include "broker/config/value_text.h"

namespace belfry::config {
namespace {

// A part of a dotted key as TOML would write it: without quotes only if it may go without.
// Otherwise
// `"limits.payload_bytes" = 1` (one part with a dot in it) would pass for the key of that name.
std::string KeyPart(std::string_view part) {
  const bool bare = !part.empty() && std::all_of(part.begin(), part.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
  });
  return bare ? std::string(part) : Quoted(part);
}

std::string TypeWords(toml::node_type type) {
  switch (type) {
    case toml::node_type::table:
      return "a table";
    case toml::node_type::array:
      return "an array";
    case toml::node_type::floating_point:
      return "a number with a fraction";
    default:
      return "a date or time";
  }
}

bool AllStrings(const toml::array& list) {
  return std::all_of(list.begin(), list.end(),
                     [](const toml::node& item) { return item.is_string(); });
}

Literal LiteralOf(const toml::node& node) {
  if (const auto* text = node.as_string()) return {Literal::Type::kString, text->get()};
  if (const auto* number = node.as_integer()) {
    return {Literal::Type::kInteger, fmt::format("{}", number->get())};
  }
  if (const auto* flag = node.as_boolean()) {
    return {Literal::Type::kBoolean, flag->get() ? "true" : "false"};
  }
  Literal literal{Literal::Type::kOther, TypeWords(node.type())};
  if (const auto* list = node.as_array(); list != nullptr && AllStrings(*list)) {
    literal.type = Literal::Type::kStrings;
    for (const toml::node& item : *list) literal.items.push_back(item.as_string()->get());
  }
  return literal;
}

void Collect(const toml::table& table, const std::string& prefix, std::optional<size_t> element,
             std::vector<TomlEntry>& out);

void CollectElements(const std::string& name, const toml::array& list,
                     std::vector<TomlEntry>& out) {
  size_t element = 0;
  for (const toml::node& node : list) {
    const toml::table& table = *node.as_table();
    out.push_back(
        {name, static_cast<int>(node.source().begin.line), LiteralOf(node), true, element});
    Collect(table, name + ".", element, out);
    ++element;
  }
}

// Recursion is bounded by toml++, which refuses deeply nested values, and by LineOfDeepKey.
void Collect(const toml::table& table, const std::string& prefix, std::optional<size_t> element,
             std::vector<TomlEntry>& out) {
  for (const auto& [name, node] : table) {
    const std::string key = prefix + KeyPart(name.str());
    if (FindTableList(key) != nullptr && node.is_array_of_tables()) {
      CollectElements(key, *node.as_array(), out);
      continue;
    }
    const toml::table* inner = node.as_table();
    // No table has a longer name, and each of its keys would repeat it.
    constexpr size_t kTableNameBytesMax = 200;
    if (inner != nullptr && !inner->empty() && key.size() <= kTableNameBytesMax) {
      Collect(*inner, key + ".", element, out);
      continue;
    }
    out.push_back({key, static_cast<int>(name.source().begin.line), LiteralOf(node),
                   inner != nullptr, element});
  }
}

// The longest key that Belfry knows has three.
constexpr size_t kKeyPartsMax = 16;

// `text` begins with a quote; returns the length of that string, or of what is left.
size_t StringLength(std::string_view text) {
  const char quote = text.front();
  const std::string_view end = text.substr(0, text.starts_with(std::string(3, quote)) ? 3 : 1);
  size_t at = end.size();
  while (at < text.size() && !text.substr(at).starts_with(end)) {
    at += quote == '"' && text[at] == '\\' ? 2 : 1;
  }
  at += end.size();
  // A multi-line string may end with one or two quotes of its own.
  while (end.size() == 3 && at < text.size() && text[at] == quote) ++at;
  return std::min(at, text.size());
}

// toml++ takes dotted keys of any length, and then walks its tables by recursion. Returns the first
// line, from 1, that has a key of more than kKeyPartsMax parts.
std::optional<size_t> LineOfDeepKey(std::string_view text) {
  size_t parts = 1;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"' || c == '\'') at += StringLength(text.substr(at)) - 1;
    if (c == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (c == '=' || c == ',' || c == '\n') parts = 1;
    if (c == '.' && ++parts > kKeyPartsMax) return 1 + std::ranges::count(text.substr(0, at), '\n');
  }
  return std::nullopt;
}

// `5 MB` or `disk` instead of "5 MB" and "disk" in that line, from 1.
bool LacksQuotes(std::string_view text, uint32_t line) {
  for (; line > 1; --line) text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  text = text.substr(0, text.find_first_of("\r\n#"));
  const size_t value = text.find_first_not_of(" \t", std::min(text.find('='), text.size()) + 1);
  if (value == std::string_view::npos) return false;
  text.remove_prefix(value);
  const auto is_letter = [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; };
  const bool begins = is_letter(text[0]) || (text[0] >= '0' && text[0] <= '9');
  return begins && text != "true" && text != "false" &&
         std::any_of(text.begin(), text.end(), is_letter);
}

}  // namespace

StatusOr<std::vector<TomlEntry>> ParseTomlEntries(std::string_view text, const std::string& file) {
  if (const auto line = LineOfDeepKey(text)) {
    return InvalidArgument(
        fmt::format("{}:{}: a key has at most {} dotted parts", file, *line, kKeyPartsMax));
  }
  // toml++ as Debian builds it reports by exception; it ends here.
  try {
    std::vector<TomlEntry> entries;
    Collect(toml::parse(text, file), "", std::nullopt, entries);
    // toml++ sorts by name; the reader of an error goes through the file from the top.
    std::stable_sort(entries.begin(), entries.end(),
                     [](const TomlEntry& a, const TomlEntry& b) { return a.line < b.line; });
    return entries;
  } catch (const toml::parse_error& error) {
    const uint32_t line = error.source().begin.line;
    // toml++ quotes the text that it saw, up to and including a line break.
    std::string description(error.description());
    std::erase_if(description, [](char c) { return c == '\n' || c == '\r'; });
    return InvalidArgument(fmt::format(
        "{}:{}: {}{}", file, line, description,
        LacksQuotes(text, line)
            ? "; words and numbers with a unit need quotes, as in \"disk\" and \"64KiB\""
            : ""));
  }
}

}  // namespace belfry::config
