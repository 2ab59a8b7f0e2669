// SPDX-License-Identifier: Apache-2.0
#include "belfry/error.h"

#include "common/error_code.h"

namespace belfry {

const char* ToString(Error::Code code) {
  // The names are string literals.
  return ErrorCodeName(static_cast<ErrorCode>(code)).data();
}

std::string ToString(const Error& error) {
  const std::string name = ToString(static_cast<Error::Code>(error.code));
  return error.text.empty() ? name : name + ": " + error.text;
}

}  // namespace belfry
