// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/protobuf_check.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/stubs/common.h>
#include <link.h>

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client-lib/src/make_error.h"

namespace belfry::client {
namespace {

// Returns the symbols that this shared library imports. Empty in a program that links the library's
// code statically.
std::vector<const char*> ImportedNames() {
  Dl_info info{};
  link_map* self = nullptr;
  const int found = dladdr1(reinterpret_cast<void*>(&ImportedNames), &info,
                            reinterpret_cast<void**>(&self), RTLD_DL_LINKMAP);
  if (found == 0 || *self->l_name == '\0') return {};
  std::map<ElfW(Sxword), ElfW(Addr)> entries;
  for (const ElfW(Dyn)* entry = self->l_ld; entry->d_tag != DT_NULL; ++entry) {
    entries[entry->d_tag] = entry->d_un.d_ptr;
  }
  const auto table = [&](ElfW(Sxword) tag) {
    // On some architectures the loader leaves these addresses relative.
    const ElfW(Addr) address = entries[tag] + (entries[tag] < self->l_addr ? self->l_addr : 0);
    return reinterpret_cast<const void*>(address);
  };
  if (!entries.contains(DT_GNU_HASH)) return {};
  // Undefined symbols come first, and the hash table's second word says where the others begin.
  const size_t count = static_cast<const ElfW(Word)*>(table(DT_GNU_HASH))[1];
  std::vector<const char*> names;
  for (const auto& symbol : std::span(static_cast<const ElfW(Sym)*>(table(DT_SYMTAB)), count)) {
    names.push_back(static_cast<const char*>(table(DT_STRTAB)) + symbol.st_name);
  }
  return names;
}

bool IsInEveryProtobuf(std::string_view name) {
  const auto has = [name](const char* part) { return name.find(part) != std::string_view::npos; };
  // A program that links the same version statically may lack the functions for enums and strings.
  return has("6google8protobuf") && !has("Enum") && !has("ArenaStringPtr");
}

std::set<std::string> ProtobufProviders() {
  std::set<std::string> providers;
  for (const char* const name : ImportedNames()) {
    if (!IsInEveryProtobuf(name)) continue;
    Dl_info info{};
    ElfW(Sym)* symbol = nullptr;
    dladdr1(dlsym(RTLD_DEFAULT, name), &info, reinterpret_cast<void**>(&symbol), RTLD_DL_SYMENT);
    // A program with the same protobuf may have its own copies of data and of inline functions.
    if (symbol == nullptr || symbol->st_shndx == SHN_UNDEF) continue;
    if (symbol->st_info == ELF64_ST_INFO(STB_GLOBAL, STT_FUNC)) providers.insert(info.dli_fname);
  }
  return providers;
}

Error Check() {
  const std::set<std::string> providers = ProtobufProviders();
  if (providers.size() < 2) return {};
  constexpr int kVersion = GOOGLE_PROTOBUF_VERSION;
  return MakeError(
      ErrorCode::kUnsupported,
      fmt::format("libbelfry_client was built with protobuf {}.{}, but this process has another "
                  "version, too ({}); build the library against your protobuf, with FetchContent "
                  "or with cmake -DBELFRY_CLIENT_ONLY=ON -DCMAKE_PREFIX_PATH=YOUR-PREFIX",
                  kVersion / 1'000'000, kVersion / 1000 % 1000, fmt::join(providers, " and ")));
}

}  // namespace

Error CheckProtobuf() {
  // Never destroyed, because a client may be created while the process exits.
  static const Error& result = *new Error(Check());
  return result;
}

}  // namespace belfry::client
