// SPDX-License-Identifier: Apache-2.0
//
// What a client asks for, whichever version of HTTP it speaks.
//
// Threads: a value.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace belfry::http {

inline constexpr std::string_view kFormType = "application/x-www-form-urlencoded";

struct Request {
  std::string method{};
  // As it was sent: path, and parameters behind a '?'.
  std::string target{};
  // Names in lower case. With HTTP/2, "host" is what the client calls the authority.
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string body{};

  std::string_view path() const { return std::string_view(target).substr(0, target.find('?')); }
  std::string_view parameters() const {
    const size_t mark = target.find('?');
    return mark == std::string::npos ? std::string_view()
                                     : std::string_view(target).substr(mark + 1);
  }
  // The first of that name; empty: there is none.
  std::string_view Header(std::string_view lower_case_name) const;
  // Whether the content type is this one, in any case and with any parameters.
  bool HasType(std::string_view type) const;
  // The client waits for "100 Continue" before it sends the body.
  bool expects_continue() const;
  // A proxy has added its headers.
  bool is_forwarded() const {
    return std::ranges::any_of(headers, [](const auto& header) {
      const std::string& name = header.first;
      return name.starts_with("x-forwarded-") || name == "forwarded" || name == "x-real-ip";
    });
  }
  bool reads() const { return method == "GET" || method == "HEAD"; }
};

}  // namespace belfry::http
