// SPDX-License-Identifier: Apache-2.0
#include "net/http/gzip.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <memory>
#include <utility>

namespace belfry::http {
namespace {

// Added to zlib's window bits.
constexpr int kGzipOnly = 16;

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
      // The reader has taken the chunks apart.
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

StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max) {
  z_stream stream{};
  if (inflateInit2(&stream, kGzipOnly + MAX_WBITS) != Z_OK) {
    return Unavailable("there is no memory to decompress the body");
  }
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ends(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string plain;
  std::array<char, 16 << 10> piece;
  while (true) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = piece.size();
    const int result = inflate(&stream, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END) {
      return InvalidArgument("the body is declared as gzip, but is not gzip or is incomplete");
    }
    plain.append(piece.data(), piece.size() - stream.avail_out);
    if (plain.size() > bytes_max) {
      return MakeStatus(
          StatusCode::kOutOfRange,
          fmt::format("the decompressed body is over {} bytes long (limits.frame_bytes)",
                      bytes_max));
    }
    if (result != Z_STREAM_END) continue;
    if (stream.avail_in == 0) return plain;
    // Several gzip files, one after the other, are one (RFC 1952, 2.2).
    inflateReset(&stream);
  }
}

void GzipIfAccepted(const Request& request, Response& response) {
  constexpr int kMemoryLevel = 8;
  z_stream stream{};
  if (!AcceptsGzip(request) ||
      deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipOnly + MAX_WBITS, kMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK) {
    return;
  }
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ends(&stream, deflateEnd);
  std::string packed(deflateBound(&stream, response.body.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(response.body.data());
  stream.avail_in = static_cast<uInt>(response.body.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  if (deflate(&stream, Z_FINISH) != Z_STREAM_END) return;
  packed.resize(stream.total_out);
  response.body = std::move(packed);
  response.headers.emplace_back("Content-Encoding", "gzip");
}

}  // namespace belfry::http
