// SPDX-License-Identifier: Apache-2.0
//
// Outgoing bytes as a list of segments: small things are copied together into blocks, large ones
// (payloads of 4 KiB and more) are referenced where they stand. The front is consumed by writing,
// or moved to another chain: from a stream's to its connection's.
//
// A block has 256 bytes at first and doubles up to 64 KiB; a chain that has emptied keeps its last block
// if that is small (4 KiB at most), so that small messages cost no allocation and an idle chain
// next to no memory.
//
// Threads: Confined to its owner; the referenced owners are Thread-safe counted. Units: bytes.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/ref_counted.h"

namespace belfry::rpc {

// Bytes that many chains send.
class SharedBytes final : public RefCounted {
 public:
  static Ref<const SharedBytes> Of(std::string bytes) {
    return Ref<const SharedBytes>::Adopt(new SharedBytes(std::move(bytes)));
  }
  std::string_view view() const { return bytes_; }

 private:
  explicit SharedBytes(std::string bytes) : bytes_(std::move(bytes)) {}

  const std::string bytes_;
};

class ByteChain {
 public:
  // Below this a copy is cheaper than an iovec of its own and a block that cannot be used again
  // yet.
  static constexpr size_t kCopyBelowBytes = 4 * 1024;

  ByteChain();
  ~ByteChain();
  ByteChain(const ByteChain&) = delete;
  ByteChain& operator=(const ByteChain&) = delete;

  void Append(std::string_view bytes);
  // Room for exactly `bytes` contiguous bytes, already counted; the caller fills them before
  // anything else happens to the chain. Null for no bytes.
  char* Extend(size_t bytes);
  // `bytes` must lie in what `owner` keeps alive.
  void AppendReference(Ref<const RefCounted> owner, std::string_view bytes);
  // Copies small ones, and refers to large ones.
  void AppendShared(const Ref<const SharedBytes>& bytes) {
    const std::string_view view = bytes->view();
    view.size() < kCopyBelowBytes ? Append(view) : AppendReference(bytes, view);
  }

  size_t size() const { return size_; }
  // Includes the consumed part of the first segment, which is freed only with the rest of it.
  size_t held_bytes() const { return size_ + front_consumed_; }
  bool empty() const { return size_ == 0; }

  // Moves the first `bytes` to the end of `to`: small pieces are copied, large ones go as
  // references.
  void MoveFront(size_t bytes, ByteChain& to);
  // Points `vectors` at the front, at most `vectors_max` of them; returns how many.
  size_t FillIovec(iovec* vectors, size_t vectors_max) const;
  // Forgets the first `bytes`.
  void Consume(size_t bytes);
  void Clear() { Consume(size_); }
  // A copy of all bytes, which are consumed.
  std::string TakeAll();
  // Replaces all segments with a copy, so that the chain keeps no larger buffer alive.
  void Detach() { Append(TakeAll()); }

 private:
  class Block;
  struct Segment {
    Ref<const RefCounted> owner;
    const char* data;
    size_t size;
  };

  void GrowTail(size_t bytes);
  void OnEmptied();

  std::vector<Segment> segments_;
  size_t front_ = 0;  // index of the first segment still in use
  size_t size_ = 0;
  size_t front_consumed_ = 0;
  Ref<Block> tail_;               // where Append writes next
  bool tail_ends_chain_ = false;  // the last segment ends where the tail goes on
};

}  // namespace belfry::rpc
