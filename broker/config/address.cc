// SPDX-License-Identifier: Apache-2.0
#include "broker/config/address.h"

#include <fmt/format.h>

#include <algorithm>

namespace belfry::config {
namespace {

// As a resolver takes it. One that ends in a number would be a mistyped address.
bool IsHostName(std::string_view host) {
  constexpr size_t kHostNameBytesMax = 253;
  const auto is_letter = [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; };
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (host.empty() || host.size() > kHostNameBytesMax || host.front() == '-') return false;
  std::string_view last = host;
  if (last.back() == '.') last.remove_suffix(1);
  last.remove_prefix(last.rfind('.') + 1);
  return !std::all_of(last.begin(), last.end(), is_digit) &&
         std::all_of(host.begin(), host.end(), [&](char c) {
           return is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_';
         });
}

}  // namespace

StatusOr<Address> TcpAddressOf(std::string_view listener) {
  return ParseAddress(ListenAddresses::Of(listener).tcp);
}

StatusOr<Address> ParseHostPort(std::string_view text) {
  const size_t colon = std::min(text.rfind(':'), text.size());
  const std::string_view host = text.substr(0, colon);
  const bool is_name = IsHostName(host);
  // The rest is as with an address, whatever that is.
  StatusOr<Address> address =
      ParseAddress(is_name ? "127.0.0.1" + std::string(text.substr(colon)) : text);
  if (!address.ok()) return address;
  if (address->port == 0) return InvalidArgument("nothing can connect to port 0");
  if (is_name) address->host = std::string(host);
  return address;
}

Status OfListener(std::string_view name, const Status& status, std::string_view fix_if_taken) {
  const bool has_fix = status.code() == StatusCode::kAlreadyExists && !fix_if_taken.empty();
  return MakeStatus(status.code(), fmt::format("listen.{}: {}{}{}", name, MessageOf(status),
                                               has_fix ? "; " : "", has_fix ? fix_if_taken : ""));
}

}  // namespace belfry::config
