// SPDX-License-Identifier: Apache-2.0
//
// The files of page/, compiled in (belfry_embed_page writes the definitions).
// Threads: Immutable.
#pragma once

#include "common/page_file.h"

namespace belfry::frontend::console {

extern const PageFile kPageFiles[37];

}  // namespace belfry::frontend::console
