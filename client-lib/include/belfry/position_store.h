// SPDX-License-Identifier: Apache-2.0
//
// Keeps how far named subscriptions have come, so that a process that starts again goes on where
// the one before had handled everything: SubscribeOptions::name with ClientOptions::position_store.
// Write your own to keep positions beside your data, or use FilePositionStore.
//
// What was handled after the last Save is handled again: nothing is missed, and after a crash the
// messages of up to position_save_interval come twice. After an orderly end none do.
// Threads: Load is called by Subscribe, on its thread, Save by a thread of the client or the one
// that destroys it; both must be Thread-safe. Errors: values. A Load that fails refuses the
// subscription; a Save that fails is reported to ClientOptions::on_notice, and tried again.
#pragma once

#include <optional>
#include <string>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/position.h"

namespace belfry {

// Derive from it to keep positions where you choose.
class BELFRY_API PositionStore {
 public:
  // Runs after the last Save.
  virtual ~PositionStore();
  // Leaves *positions empty if nothing was saved under that name.
  virtual Error Load(const std::string& name, std::optional<Positions>* positions) = 0;
  // Replaces what is saved under that name.
  virtual Error Save(const std::string& name, const Positions& positions) = 0;
};

// A text file for each name, NAME.positions, in a directory that Load creates: versioned, with a
// checksum, replaced by rename after it is on the disk. A file that is damaged, or of a newer
// version, is an error, never a new start. For one process at a time.
class BELFRY_API FilePositionStore final : public PositionStore {
 public:
  // Does not touch the directory yet.
  explicit FilePositionStore(std::string directory);

  // Reads the file of that name.
  Error Load(const std::string& name, std::optional<Positions>* positions) override;
  // Replaces the file of that name.
  Error Save(const std::string& name, const Positions& positions) override;

 private:
  std::string PathOf(const std::string& name) const;

  const std::string directory_;
};

}  // namespace belfry
