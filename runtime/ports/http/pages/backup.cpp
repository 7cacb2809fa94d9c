// SPDX-License-Identifier: BSD-3-Clause
// GET /snapshot: a backup of the whole state.
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/wording.hpp"
#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/http/http_options.hpp"

#include <ranges>

namespace quorate::pages {

namespace {

http_answer stream_backup(const edge_backend& backend, bool current, bool without_keyspaces) {
  if (const auto view = backend.data->shards(); !without_keyspaces && view && !view->map->keyspaces().empty())
    return error_answer(
        http_error::precondition_failed,
        "A snapshot would lack the data of the keyspaces " +
            quorate::listed(view->map->keyspaces() | std::views::keys | std::ranges::to<std::vector>()) +
            ". Save everything with quorate backup create, or add without_keyspaces=true "
            "(quorate snapshot save --without-keyspaces).");
  // A cluster that is restored from a diverged state would keep the damage.
  if (const auto health = backend.data->health(); !health.ok && health.why == errc::state_differs)
    return error_answer(health.why, health.reason);
  http_answer answer;
  answer.type = "application/octet-stream";
  wire::SnapshotHead head;
  head.set_current(current);
  answer.pieces = backend.admin->backup(head);
  answer.fields.add("X-Quorate-Index", std::to_string(head.next()));
  answer.fields.add("X-Quorate-Revision", std::to_string(head.revision()));
  if (!answer.pieces)
    return error_answer(errc::not_founded,
                        "This node has not joined a cluster yet, or its disk does not respond.");
  answer.fields.add("X-Quorate-Consistency", current ? "linearizable" : "local");
  return answer;
}

}  // namespace

page_result get_snapshot(const page_request& asked, const edge_backend& backend) {
  // Once this read returns, the local state holds every acknowledged write. The router sets its timeout.
  auto barrier = request_guard::catch_up_query({});
  if (auto wrong = read_consistency(asked.query, barrier.kind))
    return std::move(*wrong);
  auto without_keyspaces = false;
  if (const auto fault = asked.query.read_flag("without_keyspaces", without_keyspaces))
    return bad_parameter(*fault);
  if (barrier.kind == request_kind::read_local)
    return stream_backup(backend, false, without_keyspaces);
  if (const auto health = backend.data->health();
      !health.ok && health.why == errc::no_quorum && !health.provisional)
    return error_answer(health.why,
                        "A current backup is not possible: " + health.reason +
                            ". Use consistency=local for this node's own state, which may be stale.");
  return own_request{std::move(barrier), [&backend, without_keyspaces](std::string_view) {
                       return stream_backup(backend, true, without_keyspaces);
                     }};
}

}  // namespace quorate::pages
