// SPDX-License-Identifier: Apache-2.0
//
// pusher-resume.js, compiled in (belfry_embed_page writes the definition).
// Threads: Immutable.
#pragma once

#include "common/page_file.h"

namespace belfry::frontend::pusher {

extern const PageFile kPageFiles[1];

}  // namespace belfry::frontend::pusher
