// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/paced_body.h"

#include <algorithm>
#include <utility>

namespace belfry::frontend::web {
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

bool Unescaped::IsWorthIt(std::string_view payload) {
  if (payload.size() <= kSliceBytes) return false;
  size_t added = 0;
  for (const unsigned char c : payload) added += c < ' ' ? 5 : c == '"' || c == '\\' ? 1 : 0;
  return added > payload.size() / 2;
}

void PacedBody::Stream(std::string_view part) {
  if (is_cut_) return;
  waiting_.empty() ? responder_.Stream(part) : Add(part);
}

void PacedBody::Stream(const Ref<const rpc::SharedBytes>& part, Unescaped unescaped) {
  if (is_cut_) return;
  if (waiting_.empty() && !unescaped) return responder_.StreamShared(part);
  if (unescaped && part->Unique()) {
    AddInPieces(part->view(), unescaped);
  } else {
    waiting_.push_back({part, unescaped});
  }
  Flush();
}

void PacedBody::AddInPieces(std::string_view text, Unescaped unescaped) {
  const auto [begin, end, escape] = unescaped;
  Add(text.substr(0, begin));
  for (size_t from = begin, to = 0; from < end; from = to) {
    to = CutAt(text, from + kPieceBytes, end);
    Add(text.substr(from, to - from), {0, to - from, escape});
  }
  Add(text.substr(end));
}

void PacedBody::Add(std::string_view text, Unescaped unescaped) {
  waiting_.push_back({rpc::SharedBytes::Of(std::string(text)), unescaped});
}

void PacedBody::End() {
  end_waits_ = !is_cut_;
  if (waiting_.empty()) Flush();
}

void PacedBody::Flush() {
  while (!waiting_.empty() && responder_.writable()) {
    if (SendSlice(waiting_.front())) waiting_.pop_front();
  }
  if (waiting_.empty() && std::exchange(end_waits_, false)) responder_.EndStream();
}

bool PacedBody::SendSlice(Part& part) {
  const auto& [begin, end, escape] = part.unescaped;
  if (escape == nullptr) {
    responder_.StreamShared(part.bytes);
    return true;
  }
  const std::string_view text = part.bytes->view();
  std::string slice(text.substr(0, part.sent == 0 ? begin : 0));
  const size_t from = std::max(part.sent, begin);
  part.sent = CutAt(text, from + kSliceBytes, end);
  escape(text.substr(from, part.sent - from), slice);
  if (part.sent == end) slice += text.substr(end);
  responder_.Stream(slice);
  return part.sent == end;
}

void PacedBody::Cut() {
  if (waiting_.empty()) return;
  waiting_.clear();
  is_cut_ = true;
  end_waits_ = false;
}

size_t PacedBody::held_bytes() const {
  size_t bytes = 0;
  for (const Part& part : waiting_) bytes += part.bytes->view().size() - part.sent;
  return bytes;
}

}  // namespace belfry::frontend::web
