// SPDX-License-Identifier: BSD-3-Clause
// GET /openapi.json. cmake/rooms.cmake generates `openapi_text` from docs/openapi.json.
#include "runtime/edges/http/pages/pages.hpp"

namespace quorate::pages {

page_result get_openapi(const page_request&, const edge_backend&) {
  return http_answer{.body = openapi_text()};
}

}  // namespace quorate::pages
