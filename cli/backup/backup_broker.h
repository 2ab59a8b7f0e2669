// SPDX-License-Identifier: Apache-2.0
//
// A temporary broker that serves a copy of a backup, so that the backup's messages can be read. It
// listens on loopback, and only this command knows the password. The backup's topic settings are
// not applied, because retention would remove messages.
//
// Lifecycle: the destructor stops the broker and removes the copy. The copy is made next to the
// backup, or in $TMPDIR if that is set.
// Threads: Confined to the main thread. Errors: a Status that says what to do.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>

#include "cli/backup/belfryd_process.h"
#include "cli/backup/file_copy.h"
#include "cli/options/options.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/progress.h"
#include "common/status.h"
#include "common/wire/restored_key.h"

namespace belfry::cli {

class BackupBroker {
 public:
  // By topic, and by the offset of the message.
  using IdempotencyKeys = std::map<std::string, std::unordered_map<uint64_t, wire::RestoredKey>>;

  // `filter` selects the topics whose idempotency keys are needed.
  static StatusOr<BackupBroker> Start(const std::string& backup, const std::string& filter,
                                      Interrupt& interrupt, Progress& progress);

  IdempotencyKeys ReadIdempotencyKeys() const;

  // Returns the options for connecting to the broker.
  const GlobalOptions& access() const { return access_; }
  // Describes the backup's corrupt messages. Empty if there are none.
  const std::string& damage() const { return damage_; }

 private:
  BackupBroker(FileCopy copy, BelfrydProcess belfryd, GlobalOptions access, std::string damage)
      : copy_(std::move(copy)),
        belfryd_(std::move(belfryd)),
        access_(std::move(access)),
        damage_(std::move(damage)) {}

  FileCopy copy_;
  // Declared after `copy_`, so that the process ends before its files are removed.
  BelfrydProcess belfryd_;
  GlobalOptions access_;
  std::string damage_;
};

}  // namespace belfry::cli
