// SPDX-License-Identifier: BSD-3-Clause
// The messages between a pool router, a node's pool service and its supervisor.
#pragma once
//
//   pool_router                     pool_service                      supervisor
//    |==channel_calls{poll}============>|
//    |<=channel_results{boot, status}===|
//    |==channel_calls{0, 1, 2}=========>|--instance_orders--------------->|
//    |<=channel_results{1}==============|<-instance_reports---------------|
//    |==channel_calls{poll, open 0 2}==>|   forgets 1, and resends the results of 0 and 2 if they were lost

#include "actors/traffic.hpp"

#include <string>
#include <vector>

namespace quorate {

struct channel_call {
  std::uint64_t number = 0;  ///< from 0, for one boot of both nodes
  std::uint64_t lease = 0;   ///< of a singleton: the only one under which it may run
  /// Of a singleton, from 1. A node that has refused a call refuses all later ones of its round, so that none overtakes it.
  std::uint64_t round = 0;
  std::uint32_t timeout_ms = 0;
  std::string user;
  /// A router cancels a call by sending it again, with only the verb `cancel` as its body. If that arrives first, it is refused.
  payload body;
};

struct channel_calls {
  static constexpr std::string_view name = "channel_calls";
  boot_id router_boot;
  boot_id service_boot;
  std::vector<channel_call> list = {};
  std::vector<std::uint64_t> settled = {};  ///< their results have arrived
  std::uint64_t poll = 0;                   ///< counts the polls; 0 if this is none
  // Of a poll:
  std::uint64_t next = 0;
  std::vector<std::uint64_t> open = {};  ///< the numbers below `next` that still matter, in order
  bool has_left = false;                 ///< the router knows of the drain, and has no open calls
};
QUORATE_LOCAL_MESSAGE(channel_calls, pool_service)

/// What has become of a call at a node.
enum class call_fate : std::uint8_t {
  finished,
  refused,      ///< it never runs here under this number, and may be sent again
  unsupported,  ///< the same, because the node's program lacks its message
};

struct channel_result {
  std::uint64_t number = 0;
  call_fate fate = call_fate::finished;
  errc code = errc::ok;
  payload body = {};
  std::uint32_t other_load = 0;  ///< the calls of other routers at this pool
};

struct channel_results {
  static constexpr std::string_view name = "channel_results";
  boot_id router_boot;
  boot_id service_boot;
  std::uint64_t next = 0;  ///< the calls below it were accepted or skipped
  std::uint64_t poll = 0;  ///< that this responds to, or 0
  std::vector<channel_result> list = {};
  std::string status = {};  ///< a pool_wire::Status, after a poll or a change
};
QUORATE_LOCAL_MESSAGE(channel_results, pool_router)

/// pool_service -> supervisor. A *term* lasts from a `start` of a pool on a node until its instances have ended. A
/// singleton's term is named by its lease, and virtual actors have such a term for each partition. Times are those of pool_setup::lease_clock.
struct instance_orders {
  enum class action : std::uint8_t { start, extend, stop };
  struct change {
    action what = action::start;
    std::size_t pool = 0;  ///< in pool_setup::pools
    std::uint64_t term = 0;
    time_point valid_until = time_point::max();  ///< the end of the lease; `stop` ignores it
  };
  struct call {
    std::uint64_t id = 0;
    std::size_t pool = 0;
    std::uint64_t term = 0;
    time_point deadline{};
    std::string user;
    payload body;
  };
  struct cancellation {
    std::uint64_t id = 0;
    std::size_t pool = 0;
  };
  std::vector<change> changes;  ///< they come first
  std::vector<call> calls;
  std::vector<cancellation> cancellations = {};  ///< they come last

  [[nodiscard]] bool empty() const { return changes.empty() && calls.empty() && cancellations.empty(); }
};

/// As pool_wire::Pool::Stall.
enum class stall_kind : std::uint8_t { none, slow, overdue };

/// How a pool's instances on a node stand.
struct instance_counts {
  std::uint32_t running = 0;
  std::uint32_t failures = 0;  ///< in this term
  std::uint32_t failures_in_a_row = 0;
  std::uint32_t killed = 0;  ///< and not exited yet
  stall_kind stall = stall_kind::none;
  bool is_closed = false;     ///< it takes no further calls
  bool has_given_up = false;  ///< a singleton cannot run here, and none of its instances is valid
  bool has_ended = false;     ///< all its instances have exited
  std::string last_failure = {};
  bool is_stuck = false;  ///< of virtual actors: see key_budget
  friend bool operator==(const instance_counts&, const instance_counts&) = default;
};

/// supervisor -> pool_service. Each call gets one result, whose number is the call's ID.
struct instance_reports {
  static constexpr std::string_view name = "instance_reports";
  struct change {
    std::size_t pool = 0;
    std::uint64_t term = 0;
    instance_counts counts;
  };
  std::vector<channel_result> results;
  std::vector<change> changes;
};
QUORATE_LOCAL_MESSAGE(instance_reports, pool_service)

template <class Inspector>
bool inspect(Inspector& f, channel_call& x) {
  return f.object(x).fields(f.field("number", x.number), f.field("lease", x.lease), f.field("round", x.round),
                            f.field("timeout_ms", x.timeout_ms), f.field("user", x.user),
                            f.field("body", x.body));
}
template <class Inspector>
bool inspect(Inspector& f, channel_calls& x) {
  return f.object(x).fields(f.field("router_boot", x.router_boot), f.field("service_boot", x.service_boot),
                            f.field("list", x.list), f.field("settled", x.settled), f.field("poll", x.poll),
                            f.field("next", x.next), f.field("open", x.open),
                            f.field("has_left", x.has_left));
}
template <class Inspector>
bool inspect(Inspector& f, channel_result& x) {
  const auto get_fate = [&x] { return static_cast<std::uint8_t>(x.fate); };
  const auto set_fate = [&x](std::uint8_t fate) {
    x.fate = static_cast<call_fate>(fate);
    return x.fate <= call_fate::unsupported;
  };
  return f.object(x).fields(f.field("number", x.number), f.field("fate", get_fate, set_fate),
                            f.field("code", x.code), f.field("body", x.body),
                            f.field("other_load", x.other_load));
}
template <class Inspector>
bool inspect(Inspector& f, channel_results& x) {
  return f.object(x).fields(f.field("router_boot", x.router_boot), f.field("service_boot", x.service_boot),
                            f.field("next", x.next), f.field("poll", x.poll), f.field("list", x.list),
                            f.field("status", x.status));
}

/// What a call or a result counts as on a link, besides its body.
inline constexpr std::size_t channel_entry_bytes = 64;

}  // namespace quorate
