// SPDX-License-Identifier: BSD-3-Clause
// What stands between the network and CAF's network layer.
#pragma once

#include "actors/errors.hpp"
#include "actors/outbox.hpp"
#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/refusals.hpp"
#include "runtime/transport/accounts.hpp"
#include "runtime/transport/join_exchange.hpp"
#include "runtime/transport/receive_budget.hpp"
#include "runtime/transport/rules.hpp"

#include <caf/fwd.hpp>
#include <caf/io/fwd.hpp>
#include <caf/node_id.hpp>

#include <atomic>
#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace quorate {

class guarded_scribe;

/// Gives CAF listening and connected sockets whose bytes are looked at on their way: each frame before CAF acts
/// on it. CAF still reads and writes the sockets itself, into its own buffers: a short frame costs a look at
/// its first bytes, a long one is copied once.
///
/// Whoever connects has to shake hands within `handshake_within`; beyond `silent_max` connections that have
/// not, the oldest goes; and there are at most `connections_max` that have. What is refused is said as `refusals` do.
class transport_guard : public std::enable_shared_from_this<transport_guard> {
public:
  using log_function = std::function<void(severity, const std::string& line)>;
  using clock = std::chrono::steady_clock;

  static constexpr std::chrono::seconds handshake_within{2};
  static constexpr std::size_t silent_max = 64;

  transport_guard(caf::actor_system& system, transport_side side, std::size_t connections_max,
                  log_function log, stream_factory streams = plain_streams);
  ~transport_guard();
  transport_guard(const transport_guard&) = delete;
  transport_guard& operator=(const transport_guard&) = delete;

  /// Publishes `handshake` on a socket that listens, and takes it. Returns the port.
  /// Here and below, `streams` replaces the constructor's.
  [[nodiscard]] std::uint16_t publish(const caf::strong_actor_ptr& handshake,
                                      const std::set<std::string>& signatures, int socket,
                                      stream_factory streams = {});

  /// Shakes hands over a socket that is connected, and takes it. `interface` gets what the actor there
  /// understands. Null where no node answers `within` that time; the connection is then closed.
  [[nodiscard]] caf::strong_actor_ptr shake_hands(int socket, std::uint16_t port,
                                                  std::chrono::milliseconds within,
                                                  std::set<std::string>& interface,
                                                  const stream_factory& streams = {});

  /// Makes current and future dials fail promptly, so that their threads can be joined. From any thread.
  void cancel_dials();
  [[nodiscard]] const std::atomic<bool>& dials_cancelled() const { return dials_cancelled_; }

  /// The one actor to which strangers may introduce themselves. `publish` names it too.
  void introduce_with(const caf::strong_actor_ptr& handshake);
  /// What the other process said of itself has been accepted: it may say from now on what goes with that,
  /// until its connection ends. Returns what that counts; null where it has ended, or is somebody else's than `principal`'s by now.
  /// From any thread.
  std::shared_ptr<const connection_account> vouch(const caf::node_id& node, peer_standing standing,
                                                  std::string_view principal = {});

  /// Who has proven to speak for this node: "node/n2"; empty where nobody is asked to; nothing where his connection has ended.
  [[nodiscard]] std::optional<std::string> principal_of(const caf::node_id& node);
  [[nodiscard]] certificate_facts certificate_of(const caf::node_id& node);

  /// The IP address from which this process is connected; empty if it is not. From any thread.
  [[nodiscard]] std::string address_of(const caf::node_id& node);

  /// Closes the connection to this process, if there is one. From any thread.
  void disconnect(const caf::node_id& node);

  /// Raises `connections_max` to at least this. From one thread at a time.
  void allow_connections(std::size_t count);

  /// `count` is called on CAF's network thread for each checksum mismatch. \pre there is no connection yet
  void count_mismatches(std::function<void()> count) { on_mismatch_ = std::move(count); }
  /// Without a handler, join requests are refused like any other frame that is no handshake. \pre nothing is published yet
  void serve_joins(join_handler handler) { joins_ = std::move(handler); }

  /// Ends connections that have said nothing for too long. From any thread, now and then.
  void sweep();

private:
  friend class guarded_scribe;
  friend class guarded_doorman;
  using scribe_handle = caf::intrusive_ptr<guarded_scribe>;

  // All of these only in CAF's network thread.
  void arrived(scribe_handle scribe);
  void forget(guarded_scribe& scribe);
  [[nodiscard]] bool admit(guarded_scribe& scribe, std::string_view principal);
  /// Whether who has proven to be `principal` may have this node id. A node gets its own also where somebody else has been faster:
  /// his connection ends, and the node's next one is taken.
  [[nodiscard]] bool may_be(const std::string& node, std::string_view principal);
  void drop_silent(clock::time_point before);
  void complain(const std::string& address, const std::string& why);
  void report_mismatch(int socket);
  /// Passes the request to the handler, and its response to `scribe` if that is still connected by then.
  void submit_join(const guarded_scribe& scribe, join_request request);

  /// Whoever speaks on a connection. Told to by any thread.
  struct speaker {
    caf::node_id node;
    std::string address;
    std::string principal;  ///< see byte_stream
    certificate_facts certificate;
    guarded_scribe* scribe = nullptr;  ///< of which this is a part; for CAF's network thread
    std::atomic<peer_standing> standing{peer_standing::unidentified};
    std::shared_ptr<connection_account> account = std::make_shared<connection_account>();
  };
  [[nodiscard]] std::shared_ptr<speaker> speaks(guarded_scribe& scribe, const std::string& node,
                                                const byte_stream& stream);
  void silence(const std::string& node, const speaker& who);
  [[nodiscard]] bool is_connected(caf::io::abstract_broker* broker, const std::string& node);

  caf::actor_system& system_;
  const transport_side side_;
  const std::string self_;
  std::atomic<std::uint64_t> handshake_{0};
  std::mutex mutex_;
  std::map<std::string, std::weak_ptr<speaker>> speakers_;  ///< by node id; guarded by mutex_
  std::map<std::string, std::string, std::less<>>
      ids_;              ///< the last id of each node that has proven its name
  bool proven_ = false;  ///< whoever speaks proves who he is; guarded by mutex_
  receive_budget budget_;
  std::atomic<std::size_t> connections_max_;
  refusals refusals_;
  const stream_factory streams_;
  std::function<void()> on_mismatch_;
  join_handler joins_;
  std::list<scribe_handle> silent_;  ///< in the order of their arrival
  std::atomic<std::size_t> silent_count_{0};
  std::size_t admitted_ = 0;
  std::atomic<bool> dials_cancelled_{false};
  std::set<int> dialling_;  ///< duplicates of the sockets in `shake_hands`; guarded by mutex_
};

}  // namespace quorate
