// SPDX-License-Identifier: BSD-3-Clause
// GET /snapshot: a backup of the whole state.
#include "runtime/ports/http/pages/pages.hpp"

#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/http/http_options.hpp"

namespace quorate::pages {

namespace {

http_answer stream_backup(const edge_backend& backend, bool current) {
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
  if (barrier.kind == request_kind::read_local)
    return stream_backup(backend, false);
  if (const auto health = backend.data->health();
      !health.ok && health.why == errc::no_quorum && !health.provisional)
    return error_answer(health.why,
                        "A current backup is not possible: " + health.reason +
                            ". Use consistency=local for this node's own state, which may be stale.");
  return own_request{std::move(barrier),
                     [&backend](std::string_view) { return stream_backup(backend, true); }};
}

}  // namespace quorate::pages
