// SPDX-License-Identifier: Apache-2.0
//
// The one table of keys. Reading a file, --set, --print-config, the suggestion for a mistyped key,
// reloads and the test of conf/belfry.toml all follow from it: a new key is one line here, one
// member in config.h (which holds its default) and one paragraph in conf/belfry.toml. A key of a
// later release does not stand here and is therefore an error, never accepted and ignored.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/config/config.h"

namespace belfry::config {

enum class KeyKind {
  kName,      // 1 to 64 of A-Z a-z 0-9 . _ -
  kPath,      // a file or folder; relative to the working directory
  kAddress,   // host:port, numeric
  kListener,  // kAddress, unix:PATH, or one of each
  kFileMode,  // three octal digits
  kHost,      // host:port to connect to; a name is allowed
  kHosts,     // a list of them
  kRedis,     // kHost, or a redis:// URL
  kNames,     // a list of kName
  kTexts,     // a text, or a list of texts
  kSize,      // bytes
  kDuration,  // nanoseconds
  kInteger,
  kBoolean,
  kChoice,         // one of a few words
  kFilter,         // a wildcard filter
  kGlob,           // a Redis pattern
  kTopicPatterns,  // a list of rules (topic_pattern.h), where {user} stands for a name
};

// The member of a Config that a key sets; its type follows from the kind.
using Field =
    std::variant<std::string* (*)(Config&), std::vector<std::string>* (*)(Config&),
                 uint64_t* (*)(Config&), Duration* (*)(Config&), bool* (*)(Config&),
                 observability::LogLevel* (*)(Config&), observability::LogFormat* (*)(Config&),
                 ReplayKind* (*)(Config&), Durability* (*)(Config&), RedisRelay* (*)(Config&)>;

struct Key {
  std::string_view name;  // dotted: "limits.payload_bytes"
  KeyKind kind;
  Field field;
  // Both included, in the unit of the kind; meaningless for text, booleans and choices.
  uint64_t min = 0;
  uint64_t max = 0;
  bool may_be_empty = false;
  // "none" is another word for 0.
  bool zero_is_none = false;
  // Taken over by a reload (SIGHUP) without a restart.
  bool reloadable = false;
  std::string_view doc;
  // For a text that may hold a secret: returns what may be shown of it.
  std::string (*shown)(std::string_view text) = nullptr;
};

// In the order of conf/belfry.toml.
std::span<const Key> Keys();

// A list of tables, as [[topics]]. Each of its keys, named as "topics.match", sets a member of the
// last element, which must be there.
struct TableList {
  std::string_view name;
  std::span<const Key> keys;
  size_t (*size)(const Config& config);
  void (*add)(Config& config);
  // That element becomes the only one.
  void (*copy_one)(const Config& from, size_t element, Config& to);
  bool (*same)(const Config& left, const Config& right);
  void (*copy)(const Config& from, Config& to);
};

// In the order of conf/belfry.toml.
std::span<const TableList> TableLists();

// Null if there is none of that name.
const Key* FindKey(std::string_view name);
const Key* FindKey(const TableList& list, std::string_view name);
const TableList* FindTableList(std::string_view name);

// True if `name` is a table that holds keys, as "limits" or "security.tls".
bool IsTable(std::string_view name);

// What an unknown key was probably to be: the key or table whose name takes the fewest edits.
std::string_view NearestKey(std::string_view name);
// The same among the keys of one list.
std::string_view NearestKey(const TableList& list, std::string_view name);

}  // namespace belfry::config
