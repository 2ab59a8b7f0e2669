// SPDX-License-Identifier: Apache-2.0
//
// The output of a streamed response or a WebSocket. A control character takes six bytes in JSON,
// and a line break seven in an event, so a large payload with many of them waits here as it is, and
// is escaped a slice at a time while the client reads. Everything else goes straight on.
//
// Threads: Confined to the client's reactor. Ownership: the sink outlives it. Units: bytes.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "net/http/handler.h"

namespace belfry::http {

// The range of a text that has yet to be escaped.
struct Unescaped {
  // Appends a slice in its escaped form. No slice ends between CR and LF.
  using Escape = void (*)(std::string_view slice, std::string& out);

  size_t begin = 0;
  size_t end = 0;
  // Null if the text is complete.
  Escape escape = nullptr;

  // Appends `payload` to `text` as it is.
  static Unescaped Append(std::string_view payload, Escape escape, std::string& text);
  // Returns the bytes that AppendJsonEscaped adds. The lines of an event add about as many.
  static size_t GrowthOf(std::string_view payload);
  // Whether escaping would add so much to this payload that it should wait.
  static bool IsWorthIt(std::string_view payload);
  explicit operator bool() const { return escape != nullptr; }
};

class PacedOutput {
 public:
  explicit PacedOutput(Sink& sink) : sink_(sink) {}

  // See Sink. End takes effect after everything before it was sent.
  void Stream(std::string_view part);
  void Stream(const Ref<const rpc::SharedBytes>& part, Unescaped unescaped);
  void End();
  bool writable() const { return waiting_.empty() && !is_cut_ && sink_.writable(); }

  // Sends what waits, as far as the output has room.
  void Flush();
  // Drops what waits. If anything did, the output never ends, so that it cannot look complete.
  void Cut();
  // Falls with each slice, so that a client that reads does not count as stalled.
  size_t held_bytes() const { return held_bytes_; }
  bool idle() const { return waiting_.empty(); }

 private:
  struct Part {
    Ref<const rpc::SharedBytes> bytes;
    Unescaped unescaped;
    size_t sent = 0;
  };

  void Add(Ref<const rpc::SharedBytes> bytes, Unescaped unescaped);
  void AddCopy(std::string_view text, Unescaped unescaped = {});
  void AddInPieces(std::string_view text, Unescaped unescaped);
  void SendSlice(Part& part);

  Sink& sink_;
  std::list<Part> waiting_;
  size_t held_bytes_ = 0;
  bool end_waits_ = false;
  bool is_cut_ = false;
};

}  // namespace belfry::http
