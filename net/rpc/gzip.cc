// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/gzip.h"

#include <zlib.h>

#include <array>
#include <memory>

#include "common/check.h"

namespace belfry::rpc {
namespace {

// Adding this to zlib's window bits selects the gzip format.
constexpr int kGzipOnly = 16;

// Each thread reuses one Deflater, because the setup costs more than compressing a small message.
struct Deflater {
  Deflater() {
    constexpr int kMemoryLevel = 8;
    BELFRY_CHECK(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipOnly + MAX_WBITS,
                              kMemoryLevel, Z_DEFAULT_STRATEGY) == Z_OK);
  }
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;
  ~Deflater() { deflateEnd(&stream); }

  z_stream stream{};
};

void SetInput(z_stream& stream, std::string_view bytes) {
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
}

}  // namespace

std::string Gzip(std::string_view bytes) {
  thread_local Deflater deflater;
  z_stream& stream = deflater.stream;
  deflateReset(&stream);
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  SetInput(stream, bytes);
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  BELFRY_CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  packed.resize(stream.total_out);
  return packed;
}

StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max, const AdmitBytes& admit) {
  z_stream stream{};
  if (inflateInit2(&stream, kGzipOnly + MAX_WBITS) != Z_OK) {
    return Unavailable("there is no memory to decompress gzip");
  }
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ends(&stream, inflateEnd);
  SetInput(stream, bytes);
  std::string plain;
  std::array<char, 16 << 10> piece;
  while (true) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = piece.size();
    const int result = inflate(&stream, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END) return InvalidArgument("not gzip, or incomplete");
    const size_t size = piece.size() - stream.avail_out;
    if (plain.size() + size > bytes_max) return MakeStatus(StatusCode::kOutOfRange, "too large");
    if (Status status = admit ? admit(size) : Status(); !status.ok()) return status;
    plain.append(piece.data(), size);
    if (result != Z_STREAM_END) continue;
    if (stream.avail_in == 0) return plain;
    // A gzip file may consist of several concatenated members (RFC 1952, 2.2).
    inflateReset(&stream);
  }
}

}  // namespace belfry::rpc
