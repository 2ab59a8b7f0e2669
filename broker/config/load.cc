// SPDX-License-Identifier: Apache-2.0
#include "broker/config/load.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>
#include <vector>

#include "broker/config/default_node_id.h"
#include "broker/config/environment.h"
#include "broker/config/key_table.h"
#include "broker/config/key_value.h"
#include "broker/config/list_check.h"
#include "broker/config/toml_entries.h"
#include "broker/config/upstream_url.h"
#include "broker/config/validate.h"
#include "broker/config/value_text.h"
#include "common/quantity.h"
#include "common/saved_text.h"
#include "common/setting_file.h"
#include "common/trimmed.h"
#include "common/url.h"

namespace belfry::config {
namespace {

// Ten thousand users with a few rules each.
constexpr size_t kFileBytesMax = size_t{16} << 20;
// How much of a name or value from outside an error repeats.
constexpr size_t kShownBytesMax = 80;

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int get() const { return fd_; }

 private:
  int fd_;
};

Status Unreadable(const std::string& path, int error) {
  const StatusCode code = error == ENOENT ? StatusCode::kNotFound : StatusCode::kFailedPrecondition;
  return MakeStatus(
      code, fmt::format("cannot read the configuration file {}: {}", path, std::strerror(error)));
}

StatusOr<std::string> ReadFile(const std::string& path) {
  // Without O_NONBLOCK, opening a FIFO would hang a broker that reloads.
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() < 0) return Unreadable(path, errno);
  struct stat status;
  if (fstat(file.get(), &status) != 0) return Unreadable(path, errno);
  if (!S_ISREG(status.st_mode)) {
    return FailedPrecondition(
        fmt::format("cannot read the configuration file {}: not a regular file", path));
  }

  std::string text;
  char chunk[16 * 1024];
  while (text.size() <= kFileBytesMax) {
    const ssize_t got = read(file.get(), chunk, sizeof(chunk));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return Unreadable(path, errno);
    if (got == 0) break;
    text.append(chunk, static_cast<size_t>(got));
  }
  if (text.size() > kFileBytesMax) {
    return FailedPrecondition(fmt::format("the configuration file {} is larger than {}", path,
                                          FormatSize(kFileBytesMax)));
  }
  // What a reload sees while an editor or a copy is writing the file anew, or after the disk was
  // full.
  if (text.empty()) {
    return FailedPrecondition(fmt::format(
        "the configuration file {} is empty; to run on the defaults, start without --config",
        path));
  }
  return text;
}

bool IsPem(std::string_view text) { return text.find("-----BEGIN ") != std::string_view::npos; }

Status UnknownKey(const std::string& where, std::string_view name, std::string_view nearest) {
  if (name == "groups") return InvalidArgument(where + ": [[groups]] is now called [[roles]]");
  if (name == "users.groups" || name == "issuers.groups") {
    return InvalidArgument(where + ": the key groups is now called roles");
  }
  return InvalidArgument(fmt::format("{}: unknown key {}; the nearest known key is {}", where,
                                     Quoted(WithoutSecrets(name), kShownBytesMax), nearest));
}

// "topics", "topics.match" and "topics[0].match" are of the list [[topics]].
const TableList* ListOf(std::string_view name) {
  return FindTableList(name.substr(0, name.find_first_of(".[")));
}

std::string ShownText(std::string_view text) {
  if (IsPem(text)) return "\"-----BEGIN...\"";
  return Quoted(WithoutSecrets(text), kShownBytesMax);
}

std::string Shown(const Literal& literal) {
  switch (literal.type) {
    case Literal::Type::kStrings: {
      std::string text = "[";
      for (const std::string& item : literal.items) {
        if (text.size() > kShownBytesMax) return text + ", ...]";
        text += (text.size() > 1 ? ", " : "") + ShownText(item);
      }
      return text + "]";
    }
    case Literal::Type::kAny:
    case Literal::Type::kString:
      return ShownText(literal.text);
    default:
      return literal.text;
  }
}

Status SetKey(const std::string& where, const Key& key, const Literal& literal, Config& config) {
  if (key.shown != nullptr && literal.text.ends_with("***")) {
    return InvalidArgument(fmt::format(
        "{}: {} ends with the *** by which --print-config hides a secret; give the whole URL",
        where, key.name));
  }
  if (SetValue(config, key, literal)) return {};
  const bool hides = key.shown != nullptr && literal.type != Literal::Type::kStrings;
  return InvalidArgument(fmt::format("{}: {} = {} is not allowed; allowed: {}", where, key.name,
                                     hides ? ShownText(key.shown(literal.text)) : Shown(literal),
                                     AllowedValues(key)));
}

// The first entry of an element is the element itself.
Status ApplyElement(const TomlEntry& entry, const std::string& where, Config& config) {
  const TableList& list = *ListOf(entry.key);
  if (entry.key == list.name) {
    list.add(config);
    return {};
  }
  const Key* key = FindKey(list, entry.key);
  if (key == nullptr) return UnknownKey(where, entry.key, NearestKey(list, entry.key));
  return SetKey(where, *key, entry.literal, config);
}

Status Apply(const TomlEntry& entry, const std::string& file, Config& config) {
  const std::string where = fmt::format("{}:{}", file, entry.line);
  if (entry.element) return ApplyElement(entry, where, config);
  if (const Key* key = FindKey(entry.key)) return SetKey(where, *key, entry.literal, config);
  if (const TableList* list = ListOf(entry.key)) {
    return InvalidArgument(fmt::format(
        "{}: {} is a list of tables; write [[{}]] and its keys below", where, list->name, list->name));
  }
  if (!IsTable(entry.key)) return UnknownKey(where, entry.key, NearestKey(entry.key));
  if (entry.is_table) return {};  // "[limits]" with nothing in it
  return InvalidArgument(
      fmt::format("{}: {} is a table; write [{}] and its keys below", where, entry.key, entry.key));
}

