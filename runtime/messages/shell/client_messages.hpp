// SPDX-License-Identifier: BSD-3-Clause
// What an external client and a node's client service say to each other.
#pragma once

#include "actors/shell/type_ids.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/shell/command_lists.hpp"
#include "runtime/messages/shell/pool_type_ids.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/messages/shell/version_range.hpp"
#include "runtime/routing/shell/type_ids.hpp"

#include <caf/typed_actor.hpp>

#include <functional>

namespace quorate {

/// Of the messages between clients and nodes.
inline constexpr std::uint32_t client_wire_version = 6;
inline constexpr version_range client_versions{6, client_wire_version};

/// client -> peer handshake actor, which passes it on to the client service.
struct client_hello {
  std::uint32_t version = client_versions.oldest;
  std::string cluster;
  std::uint64_t client = 0;        ///< random, the same for every node that the client talks to
  std::uint64_t attempt = 0;       ///< comes back with the answer
  caf::strong_actor_ptr answerer;  ///< the client's actor
  std::function<std::uint64_t()> unfetched =
      {};                         ///< within a node: bytes of long messages that it has not taken yet
  std::string principal = {};     ///< within a node: whom its certificate is for; empty: it has shown none
  std::uint32_t version_max = 0;  ///< the client supports `version` up to this; 0: only `version`
  std::uint64_t certificate_issued_ms = UINT64_MAX;  ///< within a node: see certificate_facts
  std::string address = {};                          ///< within a node: where the connection comes from
};

/// client_service -> client.
struct client_welcome {
  std::uint64_t attempt = 0;
  node_id node;
  boot_id boot;
  caf::strong_actor_ptr service;                   ///< takes client_commands
  std::uint32_t version = client_versions.oldest;  ///< the negotiated version
  std::string identity = {};                       ///< see cluster_pin; empty from a node of 0.6.0

  /// The `identity` of a node that has no cluster yet.
  static constexpr std::string_view no_identity = "-";
};

/// client_service -> client: why not, in one sentence.
struct client_refusal {
  std::uint64_t attempt = 0;
  std::string reason;
};

/// client -> client_service.
struct client_commands {
  std::uint64_t client = 0;
  std::vector<command> list;
};

/// client_service -> client: what became of commands.
struct client_results {
  node_id node;
  boot_id boot;
  std::vector<outcome> list;
};

/// client -> client_service: queries for the state machine. Each is answered once, by `timeout`.
struct client_queries {
  struct entry {
    token id;
    bool linearizable = true;
    payload request;
    std::uint64_t timeout_ms = 0;
  };
  std::uint64_t client = 0;
  std::vector<entry> list;
};

/// client_service -> client.
struct client_answers {
  struct entry {
    token id;
    errc code = errc::ok;
    payload body;
  };
  std::vector<entry> list;
};

/// client -> client_service: it will submit these to nobody any more; whoever can still take them back does, and says so in
/// client_results, with taken_back.
struct client_withdraw {
  std::uint64_t client = 0;
  std::vector<command_id> ids;
};

/// client -> client_service: see feed_subscribe and feed_credit.
struct client_follow {
  enum class step : std::uint8_t { begin = 0, more = 1, stop = 2 };
  std::uint64_t client = 0;
  token id;  ///< the client's own, of one subscription at one node
  step what = step::begin;
  std::uint8_t service = 0;
  std::uint64_t from = 0;
  bool only_new = false;
  std::uint64_t credits = 0;  ///< bytes; of `more`: so many more
  bool resumed = false;       ///< see feed_subscribe
};

/// client_service -> client.
struct client_rows {
  std::vector<feed_part> list;
};

/// client_service -> client, and node -> client_service: where the members can be reached now, "host:port" each.
struct client_members {
  std::uint64_t epoch = 0;  ///< nodes tell of it at different times: an older one does not count
  std::vector<std::string> addresses;
};

/// Local to a client: a dialler has got hold of a node's handshake actor, or knows why not.
struct client_dialled {
  std::uint64_t attempt = 0;
  caf::strong_actor_ptr handshake;
  std::string why;
  bool may_come = false;  ///< nobody answers there yet
};

/// Local to a client: there are new submissions, or it is to close.
struct client_wake {};

/// Writes or reads the details of the errors in `list`.
template <binary_inspector Inspector, class List>
bool apply_error_details(Inspector& f, List& list) {
  for (auto& one : list) {
    if (one.code == errc::ok)
      continue;
    auto detail = detail_of(one.body);
    auto reason = static_cast<std::uint8_t>(detail.reason);
    if (!f.apply(reason) || !f.apply(detail.shards))
      return false;
    if constexpr (Inspector::is_loading)
      attach_detail(one.body, {error_reason{reason}, detail.shards});
  }
  return true;
}

template <class Inspector>
bool inspect(Inspector& f, client_hello& x) {
  return inspect_extended(f, x, std::tuple{f.field("version_max", x.version_max)},
                          f.field("version", x.version), f.field("cluster", x.cluster),
                          f.field("client", x.client), f.field("attempt", x.attempt),
                          f.field("answerer", x.answerer));
}
template <class Inspector>
bool inspect(Inspector& f, client_welcome& x) {
  return inspect_extended(f, x, std::tuple{f.field("version", x.version), f.field("identity", x.identity)},
                          f.field("attempt", x.attempt), f.field("node", x.node), f.field("boot", x.boot),
                          f.field("client_service", x.service));
}
template <class Inspector>
bool inspect(Inspector& f, client_refusal& x) {
  return f.object(x).fields(f.field("attempt", x.attempt), f.field("reason", x.reason));
}
template <class Inspector>
bool inspect(Inspector& f, client_commands& x) {
  if constexpr (binary_inspector<Inspector>)
    return f.apply(x.client) && apply_list(f, x.list);
  else
    return f.object(x).fields(f.field("client", x.client), f.field("list", x.list));
}
template <class Inspector>
bool inspect(Inspector& f, client_results& x) {
  if constexpr (binary_inspector<Inspector>)
    return f.apply(x.node) && f.apply(x.boot) && apply_list(f, x.list) && apply_error_details(f, x.list);
  else
    return f.object(x).fields(f.field("node", x.node), f.field("boot", x.boot), f.field("list", x.list));
}

template <class Inspector>
bool inspect(Inspector& f, client_queries::entry& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("linearizable", x.linearizable),
                            f.field("request", x.request), f.field("timeout_ms", x.timeout_ms));
}
template <class Inspector>
bool inspect(Inspector& f, client_queries& x) {
  return f.object(x).fields(f.field("client", x.client), f.field("list", x.list));
}
template <class Inspector>
bool inspect(Inspector& f, client_members& x) {
  return f.object(x).fields(f.field("epoch", x.epoch), f.field("addresses", x.addresses));
}
template <class Inspector>
bool inspect(Inspector& f, client_withdraw& x) {
  return f.object(x).fields(f.field("client", x.client), f.field("ids", x.ids));
}
template <class Inspector>
bool inspect(Inspector& f, client_follow& x) {
  const auto get = [&x] { return static_cast<std::uint8_t>(x.what); };
  const auto set = [&x](std::uint8_t step) {
    x.what = static_cast<client_follow::step>(step);
    return step <= static_cast<std::uint8_t>(client_follow::step::stop);
  };
  return inspect_extended(f, x, std::tuple{f.field("resumed", x.resumed)}, f.field("client", x.client),
                          f.field("id", x.id), f.field("what", get, set), f.field("service", x.service),
                          f.field("from", x.from), f.field("only_new", x.only_new),
                          f.field("credits", x.credits));
}
template <class Inspector>
bool inspect(Inspector& f, feed_row& x) {
  return f.object(x).fields(f.field("key", x.key), f.field("bytes", x.bytes));
}
template <class Inspector>
bool inspect(Inspector& f, feed_part& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("rows", x.rows), f.field("code", x.code),
                            f.field("why", x.why), f.field("begins_before", x.begins_before));
}
template <class Inspector>
bool inspect(Inspector& f, client_rows& x) {
  return f.object(x).fields(f.field("list", x.list));
}
template <class Inspector>
bool inspect(Inspector& f, client_answers::entry& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("code", x.code), f.field("body", x.body));
}
template <class Inspector>
bool inspect(Inspector& f, client_answers& x) {
  if constexpr (binary_inspector<Inspector>)
    return f.apply(x.list) && apply_error_details(f, x.list);
  else
    return f.object(x).fields(f.field("list", x.list));
}

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_client, quorate::first_internal_type_id + 190)
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_hello))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_welcome))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_refusal))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_commands))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_results))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_dialled))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_wake))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_queries))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_answers))
CAF_ADD_TYPE_ID(quorate_client, (quorate::client_members))
CAF_END_TYPE_ID_BLOCK(quorate_client)

