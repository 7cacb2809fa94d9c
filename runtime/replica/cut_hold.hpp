// SPDX-License-Identifier: BSD-3-Clause
// A replica's part in a backup's consistent cut; see runtime/shards/cuts.proto.
#pragma once

#include "runtime/replica/cut_views.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// Keeps the views of cuts, and decides when a pause of the writes has lasted too long.
/// Invariant: a hold has a deadline, and a quarantined replica has no view.
class cut_hold {
public:
  /// Takes, renews and frees views as the batch that has just been executed demands.
  void update_views(const replica_view& group, replica_out& o);
  void expire_views(const replica_view& group, replica_out& o);
  void drop_views() { views_.clear(); }
  [[nodiscard]] bool has_views() const { return !views_.empty(); }
  /// Passes the query to the reader with the view of its cut. Returns false if it is not about one.
  [[nodiscard]] bool read(const query& q, const replica_view& group, replica_out& o);

  /// Follows the executor's record. Returns whether a hold may have ended, so that writes must be proposed again.
  [[nodiscard]] bool observe(const cuts::State& state, const replica_view& group, time_point now);
  [[nodiscard]] bool is_held() const { return cut_.phase() == cuts::State::HELD; }
  /// The body of the command that ends the hold, whenever one is due.
  [[nodiscard]] std::optional<payload> take_expiry(time_point now);
  [[nodiscard]] const cuts::State& observed() const { return cut_; }

  void verify(const replica_view& group) const;

private:
  cuts::views views_;
  cuts::State cut_;
  time_point ends_at_{};
  unsigned expiries_ = 0;  ///< proposed for this hold
};

}  // namespace quorate
