// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/wire/zstd.h"

#include <fmt/format.h>
#include <zstd.h>

#include <array>

#include "broker/cluster/wire/peer_connection.h"
#include "common/check.h"

namespace belfry::cluster {
namespace {

constexpr int kZstdLevel = 1;
// The window exceeds the default maximum payload, so a duplicate compresses to a reference.
constexpr int kZstdWindowLog = 22;
using ZstdPiece = std::array<char, 32 << 10>;

void Compress(ZSTD_CCtx* context, std::string_view plain, ZSTD_EndDirective directive,
              std::string& packed) {
  ZSTD_inBuffer in = {plain.data(), plain.size(), 0};
  ZstdPiece piece;
  for (bool done = false; !done;) {
    ZSTD_outBuffer out = {piece.data(), piece.size(), 0};
    const size_t left = ZSTD_compressStream2(context, &out, &in, directive);
    BELFRY_CHECK(ZSTD_isError(left) == 0);
    packed.append(piece.data(), out.pos);
    done = in.pos == in.size && (directive == ZSTD_e_continue || left == 0);
  }
}

}  // namespace

ZstdWriter::ZstdWriter() : context_(nullptr, ZSTD_freeCCtx) {}

std::string ZstdWriter::Flush(rpc::ByteChain& plain) {
  if (!begun()) {
    context_.reset(ZSTD_createCCtx());
    BELFRY_CHECK(begun());
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kZstdLevel);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, kZstdWindowLog);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_enableLongDistanceMatching, 1);
  }
  std::string packed;
  for (iovec front{}; plain.FillIovec(&front, 1) != 0; plain.Consume(front.iov_len)) {
    Compress(context_.get(), {static_cast<const char*>(front.iov_base), front.iov_len},
             ZSTD_e_continue, packed);
  }
  Compress(context_.get(), {}, ZSTD_e_flush, packed);
  return packed;
}

std::string ZstdWriter::End() {
  std::string packed;
  Compress(context_.get(), {}, ZSTD_e_end, packed);
  context_.reset();
  return packed;
}

ZstdReader::ZstdReader() : context_(nullptr, ZSTD_freeDCtx) {}

StatusOr<std::string> ZstdReader::Read(std::string_view part) {
  if (context_ == nullptr) {
    context_.reset(ZSTD_createDCtx());
    BELFRY_CHECK(context_ != nullptr);
    ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, kZstdWindowLog);
  }
  ZSTD_inBuffer in = {part.data(), part.size(), 0};
  std::string plain;
  ZstdPiece piece;
  while (true) {
    ZSTD_outBuffer out = {piece.data(), piece.size(), 0};
    const size_t wanted = ZSTD_decompressStream(context_.get(), &out, &in);
    if (ZSTD_isError(wanted) != 0) {
      return InvalidArgument(
          fmt::format("malformed compressed data from a peer: {}", ZSTD_getErrorName(wanted)));
    }
    plain.append(piece.data(), out.pos);
    if (plain.size() > kPeerFrameBytesMax) {
      return InvalidArgument("compressed data from a peer is larger than a frame may be");
    }
    if (in.pos < in.size || (wanted != 0 && out.pos == out.size)) continue;
    if (wanted == 0) context_.reset();
    return plain;
  }
}

std::string ZstdOf(std::string_view plain) {
  std::string packed(ZSTD_compressBound(plain.size()), '\0');
  const size_t size =
      ZSTD_compress(packed.data(), packed.size(), plain.data(), plain.size(), kZstdLevel);
  BELFRY_CHECK(ZSTD_isError(size) == 0);
  packed.resize(size);
  return packed;
}

}  // namespace belfry::cluster