// The block above is full.
CAF_BEGIN_TYPE_ID_BLOCK(quorate_client_more, quorate::first_internal_type_id + 600)
CAF_ADD_TYPE_ID(quorate_client_more, (quorate::client_withdraw))
CAF_ADD_TYPE_ID(quorate_client_more, (quorate::client_follow))
CAF_ADD_TYPE_ID(quorate_client_more, (quorate::client_rows))
CAF_END_TYPE_ID_BLOCK(quorate_client_more)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_dialled)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_wake)

namespace quorate {

/// A node's client service, as clients, the peer handshake actor and the replica see it.
/// What of it goes over the wire.
using client_wire_messages =
    messages<client_hello, client_welcome, client_refusal, client_commands, client_results, client_queries,
             client_answers, client_members, client_withdraw, client_follow, client_rows, routes_request,
             routes_reply>;

using client_service_actor =
    caf::typed_actor<caf::result<void>(client_hello), caf::result<void>(client_commands),
                     caf::result<void>(origin, client_outcomes), caf::result<void>(client_queries),
                     caf::result<void>(client_replies), caf::result<void>(client_members),
                     caf::result<void>(client_withdraw), caf::result<void>(client_follow),
                     caf::result<void>(feed_parts), caf::result<void>(origin, client_admission),
                     caf::result<void>(shard_calls), caf::result<void>(origin, external_replies),
                     caf::result<void>(routes_request), caf::result<void>(origin, routes_reply),
                     caf::result<void>(pool_requests), caf::result<void>(origin, pool_results)>;
/// A client's actor.
using answerer_actor = caf::typed_actor<
    caf::result<void>(client_welcome), caf::result<void>(client_refusal), caf::result<void>(client_results),
    caf::result<void>(client_dialled), caf::result<void>(client_wake), caf::result<void>(client_answers),
    caf::result<void>(client_members), caf::result<void>(client_rows), caf::result<void>(shard_replies),
    caf::result<void>(routes_reply), caf::result<void>(pool_results)>;

}  // namespace quorate
