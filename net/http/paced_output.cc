// SPDX-License-Identifier: Apache-2.0
#include "net/http/paced_output.h"

#include <algorithm>
#include <utility>

namespace belfry::http {
namespace {

// Escaped, a slice is still below the high-water mark of the output.
constexpr size_t kSliceBytes = 16 << 10;
// A payload that no other client shares is freed in pieces of this size.
constexpr size_t kPieceBytes = 8 * kSliceBytes;

// Where to cut `text`, at about `wanted`.
size_t CutAt(std::string_view text, size_t wanted, size_t end) {
  return wanted >= end ? end : wanted + (text.substr(wanted - 1, 2) == "\r\n" ? 1 : 0);
}

}  // namespace

Unescaped Unescaped::Append(std::string_view payload, Escape escape, std::string& text) {
  // Room for what follows the payload, so that the string is not doubled.
  constexpr size_t kRestBytes = 16;
  text.reserve(text.size() + payload.size() + kRestBytes);
  text += payload;
  return {text.size() - payload.size(), text.size(), escape};
}

size_t Unescaped::GrowthOf(std::string_view payload) {
  size_t added = 0;
  for (const unsigned char c : payload) added += c < ' ' ? 5 : c == '"' || c == '\\' ? 1 : 0;
  return added;
}

bool Unescaped::IsWorthIt(std::string_view payload) {
  return payload.size() > kSliceBytes && GrowthOf(payload) > payload.size() / 2;
}

void PacedOutput::Stream(std::string_view part) {
  if (is_cut_) return;
  idle() ? sink_.Stream(part) : AddCopy(part);
}

void PacedOutput::Stream(const Ref<const rpc::SharedBytes>& part, Unescaped unescaped) {
  if (is_cut_) return;
  if (idle() && !unescaped) return sink_.StreamShared(part);
  unescaped && part->Unique() ? AddInPieces(part->view(), unescaped) : Add(part, unescaped);
  Flush();
}

void PacedOutput::Add(Ref<const rpc::SharedBytes> bytes, Unescaped unescaped) {
  held_bytes_ += bytes->view().size();
  waiting_.push_back({std::move(bytes), unescaped});
}

void PacedOutput::AddCopy(std::string_view text, Unescaped unescaped) {
  Add(rpc::SharedBytes::Of(std::string(text)), unescaped);
}

void PacedOutput::AddInPieces(std::string_view text, Unescaped unescaped) {
  const auto [begin, end, escape] = unescaped;
  AddCopy(text.substr(0, begin));
  for (size_t from = begin, to = 0; from < end; from = to) {
    to = CutAt(text, from + kPieceBytes, end);
    AddCopy(text.substr(from, to - from), {0, to - from, escape});
  }
  AddCopy(text.substr(end));
}

void PacedOutput::End() {
  end_waits_ = !is_cut_;
  if (idle()) Flush();
}

void PacedOutput::Flush() {
  while (!idle() && sink_.writable()) {
    Part& part = waiting_.front();
    const size_t before = part.sent;
    SendSlice(part);
    held_bytes_ -= part.sent - before;
    if (part.sent == part.bytes->view().size()) waiting_.pop_front();
  }
  if (idle() && std::exchange(end_waits_, false)) sink_.EndStream();
}

void PacedOutput::SendSlice(Part& part) {
  const std::string_view text = part.bytes->view();
  const auto& [begin, end, escape] = part.unescaped;
  if (escape == nullptr) {
    part.sent = text.size();
    return sink_.StreamShared(part.bytes);
  }
  std::string slice(text.substr(0, part.sent == 0 ? begin : 0));
  const size_t from = std::max(part.sent, begin);
  part.sent = CutAt(text, from + kSliceBytes, end);
  escape(text.substr(from, part.sent - from), slice);
  if (part.sent == end) {
    slice += text.substr(end);
    part.sent = text.size();
  }
  sink_.Stream(slice);
}

void PacedOutput::Cut() {
  if (idle()) return;
  waiting_.clear();
  held_bytes_ = 0;
  is_cut_ = true;
  end_waits_ = false;
}

}  // namespace belfry::http
