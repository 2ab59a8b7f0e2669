// SPDX-License-Identifier: Apache-2.0
//
// zstd between regions: a stream whose later parts refer to earlier ones, and single messages.
//
// Threads: Confined to the mesh. Fails: decompressing, by a status for which the connection is to
// be closed; the result is bounded by kPeerFrameBytesMax.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "net/rpc/byte_chain.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace belfry::cluster {

// A stream has a window of 4 MiB, and each end about 5 MB of memory, from its first part until End.
class ZstdWriter {
 public:
  ZstdWriter();
  // Consumes `plain`. With the parts before, the result decompresses to all of it.
  std::string Flush(rpc::ByteChain& plain);
  // The last part; another stream may follow.
  std::string End();
  bool begun() const { return context_ != nullptr; }

 private:
  std::unique_ptr<ZSTD_CCtx_s, size_t (*)(ZSTD_CCtx_s*)> context_;
};

class ZstdReader {
 public:
  ZstdReader();
  StatusOr<std::string> Read(std::string_view part);

 private:
  std::unique_ptr<ZSTD_DCtx_s, size_t (*)(ZSTD_DCtx_s*)> context_;
};

// A whole stream in one part.
std::string ZstdOf(std::string_view plain);

}  // namespace belfry::cluster
