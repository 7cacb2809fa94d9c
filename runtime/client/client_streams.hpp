// SPDX-License-Identifier: BSD-3-Clause
// A client's event streams, without actors, threads and clocks.
#pragma once

#include "runtime/messages/feed_messages.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Follows the event rows of services, each at one node, and at another one where that is lost or serves nobody, from the row behind
/// the last that has come.
/// Invariant: each owner gets the rows of its service in their order, each once, from its beginning on; none is left out but those
/// that the state machine has forgotten meanwhile.
class client_streams {
public:
  struct wish {
    std::uint8_t service = 0;
    std::uint64_t from = 0;
    bool only_new = false;     ///< from the row on that is written next, whatever `from` says
    bool paced = false;        ///< the stream pauses while its owner is behind with `acknowledge`
    key_filter only_key = {};  ///< for shared_streams and client_keyspaces; this class ignores it
    bool resumed = false;      ///< the cluster has reached the position before `from`; see feed_subscribe
  };
  /// What a node is to be told: see client_follow.
  struct order {
    enum class kind : std::uint8_t { begin, more, stop };
    std::size_t node = 0;
    kind what = kind::begin;
    token id;
    wish wanted = {};
    std::uint64_t credits = 0;
  };
  /// To be carried out in this order.
  struct effects {
    std::vector<order> orders;
    std::vector<feed_part> parts;  ///< their ids are the owners'; one whose code is not ok is the last
    /// One entry for each stream that no node has served for 5 s, once per outage: the last refusal, if there was one.
    std::vector<std::string> stalls;
  };

  /// Nodes are numbered from 0. Who refuses is asked again after `retry_after`, if nobody else is there.
  client_streams(std::size_t nodes, duration retry_after) : connected_(nodes), retry_after_(retry_after) {}

  /// There is one more node; it has the next number.
  void add_node() { connected_.push_back(false); }
  /// \pre no stream has this owner
  void begin(token owner, wish wanted, time_point now);
  void stop(token owner);
  /// The owner of a paced stream has consumed rows with this many bytes.
  void acknowledge(token owner, std::size_t bytes);
  void connected(std::size_t node, time_point now);
  void lost(std::size_t node, time_point now);
  void on(std::size_t node, feed_part part, time_point now);
  /// Every 10 ms or so.
  void tick(time_point now);
  /// All end with this code.
  void close(errc code);

  /// What is to be done, once.
  [[nodiscard]] effects take() { return std::exchange(effects_, {}); }

private:
  static constexpr std::size_t nobody = SIZE_MAX;

  struct stream {
    wish wanted;
    std::optional<std::string> last;  ///< key of the last row that has come
    std::size_t node = nobody;
    token id;                ///< of the subscription there
    time_point again_at{};   ///< when to try another node, unless the subscription is confirmed
    bool confirmed = false;  ///< the node has responded to the subscription
    std::optional<time_point> unserved_since;
    std::optional<time_point> forbidden_since;
    bool stall_reported = false;
    std::string refusal;
    std::size_t unacknowledged = 0;  ///< bytes that the owner of a paced stream has not consumed
    std::uint64_t withheld = 0;      ///< credits that the current subscription has yet to get
  };

  void subscribe(token owner, stream& s, time_point now);
  void return_credits(stream& s);
  void leave(stream& s, time_point again_at);

  std::vector<bool> connected_;
  duration retry_after_;
  std::map<token, stream> streams_;  ///< by owner
  std::map<token, token> owners_;    ///< by id of a subscription
  std::uint64_t count_ = 0;
  effects effects_;
};

}  // namespace quorate
