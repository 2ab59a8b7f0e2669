// SPDX-License-Identifier: Apache-2.0
//
// Aliases for the types of net/http that this listener uses throughout.
//
// Threads: values.
#pragma once

#include "net/http/paced_output.h"
#include "net/http/query.h"
#include "net/http/request.h"
#include "net/http/response.h"

namespace belfry::frontend::web {

using belfry::http::Query;
using belfry::http::Request;
using belfry::http::Response;
using belfry::http::Unescaped;

}  // namespace belfry::frontend::web
