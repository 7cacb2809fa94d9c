// SPDX-License-Identifier: BSD-3-Clause
// A client's queries, without actors, threads and clocks.
#pragma once

#include "actors/command.hpp"
#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "runtime/client/node_distances.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace quorate {

/// Asks a node, and another one where no answer comes or it cannot give one: a query changes nothing, so that any number of nodes
/// may be asked. A node that reports the query as running is waited for.
/// Invariant: every query gets exactly one result, by its deadline.
class client_reads {
public:
  struct ask {
    std::size_t node;
    token id;
    bool linearizable = true;
    payload request;
    duration timeout{};  ///< until the query's deadline
  };
  struct result {
    token id;
    errc code = errc::ok;
    payload body;  ///< the state machine's answer, or why there is none
    std::size_t responder = 0;
  };
  /// To be carried out in any order.
  struct effects {
    std::vector<ask> asks;
    std::vector<result> results;
  };

  /// Nodes are numbered from 0. Who is silent for `retry_after` is not waited for; twice as long each further time.
  client_reads(std::size_t nodes, duration retry_after) : connected_(nodes), retry_after_(retry_after) {}

  /// There is one more node; it has the next number.
  void add_node() { connected_.push_back(false); }
  void submit(token id, bool linearizable, payload request, time_point deadline, time_point now);
  /// The round trip of a new connection; call it before `connected`.
  void set_round_trip(std::size_t node, duration round_trip) { distances_.set(node, round_trip); }
  void connected(std::size_t node, time_point now);
  void lost(std::size_t node, time_point now);
  void on(std::size_t node, const result& answer, time_point now);
  /// Every 10 ms or so.
  void tick(time_point now);
  /// Whatever has no result gets this one.
  void close(errc code, const payload& why);

  /// What is to be done, once.
  [[nodiscard]] effects take() { return std::exchange(effects_, {}); }
  [[nodiscard]] std::size_t unanswered() const { return open_.size(); }

private:
  static constexpr std::size_t nobody = SIZE_MAX;

  struct entry {
    token id;  ///< the caller's, which may name another query later
    bool linearizable = true;
    payload request;
    time_point deadline{};
    time_point asked_at{};
    time_point ask_again_at{};
    std::size_t node = nobody;  ///< that was asked last
    std::uint32_t attempts = 0;
    errc refusal = errc::no_quorum;  ///< the last node's word
    payload why;
    bool running = false;  ///< `node` has sent a query_notice
  };

  /// Asks the next node that is connected, rather another one than the last.
  void ask_next(token id, entry& e, time_point now);

  std::vector<bool> connected_;
  duration retry_after_;
  node_distances distances_;
  std::size_t current_ = 0;      ///< asked first, as long as it answers
  std::map<token, entry> open_;  ///< by an id of our own, never used again: answers may come late
  std::uint64_t count_ = 0;
  effects effects_;
};

}  // namespace quorate
