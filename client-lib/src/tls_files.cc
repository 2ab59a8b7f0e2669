// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/tls_files.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <system_error>

#include "client-lib/src/make_error.h"
#include "common/setting_file.h"

namespace belfry::client {
namespace {

Error CheckTlsFile(std::string_view field, const std::string& path) {
  if (path.empty()) return Error();
  const auto wrong = [&](std::string_view what) {
    return MakeError(ErrorCode::kInvalidOption, std::string(field) + ": " + std::string(what) +
                                                    " \"" + ShownPath(path) + "\"");
  };
  std::error_code unknown;
  // Opening a directory succeeds, and only reading it fails.
  if (!std::filesystem::is_regular_file(path, unknown)) return wrong("not a regular file");
  std::ifstream file(path, std::ios::binary);
  if (!file) return wrong("cannot read");
  if (file.peek() == std::ifstream::traits_type::eof()) {
    return wrong(file.bad() ? "cannot read" : "empty file");
  }
  return Error();
}

}  // namespace

Error CheckTlsFiles(const TlsOptions& options) {
  if (Error error = CheckTlsFile("tls.ca_file", options.ca_file)) return error;
  if (Error error = CheckTlsFile("tls.cert_file", options.cert_file)) return error;
  return CheckTlsFile("tls.key_file", options.key_file);
}

}  // namespace belfry::client
