// SPDX-License-Identifier: Apache-2.0
//
// A point-in-time snapshot of each of the given stores, which the caller reads piece by piece to
// send elsewhere. The snapshot lies in the data directory, mostly as hard links, and is deleted
// with this object:
//
//     DATA_DIR/backup/topic-settings
//              backup/store/db/          a RocksDB checkpoint, one for each store
//
// The tip file is left out. A store that starts from the backup therefore gives all topics new
// epochs (recovery.h), because readers may have seen messages that the backup lacks.
//
// Threads: Next and Make block on the disk, one at a time. Errors: as Status, naming the file.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/store/files/directory_reader.h"
#include "common/status.h"

namespace belfry::store {

class Backup {
 public:
  using Piece = DirectoryReader::Piece;
  struct Store {
    // The store's directory within the backup.
    std::string folder;
    // Writes a checkpoint of the database to `path`, which does not exist yet.
    std::function<Status(const std::string& path)> copy;
  };

  static StatusOr<std::unique_ptr<Backup>> Make(const std::string& data_dir,
                                                const std::vector<Store>& stores,
                                                bool with_settings = true);

  // Returns the next piece, or nullopt after the last one.
  StatusOr<std::optional<Piece>> Next() { return pieces_.Next(kPieceBytes); }

  // Deletes a backup directory that a crashed process has left behind.
  static void Tidy(const std::string& data_dir);

 private:
  static constexpr uint64_t kPieceBytes = 256 << 10;

  explicit Backup(std::string folder) : pieces_(std::move(folder)) {}

  DirectoryReader pieces_;
};

}  // namespace belfry::store
