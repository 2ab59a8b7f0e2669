// SPDX-License-Identifier: Apache-2.0
//
// A broker of this command's own that serves a copy of a backup, so that its messages can be read.
// It listens on loopback, and only this command knows the password. The settings of the backup do
// not hold there: retention would remove messages.
//
// Lifecycle: the broker and the copy are gone with this object. The copy is made beside the backup,
// or in $TMPDIR if that is set.
// Threads: Confined to the main thread. Errors: as Status, with what to do.
#pragma once

#include <string>
#include <utility>

#include "cli/backup/belfryd_process.h"
#include "cli/backup/file_copy.h"
#include "cli/options/options.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/progress.h"
#include "common/status.h"

namespace belfry::cli {

class BackupBroker {
 public:
  static StatusOr<BackupBroker> Start(const std::string& backup, Interrupt& interrupt,
                                      Progress& progress);

  // How to reach it.
  const GlobalOptions& access() const { return access_; }
  // Which messages of the backup cannot be read; empty: all can.
  const std::string& damage() const { return damage_; }

 private:
  BackupBroker(FileCopy copy, BelfrydProcess belfryd, GlobalOptions access, std::string damage)
      : copy_(std::move(copy)),
        belfryd_(std::move(belfryd)),
        access_(std::move(access)),
        damage_(std::move(damage)) {}

  FileCopy copy_;
  // Ends before its files go.
  BelfrydProcess belfryd_;
  GlobalOptions access_;
  std::string damage_;
};

}  // namespace belfry::cli
