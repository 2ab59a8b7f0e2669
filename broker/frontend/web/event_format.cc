// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/event_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base64.h"
#include "common/topic/topic.h"

namespace belfry::frontend::web {
namespace {

// Begins a new "data:" line at each line break.
void AppendDataLines(std::string_view text, std::string& out) {
  while (true) {
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    out += text.substr(0, end);
    if (end == text.size()) return;
    out += "\ndata: ";
    const bool both = text.substr(end).starts_with("\r\n");
    text.remove_prefix(end + (both ? 2 : 1));
  }
}

}  // namespace

const SharedEventLines::Lines& SharedEventLines::Of(const EventFormat& format,
                                                    const core::Record& record,
                                                    const wire::MessageView& message) {
  const auto encode = [&] {
    // Room for the field names of a message with few lines, so that the string is not doubled.
    constexpr size_t kFieldsBytes = 256;
    std::string lines;
    lines.reserve(record.bytes().size() + kFieldsBytes);
    const Unescaped unescaped = format.Append(message, record.position(), lines);
    return Lines{rpc::SharedBytes::Of(std::move(lines)), unescaped};
  };
  return by_kind_.at(static_cast<size_t>(format.kind())).Of(record, encode);
}

void AppendData(std::string_view text, std::string& out) {
  AppendDataLines(text, out += "data: ");
  out += '\n';
}

Unescaped AppendPayload(std::string_view payload, std::string& out) {
  Unescaped unescaped;
  if (!IsUtf8(payload)) {
    out += fmt::format("event: base64\ndata: {}\n", Base64(payload));
  } else if (Unescaped::IsWorthIt(payload)) {
    unescaped = Unescaped::Append(payload, &AppendDataLines, out += "data: ");
    out += '\n';
  } else {
    AppendData(payload, out);
  }
  return unescaped;
}

}  // namespace belfry::frontend::web
