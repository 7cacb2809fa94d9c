// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/reconfiguration.hpp"

#include <algorithm>

namespace quorate {

// The body is "STATE[ DETAIL][\tID]\n", followed by the serialized epoch.
reconfiguration_reply reconfiguration_reply::decode(cluster_wish::kind kind, errc code,
                                                    std::string_view body) {
  if (code != errc::ok)
    return {code, std::string{body}};
  if (kind == cluster_wish::kind::look_up)
    return {.looked_up = change_status::decode(body)};
  reconfiguration_reply out;
  const auto head = body.substr(0, body.find('\n'));
  if (head.size() == body.size() || !out.epoch.ParseFromString(std::string{body.substr(head.size() + 1)}))
    return {};
  const auto line = head.substr(0, head.rfind('\t'));
  out.state = line.substr(0, line.find(' '));
  out.detail = line.substr(std::min(line.size(), out.state.size() + 1));
  out.id = head.substr(std::min(head.size(), line.size() + 1));
  return out;
}

}  // namespace quorate
