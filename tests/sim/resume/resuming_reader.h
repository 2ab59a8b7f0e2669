// SPDX-License-Identifier: Apache-2.0
//
// Readers that leave and resume from what they have saved, each with a LossLedger:
//
//     library   the positions and checkpoints of a client library
//     page      an event ID, written by the product's StreamPosition
//     group     the product's GroupReader, Dispatcher and GroupStore, with one worker
//
// Threads: Confined to the simulation's thread, which runs the brokers.
#pragma once

#include <memory>
#include <utility>

#include "broker/core/broker.h"
#include "tests/sim/prng.h"
#include "tests/sim/resume/loss_ledger.h"

namespace belfry::sim {

class ResumingReader {
 public:
  ResumingReader(PublishHistory& history, LossLedger::Reader reader)
      : history_(history), ledger_(history, std::move(reader)) {}
  virtual ~ResumingReader() = default;

  // Null: the reader is away.
  core::Broker* broker() const { return broker_; }
  LossLedger& ledger() { return ledger_; }

  void Open(core::Broker& broker) {
    Leave();
    broker_ = &broker;
    ledger_.OnOpened();
    Begin();
  }
  // What the reader has not taken or saved yet is lost.
  void Leave() {
    if (broker_ == nullptr) return;
    history_.Note(ledger_.reader().name + " leaves");
    End();
    broker_ = nullptr;
  }
  // Takes at most so many frames or messages. 0: the reader is stalled.
  virtual void Step(size_t items) = 0;
  // The reader has caught up since it was opened, and has nothing left to take or save.
  virtual bool is_settled() const = 0;
  // The last step ended with the checkpoint of a sweep, between two topics of a backlog.
  virtual bool is_between_topics() const { return false; }

 protected:
  virtual void Begin() = 0;
  virtual void End() = 0;

  PublishHistory& history_;
  LossLedger ledger_;

 private:
  core::Broker* broker_ = nullptr;
};

std::unique_ptr<ResumingReader> MakeLibraryReader(PublishHistory& history,
                                                  LossLedger::Reader reader, Prng& random);
std::unique_ptr<ResumingReader> MakePageReader(PublishHistory& history, LossLedger::Reader reader,
                                               Prng& random);
std::unique_ptr<ResumingReader> MakeGroupReader(PublishHistory& history, LossLedger::Reader reader);

}  // namespace belfry::sim
