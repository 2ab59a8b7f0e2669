// SPDX-License-Identifier: Apache-2.0
//
// An HTTP request, in either version of HTTP.
//
// Threads: a value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace belfry::http {

inline constexpr std::string_view kFormType = "application/x-www-form-urlencoded";

struct Request {
  std::string method{};
  // The path and query string, as the client sent them.
  std::string target{};
  // Names are in lower case. HTTP/2's ":authority" appears as "host".
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string body{};
  // The total size of the names and values that the client sent.
  size_t header_text_bytes = 0;

  std::string_view path() const { return std::string_view(target).substr(0, target.find('?')); }
  std::string_view parameters() const {
    const size_t mark = target.find('?');
    return mark == std::string::npos ? std::string_view()
                                     : std::string_view(target).substr(mark + 1);
  }
  // Returns the first header with this name, or an empty string.
  std::string_view Header(std::string_view lower_case_name) const;
  // Returns true if the content type starts with `type`, ignoring case, so parameters may follow.
  bool HasType(std::string_view type) const;
  // Returns true if the client waits for "100 Continue" before it sends the body.
  bool expects_continue() const;
  // Returns true if a proxy has added forwarding headers.
  bool is_forwarded() const {
    return std::ranges::any_of(headers, [](const auto& header) {
      const std::string& name = header.first;
      return name.starts_with("x-forwarded-") || name == "forwarded" || name == "x-real-ip";
    });
  }
  bool reads() const { return method == "GET" || method == "HEAD"; }
  // Returns the memory that the request takes. It visits no header, because each eviction asks
  // every request of a connection.
  size_t held_bytes() const {
    return target.size() + body.size() + headers.capacity() * sizeof(headers.front()) +
           header_text_bytes;
  }
  // Frees the body's memory, which clear() would keep.
  void DropBody() { std::string().swap(body); }
};

}  // namespace belfry::http
