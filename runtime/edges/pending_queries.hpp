// SPDX-License-Identifier: BSD-3-Clause
// Clients' reads that an edge has asked its node's reader for.
#pragma once

#include "actors/traffic.hpp"

#include <map>
#include <optional>
#include <vector>

namespace quorate {

/// Reads under way, each under a token of the edge's own, so that a late answer finds nobody.
/// Invariant: a read is taken out once: with its answer, at its deadline, or when the node stops serving.
class pending_queries {
public:
  /// `client` is who is to be answered; `what` gets its id here. \returns what to ask for
  const query& add(token client, query what);
  /// Who waits for the answer to this query; nobody where it is late.
  [[nodiscard]] std::optional<token> answered(token id);

  /// Records that the reader is working on the query, and returns who waits for it.
  [[nodiscard]] std::optional<token> running(token id);

  struct overdue {
    token id;      ///< the query's
    token client;  ///< who waits for it
    bool running = false;
  };
  /// Those whose deadline has passed.
  [[nodiscard]] std::vector<overdue> expired(time_point now);
  /// Who waits, the oldest first; nobody does afterwards.
  [[nodiscard]] std::vector<token> give_up();
  /// All of them, to be asked again.
  [[nodiscard]] queries all() const;

  [[nodiscard]] std::size_t size() const { return list_.size(); }
  [[nodiscard]] bool empty() const { return list_.empty(); }
  void verify(const std::string& whose) const;

private:
  struct waiting {
    token client;
    query what;
    bool running = false;
  };
  std::map<token, waiting> list_;  ///< by the query's token
  std::uint64_t count_ = 0;        ///< of all there ever were
};

}  // namespace quorate
