// SPDX-License-Identifier: Apache-2.0
#include "net/http/gzip.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <fmt/format.h>

#include <utility>

namespace belfry::http {
namespace {

bool AcceptsGzip(const Request& request) {
  const std::string_view accepted = request.Header("accept-encoding");
  const std::string codings = absl::StrReplaceAll(
      absl::AsciiStrToLower({accepted.data(), accepted.size()}), {{" ", ""}, {"\t", ""}});
  for (absl::string_view coding : absl::StrSplit(codings, ',')) {
    // The weight 0 means "not acceptable".
    if (absl::ConsumePrefix(&coding, "gzip")) {
      return coding.empty() || coding.find_first_of("123456789") != absl::string_view::npos;
    }
  }
  return false;
}

}  // namespace

StatusOr<bool> IsGzipped(const Request& request) {
  bool gzipped = false;
  for (const auto& [name, value] : request.headers) {
    const bool is_transfer = name == "transfer-encoding";
    if (!is_transfer && name != "content-encoding") continue;
    for (const absl::string_view written : absl::StrSplit(value, ',', absl::SkipWhitespace())) {
      const std::string coding = absl::AsciiStrToLower(absl::StripAsciiWhitespace(written));
      // RequestReader has already decoded the chunked framing.
      if (coding == "identity" || (is_transfer && coding == "chunked")) continue;
      if ((coding == "gzip" || coding == "x-gzip") && !std::exchange(gzipped, true)) continue;
      return MakeStatus(StatusCode::kUnimplemented,
                        fmt::format("{}: {} is not supported; send the body uncompressed, or "
                                    "compressed once with gzip",
                                    name, value));
    }
  }
  return gzipped;
}

StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max,
                             const rpc::AdmitBytes& admit) {
  StatusOr<std::string> plain = rpc::Gunzip(bytes, bytes_max, admit);
  switch (plain.status().code()) {
    case StatusCode::kInvalidArgument:
      return InvalidArgument("the body is declared as gzip, but is not gzip or is incomplete");
    case StatusCode::kOutOfRange:
      return MakeStatus(
          StatusCode::kOutOfRange,
          fmt::format("the decompressed body is over {} bytes long (limits.frame_bytes)",
                      bytes_max));
    default:
      return plain;
  }
}

void GzipIfAccepted(const Request& request, Response& response) {
  if (!AcceptsGzip(request)) return;
  response.body = rpc::Gzip(response.body);
  response.headers.emplace_back("Content-Encoding", "gzip");
}

}  // namespace belfry::http
