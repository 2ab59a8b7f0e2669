// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/shared_pushes.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "common/check.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::redis {
namespace {

// Payloads from there on are referenced where they are.
constexpr size_t kReferenceFrom = 4 << 10;

// Not memcpy: an empty payload has no address.
char* Copy(std::string_view bytes, char* to) { return std::copy(bytes.begin(), bytes.end(), to); }

// All that stands before the payload's length.
void WriteHead(const SharedPushes::Voice& voice, Resp resp, std::string& head) {
  const auto bulk = [&](std::string_view bytes) {
    fmt::format_to(std::back_inserter(head), "${}\r\n", bytes.size());
    head.append(bytes).append("\r\n");
  };
  head = resp == Resp::k2 ? "*" : ">";
  head += voice.pattern ? "4\r\n" : "3\r\n";
  bulk(voice.verb);
  if (voice.pattern) bulk(*voice.pattern);
  bulk(voice.channel);
}

// A record is well-formed.
std::string_view PayloadOf(std::string_view encoded) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(encoded, &message));
  return message.payload;
}

// A payload with its length before it.
class Tail {
 public:
  explicit Tail(std::string_view encoded)
      : payload_(PayloadOf(encoded)), length_(payload_.size()) {}

  std::string_view payload() const { return payload_; }
  size_t size() const { return 1 + length_.size() + 2 + payload_.size() + 2; }
  char* WriteLength(char* to) const {
    *to = '$';
    return Copy("\r\n", Copy({length_.data(), length_.size()}, to + 1));
  }
  char* Write(char* to) const { return Copy("\r\n", Copy(payload_, WriteLength(to))); }

 private:
  const std::string_view payload_;
  const fmt::format_int length_;
};

void Write(std::string_view head, SharedPushes::Parcels parcels, rpc::ByteChain& out) {
  for (const core::Parcel& parcel : parcels) {
    core::ForEachMessage(parcel, [&](std::string_view encoded) {
      const Tail tail(encoded);
      if (tail.payload().size() < kReferenceFrom) {
        tail.Write(Copy(head, out.Extend(head.size() + tail.size())));
        return;
      }
      tail.WriteLength(
          Copy(head, out.Extend(head.size() + tail.size() - tail.payload().size() - 2)));
      out.AppendReference(parcel.share(), tail.payload());
      out.Append("\r\n");
    });
  }
}

}  // namespace

SharedPushes::Bytes::Bytes(std::string_view head, Parcels parcels) {
  for (const core::Parcel& parcel : parcels) {
    core::ForEachMessage(
        parcel, [&](std::string_view encoded) { size_ += head.size() + Tail(encoded).size(); });
  }
  bytes_ = std::make_unique_for_overwrite<char[]>(size_);
  char* to = bytes_.get();
  for (const core::Parcel& parcel : parcels) {
    core::ForEachMessage(
        parcel, [&](std::string_view encoded) { to = Tail(encoded).Write(Copy(head, to)); });
  }
}

void SharedPushes::Append(const Voice& voice, Resp resp, Parcels parcels, rpc::ByteChain& out) {
  if (voice.pattern || voice.verb != head_verb_ || resp != head_resp_ ||
      voice.channel != head_channel_) {
    WriteHead(voice, resp, head_);
    head_verb_ = voice.pattern ? std::string_view() : voice.verb;
    head_resp_ = resp;
    head_channel_ = voice.channel;
  }
  Run& run = RunOf(head_, parcels);
  const bool known = run.head == head_ && std::equal(run.parcels.begin(), run.parcels.end(),
                                                     parcels.begin(), parcels.end());
  if (!known) {
    if (run.parcels.empty()) used_.push_back(&run);
    run.head = head_;
    run.parcels.assign(parcels.begin(), parcels.end());
    run.bytes = {};
    return Write(head_, parcels, out);
  }
  // Its payload lies in it, once for all.
  const core::Parcel& first = parcels.front();
  if (!first.is_group() && first.record().bytes().size() >= kReferenceFrom) {
    return Write(head_, parcels, out);
  }
  if (!run.bytes) run.bytes = Ref<const Bytes>::Adopt(new Bytes(head_, parcels));
  const std::string_view bytes = run.bytes->view();
  bytes.size() < kReferenceFrom ? out.Append(bytes) : out.AppendReference(run.bytes, bytes);
}

SharedPushes::Run& SharedPushes::RunOf(const std::string& head, Parcels parcels) {
  // They are some hundred bytes apart.
  const auto first = reinterpret_cast<uintptr_t>(parcels.front().topic().data()) >> 6;
  return runs_[(first ^ first >> 6 ^ head.size() ^ static_cast<uintptr_t>(head[0])) % kRuns];
}

void SharedPushes::OnTurnEnd() {
  for (Run* const run : used_) {
    run->head.clear();
    run->parcels.clear();
    run->bytes = {};
  }
  used_.clear();
}

}  // namespace belfry::frontend::redis