// A value of --set or of a variable.
Literal UntypedLiteral(const Key& key, std::string_view text) {
  text = Trimmed(text);
  // A node may have stored its data under the name with the quotes. IgnoredSettings warns of that.
  const bool is_in_use = key.kind == KeyKind::kPath && access(std::string(text).c_str(), F_OK) == 0;
  return {Literal::Type::kAny, std::string(is_in_use ? text : Unquoted(text))};
}

Status ApplySet(std::string_view set, Config& config) {
  const size_t equals = set.find('=');
  if (equals == std::string_view::npos) {
    return InvalidArgument(fmt::format("--set {}: write it as key=value", ShownText(set)));
  }
  const std::string_view name = Trimmed(set.substr(0, equals));
  const Key* key = FindKey(name);
  if (const TableList* list = ListOf(name); key == nullptr && list != nullptr) {
    return InvalidArgument(
        fmt::format("--set {}: [[{}]] tables cannot be set on the command line; put them in a file "
                    "and pass it with --config",
                    Quoted(name, kShownBytesMax), list->name));
  }
  if (key == nullptr) return UnknownKey("--set", name, NearestKey(name));
  return SetKey("--set", *key, UntypedLiteral(*key, set.substr(equals + 1)), config);
}

Status ApplyEnvironment(std::span<const std::string> environment, Config& config,
                        ElementPlaces& places) {
  if (Status status = RefuseRenamedVariables(environment); !status.ok()) return status;
  std::pair<const TableList*, uint64_t> table;
  for (const Variable& variable : SettingsIn(environment)) {
    const std::pair own(variable.list, variable.element);
    if (variable.list != nullptr && std::exchange(table, own) != own) {
      variable.list->add(config);
      places.variables[std::string(variable.list->name)].push_back(
          variable.name.substr(0, variable.name.rfind("__")));
    }
    Literal literal = UntypedLiteral(*variable.key, variable.value);
    const bool is_key_set = variable.key->name == "issuers.keys" && literal.text.starts_with('{');
    if (is_key_set || (variable.key->kind == KeyKind::kPath && IsPem(literal.text))) {
      literal.text = std::string(kVariableScheme) + variable.name;
    }
    if (Status status = SetKey(variable.name, *variable.key, literal, config); !status.ok()) {
      return status;
    }
  }
  return {};
}

// Files may have bounds that were enough for a smaller default.
uint64_t DefaultPayloadBytes(const Config& config) {
  const uint64_t room = std::min(config.limits.frame_bytes, config.slow.queue_bytes);
  constexpr uint64_t kLeast = uint64_t{1} << 20;
  return std::clamp(room - kFrameOverheadBytes, kLeast, LimitsConfig().payload_bytes);
}

// Keys whose default depends on others. No number below 1 can be set for them.
void ForgetSizes(Config& config) {
  config.limits.payload_bytes = config.slow.redis_queue_bytes = 0;
}
void FillSizes(Config& config) {
  if (config.limits.payload_bytes == 0) config.limits.payload_bytes = DefaultPayloadBytes(config);
  if (config.slow.redis_queue_bytes == 0) {
    config.slow.redis_queue_bytes =
        std::max(SlowConfig().redis_queue_bytes, config.slow.queue_bytes);
  }
}

}  // namespace

StatusOr<Config> LoadText(std::string_view text, const std::string& file,
                          std::span<const std::string> sets, const Surroundings& surroundings) {
  Config config;
  ForgetSizes(config);
  for (const std::string& set : surroundings.defaults) {
    if (Status status = ApplySet(set, config); !status.ok()) return status;
  }
  StatusOr<std::vector<TomlEntry>> entries = ParseTomlEntries(text, file);
  if (!entries.ok()) return entries.status();
  ElementPlaces places{file, {}};
  for (const TomlEntry& entry : *entries) {
    if (Status status = Apply(entry, file, config); !status.ok()) return status;
    if (entry.element && entry.is_table) places.lines[entry.key].push_back(entry.line);
  }
  if (Status status = ApplyEnvironment(surroundings.environment, config, places); !status.ok()) {
    return status;
  }
  for (TopicRule& rule : config.topics) {
    rule.settings.replicas = std::max<uint64_t>(rule.replicas, 1);
    rule.settings.keys = static_cast<uint32_t>(rule.keys);
  }
  if (Status status = CheckLists(config, places); !status.ok()) return status;
  for (const std::string& set : sets) {
    if (Status status = ApplySet(set, config); !status.ok()) return status;
  }
  if (Status status = ExpandUpstreamUrl(config.redis); !status.ok()) return status;
  GiveNodeId(config);
  FillSizes(config);
  if (Status status = Validate(config); !status.ok()) return status;
  return config;
}

StatusOr<Config> Load(const std::optional<std::string>& path, std::span<const std::string> sets,
                      const Surroundings& surroundings) {
  if (!path) return LoadText("", "", sets, surroundings);
  const StatusOr<std::string> bytes = ReadFile(*path);
  if (!bytes.ok()) return bytes.status();
  const StatusOr<std::string> text = DecodeSavedText(*bytes);
  if (!text.ok()) {
    return InvalidArgument(
        fmt::format("the configuration file {} {}", *path, MessageOf(text.status())));
  }
  return LoadText(*text, *path, sets, surroundings);
}

}  // namespace belfry::config
