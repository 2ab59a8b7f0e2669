// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/event_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base64.h"
#include "common/topic/topic.h"

namespace belfry::frontend::web {

const Ref<const rpc::SharedBytes>& SharedEventLines::Of(const EventFormat& format,
                                                        const core::Record& record,
                                                        const wire::MessageView& message) {
  const auto encode = [&] {
    // Room for the field names of a message with few lines, so that the string is not doubled.
    constexpr size_t kFieldsBytes = 256;
    std::string lines;
    lines.reserve(record.bytes().size() + kFieldsBytes);
    format.Append(message, record.position(), lines);
    return Lines{rpc::SharedBytes::Of(std::move(lines))};
  };
  return by_kind_.at(static_cast<size_t>(format.kind())).Of(record, encode).bytes;
}

void AppendData(std::string_view text, std::string& out) {
  while (true) {
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    out += "data: ";
    out += text.substr(0, end);
    out += '\n';
    if (end == text.size()) return;
    const bool both = text.substr(end).starts_with("\r\n");
    text.remove_prefix(end + (both ? 2 : 1));
  }
}

void AppendPayload(std::string_view payload, std::string& out) {
  if (IsUtf8(payload)) return AppendData(payload, out);
  out += fmt::format("event: base64\ndata: {}\n", Base64(payload));
}

}  // namespace belfry::frontend::web
