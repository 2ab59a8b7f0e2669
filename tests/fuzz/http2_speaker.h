// SPDX-License-Identifier: Apache-2.0
//
// An HTTP/2 peer that a fuzzer steers. It says whole frames, mostly valid ones on streams that are
// open, and repeats them in runs that are long enough for each limit of rpc::FloodGuard.
//
// Threads: Confined to the test. Ownership: the source outlives it.
#pragma once

#include <nghttp2/nghttp2.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "tests/fuzz/byte_source.h"

namespace belfry::test {

class Http2Speaker {
 public:
  static constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

  // `make_fields` returns the header block of a valid request or response.
  Http2Speaker(ByteSource& source, std::function<std::string()> make_fields)
      : source_(source), make_fields_(std::move(make_fields)) {}

  // A literal field of HPACK. Name and value are shorter than 127 bytes.
  static std::string Field(std::string_view name, std::string_view value) {
    std::string field(1, '\0');
    for (const std::string_view text : {name, value}) {
      field += static_cast<char>(text.size());
      field += text;
    }
    return field;
  }
  static std::string Frame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view payload) {
    return Number(static_cast<uint32_t>(payload.size() << 8 | type)) + static_cast<char>(flags) +
           Number(stream).append(payload);
  }

  // The streams on which it has sent a header block.
  size_t opened() const { return opened_; }

  // Returns one frame, or a run of one or two frames.
  std::string Say() {
    if (source_.Below(8) != 0) return Choose()();
    constexpr std::array<size_t, 16> kRuns = {2,   3,   5,   10,  12,  30,  50,   99,
                                              101, 110, 150, 210, 350, 600, 1100, 2200};
    constexpr size_t kRunBytesMax = 256 << 10;
    const size_t count = source_.Pick(kRuns);
    const Maker first = Choose();
    const Maker second = source_.Flag() ? Choose() : Always("");
    std::string run;
    for (size_t i = 0; i < count && run.size() < kRunBytesMax; ++i) {
      run += first();
      run += second();
    }
    return run;
  }

 private:
  // Makes the frame again for each repetition, because a stream can be opened only once.
  using Maker = std::function<std::string()>;

  static std::string Number(uint32_t value) {
    return {static_cast<char>(value >> 24), static_cast<char>(value >> 16),
            static_cast<char>(value >> 8), static_cast<char>(value)};
  }
  static Maker Always(std::string bytes) {
    return [bytes = std::move(bytes)] { return bytes; };
  }
  // On the latest stream, or on one of the few before it.
  Maker OnStream(uint8_t type, uint8_t flags, std::string payload) {
    const size_t back = source_.Flag() ? source_.Below(4) : 0;
    return [this, type, flags, back, payload = std::move(payload)] {
      return Frame(type, flags, opened_ > back ? 2 * (opened_ - back) - 1 : 1, payload);
    };
  }
  Maker Open(uint8_t flags, std::string fields) {
    return [this, flags, fields = std::move(fields)] {
      return Frame(NGHTTP2_HEADERS, flags, 2 * opened_++ + 1, fields);
    };
  }
  std::string Noise() { return source_.Bytes(source_.Below(40)); }
  // A field in the dynamic table, and many references to it.
  std::string RepeatedField() {
    std::string fields = Field("a", std::string(source_.Below(127), 'v'));
    fields.front() = '\x40';
    return fields + std::string(60 * source_.Below(256), '\xbe');
  }
  // Of any type, for any stream, and mostly of the wrong length.
  Maker AnyFrame() {
    const auto type = static_cast<uint8_t>(source_.Below(18));
    const uint8_t flags = source_.Byte();
    const std::string payload = Noise();
    if (source_.Flag()) return OnStream(type, flags, payload);
    return Always(Frame(type, flags, source_.Below(4), payload));
  }

  Maker Choose() {
    constexpr uint8_t kWhole = NGHTTP2_FLAG_END_HEADERS;
    const uint8_t ends = source_.Below(4) == 1 ? NGHTTP2_FLAG_END_STREAM : 0;
    const auto number = static_cast<uint32_t>(source_.Number());
    const size_t what = source_.Below(64);
    if (what < 16 || opened_ == 0) return Open(kWhole | ends, make_fields_());
    if (what < 22) return OnStream(NGHTTP2_DATA, ends, '\0' + Number(2) + "hi");
    if (what < 26) return OnStream(NGHTTP2_DATA, ends, Noise());
    if (what < 30) return OnStream(NGHTTP2_DATA, 0, "");
    if (what < 32) return OnStream(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, std::string(1, '\0'));
    if (what < 38) return OnStream(NGHTTP2_RST_STREAM, 0, Number(NGHTTP2_CANCEL));
    if (what < 41) return OnStream(NGHTTP2_WINDOW_UPDATE, 0, Number(number + 1));
    if (what < 43) return Always(Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, Number(number + 1)));
    if (what < 46) return Always(Frame(NGHTTP2_PING, ends, 0, "12345678"));
    if (what < 49) return OnStream(NGHTTP2_PRIORITY, 0, Number(number) + '\1');
    if (what < 53) {
      const std::string id = {0, static_cast<char>(source_.Flag() ? 4 : source_.Below(10))};
      return Always(Frame(NGHTTP2_SETTINGS, 0, 0, id + Number(number)));
    }
    switch (what) {
      case 53:
        return OnStream(NGHTTP2_HEADERS, kWhole | NGHTTP2_FLAG_END_STREAM,
                        Field("grpc-status", "0"));
      case 54: {
        const std::string fields = make_fields_();
        return Open(kWhole | ends, fields + RepeatedField());
      }
      case 55:
        return Open(ends, make_fields_());
      case 56:
        return OnStream(NGHTTP2_CONTINUATION, ends != 0 ? 0 : kWhole, RepeatedField());
      case 57:
        return Always(Frame(NGHTTP2_GOAWAY, 0, 0, Number(number) + Number(ends)));
      case 58:
        return Always(Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, ""));
      case 59:
        return Always(Noise());
      default:
        return AnyFrame();
    }
  }

  ByteSource& source_;
  const std::function<std::string()> make_fields_;
  uint32_t opened_ = 0;
};

}  // namespace belfry::test
