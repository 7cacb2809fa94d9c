// SPDX-License-Identifier: BSD-3-Clause
// The messages between the callers of pools and the node that routes for them.
#pragma once
//
//   client --pool_requests--> client_service --pool_submission--> router --admitted_calls--> pool_router
//          <--pool_results--                 <-------------------pool_results----------------

#include "actors/traffic.hpp"

#include <map>
#include <string>
#include <vector>

namespace quorate {

/// The first byte of a request's body. Earlier releases know only `call`, and refuse the others as malformed.
enum class pool_verb : std::uint8_t {
  call = 2,          ///< the number of the actors' service
  broadcast = 0xfd,  ///< a call without a key, for each node; its response is a pool_wire::Broadcast
  cancel = 0xfe,     ///< a pool_cancellation, which gets no response
};

[[nodiscard]] inline bool has_verb(const payload& body, pool_verb verb) {
  return body.view().starts_with(static_cast<char>(verb));
}
/// \pre the body is not empty
[[nodiscard]] payload with_verb(const payload& body, pool_verb verb);

/// It takes the way of the calls, so that it does not overtake them.
struct pool_cancellation {
  bool is_explicit = true;              ///< otherwise the caller is gone, and each pool's option decides
  std::vector<std::uint64_t> ids = {};  ///< of its calls, ascending; empty: all

  [[nodiscard]] payload encode() const;
  /// \pre the body has the verb `cancel`
  [[nodiscard]] static pool_cancellation parse(const payload& body);
};

/// The error of a call that was cancelled before it had started.
[[nodiscard]] inline failure cancelled_call() {
  return {errc::cancelled, "the call was cancelled, and was not executed"};
}

struct pool_request {
  std::uint64_t id = 0;  ///< the client's own, or a gateway's token
  std::uint32_t timeout_ms = 0;
  bool is_idempotent = false;
  payload body;  ///< as for a replicated actor, or with another pool_verb
};

struct pool_requests {
  std::uint64_t client = 0;  ///< 0: a gateway, whose calls have no order and get `client_replies`
  /// From 1, and raised whenever the client moves on. A node that has returned a call returns all later ones of its round,
  /// so that none overtakes it.
  std::uint64_t round = 0;
  bool stays = false;     ///< the client has no other node
  bool has_left = false;  ///< it knows that the node is leaving, and has no open calls there
  std::vector<pool_request> list = {};
};

struct pool_result {
  std::uint64_t id = 0;
  errc code = errc::ok;
  bool is_returned = false;   ///< the call has not run, and another node may be able to route it
  bool is_unordered = false;  ///< the pool is known to be no singleton
  payload body = {};
};

struct pool_results {
  static constexpr std::string_view name = "pool_results";
  std::uint64_t client = 0;  ///< 0 with `is_leaving`: all
  bool is_leaving = false;   ///< the node is about to stop
  std::vector<pool_result> list = {};
};
QUORATE_LOCAL_MESSAGE(pool_results, client_service)

/// The calls of an authenticated user, for the router to authorize.
struct pool_submission {
  static constexpr std::string_view name = "pool_submission";
  principal who;
  pool_requests calls;
};
QUORATE_LOCAL_MESSAGE(pool_submission, router)

struct admitted_calls {
  static constexpr std::string_view name = "admitted_calls";
  std::string user;
  pool_requests calls;
  std::map<std::uint64_t, failure> refusals = {};  ///< by ID: the calls that were not admitted
};
QUORATE_LOCAL_MESSAGE(admitted_calls, pool_router)

/// A gateway asks for a pool_wire::Survey.
struct survey_pools {
  static constexpr std::string_view name = "survey_pools";
  token id;
};
QUORATE_LOCAL_MESSAGE(survey_pools, pool_router)

/// The node is about to stop.
struct drain_pools {
  static constexpr std::string_view name = "drain_pools";
};
QUORATE_LOCAL_MESSAGE(drain_pools, pool_service)

/// pool_service -> pool_router, at the beginning and the end of its drain.
struct service_drains {
  static constexpr std::string_view name = "service_drains";
  bool is_done = false;
};
QUORATE_LOCAL_MESSAGE(service_drains, pool_router)

/// pool_service -> pool_router, which then finds out whether the pool runs anywhere.
struct pool_start_failed {
  static constexpr std::string_view name = "pool_start_failed";
  std::string pool;
};
QUORATE_LOCAL_MESSAGE(pool_start_failed, pool_router)

/// client_service -> pool_router. The client's waiting calls are held back while it has too much to read.
struct client_backlog {
  static constexpr std::string_view name = "client_backlog";
  std::uint64_t client = 0;
  bool is_full = false;
};
QUORATE_LOCAL_MESSAGE(client_backlog, pool_router)

template <class Inspector>
bool inspect(Inspector& f, pool_request& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("timeout_ms", x.timeout_ms),
                            f.field("is_idempotent", x.is_idempotent), f.field("body", x.body));
}
template <class Inspector>
bool inspect(Inspector& f, pool_requests& x) {
  return f.object(x).fields(f.field("client", x.client), f.field("round", x.round), f.field("stays", x.stays),
                            f.field("has_left", x.has_left), f.field("list", x.list));
}
template <class Inspector>
bool inspect(Inspector& f, pool_result& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("code", x.code),
                            f.field("is_returned", x.is_returned), f.field("is_unordered", x.is_unordered),
                            f.field("body", x.body));
}
template <class Inspector>
bool inspect(Inspector& f, pool_results& x) {
  return f.object(x).fields(f.field("client", x.client), f.field("is_leaving", x.is_leaving),
                            f.field("list", x.list));
}

/// The timeout to pass on with a call that has this much time left. It is a little shorter, so that the next hop can still
/// report that the call has not run.
[[nodiscard]] std::uint32_t onward_timeout_ms(duration left);

}  // namespace quorate
