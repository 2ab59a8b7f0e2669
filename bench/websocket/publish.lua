-- SPDX-License-Identifier: Apache-2.0
-- For wrk: ../web/post.lua with a JSON body, which is the argument after the URL.
dofile(debug.getinfo(1, "S").source:match("^@(.*)/") .. "/../web/post.lua")
wrk.headers["Content-Type"] = "application/json"

function init(arguments)
  wrk.body = arguments[1]
end
