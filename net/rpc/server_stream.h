// SPDX-License-Identifier: Apache-2.0
//
// The server's end of one call: judges the request, finds its method, answers with headers, and
// ends the call with its status. It is finished and has ended at once; after that its last output
// must still make progress, else the stream is reset.
//
// Threads: Confined to its connection's reactor. Units: bytes. Fails: see call.h.
#pragma once

#include "net/rpc/call_stream.h"
#include "net/rpc/request_head.h"
#include "net/rpc/service_table.h"

namespace belfry::rpc {

class ServerStream final : public CallStream {
 public:
  using CallStream::CallStream;
  ~ServerStream() override { DropHandler(); }

  std::string_view Metadata(std::string_view lower_case_key) const override {
    return head_.Find(lower_case_key);
  }
  void Finish(const Status& status) override;

  void OnHeader(std::string_view name, std::string_view value) override;
  void OnHeaders() override;
  void OnEndSent() override;
  void OnWireClosed(uint32_t error_code) override;
  size_t held_bytes() const override { return CallStream::held_bytes() + head_.held_bytes(); }
  void Evict() override;

 private:
  void SendHeaders() override;
  void OnOutputEnds(uint32_t* data_flags) override;
  void OnInputEnds(bool whole) override;
  void OnDeadline() override;
  void OnFinishStalled() override;

  void Refuse(const RequestHead::Refusal& refusal);
  void Start(const ServiceTable::Method& method);
  void SendTrailersOnly();

  RequestHead head_;
  bool trailers_sent_ = false;
};

}  // namespace belfry::rpc
