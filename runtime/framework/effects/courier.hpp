// SPDX-License-Identifier: BSD-3-Clause
// Carries the letters in a group's outbox to their shards.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/framework/effects/handler_pace.hpp"

#include <deque>
#include <functional>
#include <map>

namespace quorate {

/// Sorts the outbox by target shard, and has one Deliver in flight for each. A target that fails delays no other.
/// Invariant: all of the group's earlier letters for the same shard were executed there before a Deliver is sent. So the
/// target needs one mark per source, whatever is lost or repeated, and however many couriers work at once.
/// Durability: none. A new courier starts at the oldest letter that is not acknowledged.
class courier {
public:
  /// Sends a Deliver, and returns the ID of the reply.
  using sender = std::function<token(const std::string& keyspace, std::uint32_t shard, effect_wire::Request)>;

  static constexpr duration request_timeout = std::chrono::seconds{5};
  /// A request gets no reply if the node has no router.
  static constexpr duration reply_timeout = request_timeout + std::chrono::seconds{1};

  explicit courier(std::string own_keyspace = {}) : own_keyspace_(std::move(own_keyspace)) {}

  /// Sends what is ready. `rows` is the state of the actors' service. Returns when to call it again at the latest.
  [[nodiscard]] time_point deliver(const store_view& rows, const effect_wire::Head& head, const sender& send,
                                   time_point now);
  /// Ignores a reply to any other request.
  void on(const client_reply& reply, time_point now);
  /// Returns the numbers for an Ack, if one is due. They are returned again after `patience` unless they are erased.
  [[nodiscard]] std::vector<std::uint64_t> take_acknowledgements(const store_view& rows, duration patience,
                                                                 time_point now);
  /// Forgets the letters, but not the sizes of keyspaces.
  void stop();

private:
  using target = std::pair<std::string, std::uint32_t>;  ///< a keyspace and a shard

  struct lane {
    std::deque<std::uint64_t> numbers;
    token request{};                  ///< in flight, or 0
    std::size_t sent = 0;             ///< of `numbers`, in that request
    std::uint64_t source = 0;         ///< of the last of these
    std::size_t sent_max = SIZE_MAX;  ///< lower while the target takes only a few at a time
    time_point send_at{};
    duration pause{};  ///< after the last failure
  };

  [[nodiscard]] effect_wire::Letter letter_in(std::string_view row) const;
  void read_outbox(const store_view& rows, const effect_wire::Head& head);
  void send_next(const store_view& rows, const target& to, lane& waiting, const sender& send, time_point now);
  [[nodiscard]] std::uint32_t shards_of(const std::string& keyspace) const;
  /// Reads the outbox again if this changes the letters' shards. Returns whether it did.
  bool learn_shards(std::string keyspace, std::uint32_t shards);

  std::string own_keyspace_;
  std::map<std::string, std::uint32_t> shards_;  ///< by keyspace; an unknown one is assumed to have 1
  std::map<target, lane> lanes_;
  std::map<target, recent_pace> paces_;
  std::uint64_t read_from_ = 0;
  std::vector<std::uint64_t> executed_;       ///< by their targets, and not in an Ack yet
  std::vector<std::uint64_t> acknowledging_;  ///< in the last Ack
  time_point gather_until_{};                 ///< before this, only a full or repeated Ack is due
  time_point acknowledge_again_at_{};
};

}  // namespace quorate
