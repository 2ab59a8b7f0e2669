// SPDX-License-Identifier: Apache-2.0
//
// zstd compression between regions, for streams whose later parts refer to earlier ones, and for
// single messages.
//
// Threads: Confined to the mesh. Fails: Read returns an error for malformed data, or if the result
// exceeds kPeerFrameBytesMax. The caller must then close the connection.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "net/rpc/byte_chain.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace belfry::cluster {

// A stream has a 4 MiB window, and uses about 5 MB at each end from its first part until End.
class ZstdWriter {
 public:
  ZstdWriter();
  // Consumes `plain` and returns the next part. A reader that has the earlier parts can decompress
  // all of `plain` from it.
  std::string Flush(rpc::ByteChain& plain);
  // Returns the stream's last part. The next Flush starts a new stream.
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

// Compresses `plain` as a complete stream of one part.
std::string ZstdOf(std::string_view plain);

}  // namespace belfry::cluster
