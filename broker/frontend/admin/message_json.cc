// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/message_json.h"

#include <fmt/format.h>

#include <cmath>
#include <utility>

#include "broker/observability/escape.h"
#include "common/base64.h"
#include "common/check.h"

namespace belfry::frontend::admin {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

std::string NumberJson(double value) {
  return std::isfinite(value) ? fmt::format("{}", value) : "null";
}

std::string TextJson(std::string_view text) { return observability::JsonField(text, text.size()); }

// Of a field, or of the `index`th of a repeated one.
std::string ValueJson(const Message& message, const FieldDescriptor& field, int index,
                      size_t payload_bytes_max) {
  const Reflection& reflection = *message.GetReflection();
  const auto get = [&](auto one, auto one_of_many) {
    return field.is_repeated() ? (reflection.*one_of_many)(message, &field, index)
                               : (reflection.*one)(message, &field);
  };
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return fmt::format("{}", get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
    case FieldDescriptor::CPPTYPE_INT64:
      return fmt::format("{}", get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
    case FieldDescriptor::CPPTYPE_UINT32:
      return fmt::format("{}", get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
    case FieldDescriptor::CPPTYPE_UINT64: {
      const uint64_t value = get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64);
      return field.type() == FieldDescriptor::TYPE_FIXED64 ? fmt::format("\"{}\"", value)
                                                           : fmt::format("{}", value);
    }
    case FieldDescriptor::CPPTYPE_FLOAT:
      return NumberJson(get(&Reflection::GetFloat, &Reflection::GetRepeatedFloat));
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return NumberJson(get(&Reflection::GetDouble, &Reflection::GetRepeatedDouble));
    case FieldDescriptor::CPPTYPE_BOOL:
      return fmt::format("{}", get(&Reflection::GetBool, &Reflection::GetRepeatedBool));
    case FieldDescriptor::CPPTYPE_ENUM:
      return TextJson(get(&Reflection::GetEnum, &Reflection::GetRepeatedEnum)->name());
    case FieldDescriptor::CPPTYPE_STRING: {
      const std::string value = get(&Reflection::GetString, &Reflection::GetRepeatedString);
      if (field.type() != FieldDescriptor::TYPE_BYTES) return TextJson(value);
      if (field.name() != "payload") return fmt::format("\"{}\"", Base64(value));
      return fmt::format(R"("{}","payload_bytes":{})",
                         Base64(std::string_view(value).substr(0, payload_bytes_max)), value.size());
    }
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return MessageJson(field.is_repeated() ? reflection.GetRepeatedMessage(message, &field, index)
                                             : reflection.GetMessage(message, &field),
                         payload_bytes_max);
  }
  BELFRY_CHECK(false);
  std::unreachable();
}

std::string FieldJson(const Message& message, const FieldDescriptor& field,
                      size_t payload_bytes_max) {
  const Reflection& get = *message.GetReflection();
  if (!field.is_repeated()) {
    const bool absent = field.has_presence() && !get.HasField(message, &field);
    return absent ? "null" : ValueJson(message, field, 0, payload_bytes_max);
  }
  std::string list;
  for (int i = 0; i < get.FieldSize(message, &field); ++i) {
    if (i > 0) list += ',';
    list += ValueJson(message, field, i, payload_bytes_max);
  }
  return "[" + list + "]";
}

}  // namespace

std::string MessageJson(const Message& message, size_t payload_bytes_max) {
  std::string fields;
  for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor& field = *message.GetDescriptor()->field(i);
    if (i > 0) fields += ',';
    fields += fmt::format("\"{}\":{}", field.name(), FieldJson(message, field, payload_bytes_max));
  }
  return "{" + fields + "}";
}

}  // namespace belfry::frontend::admin
