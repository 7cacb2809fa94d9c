// SPDX-License-Identifier: BSD-3-Clause
// One call to Watch.
#pragma once

#include "runtime/etcd/api/context.hpp"
#include "runtime/etcd/api/watch_budget.hpp"
#include "runtime/etcd/api/watch_set.hpp"
#include "runtime/etcd/api/watch_writer.hpp"

#include <list>

namespace quorate::etcd {

struct watch_request {
  enum class kind : std::uint8_t { none, create, cancel, progress };
  kind what = kind::none;
  watch_spec spec = {};           ///< of a cancellation only the ID
  std::string_view refusal = {};  ///< a literal: why the watcher cannot be created
};

/// Returns nothing if the message is malformed.
[[nodiscard]] std::optional<watch_request> parse_watch_request(std::string_view message);

/// Executes a client's requests in order. Creations and progress requests first wait until the node has every
/// acknowledged write; without a majority, they go on with its local state.
/// Invariant: the input is paused while the stream is congested or its queue is full, and the call accounts
/// for every queued byte.
class watch_stream final : public watch_sink, public std::enable_shared_from_this<watch_stream> {
public:
  /// Tells the set about the newest access rules, and returns the number of watchers that clients have.
  using refresher = std::function<std::size_t()>;

  /// The references must outlive the object. Its owner passes it the call's events. Without a `budget` that it
  /// shares with other streams, the stream has one of its own.
  watch_stream(context& node, watch_set& watchers, grpc_call_ptr call, refresher refresh,
               std::shared_ptr<watch_budget> budget = nullptr);

  void on_message(std::string_view message);
  void on_writable();

  [[nodiscard]] grpc_call& call() const { return *call_; }
  /// Ends the call if the credentials of its watchers are no longer valid.
  void check_identity(const access_rules& rules);

  void send(watch_response response) override { writer_.send(std::move(response)); }
  [[nodiscard]] bool congested() override { return writer_.congested(); }
  [[nodiscard]] std::optional<std::string> refusal(const watched_range& range) override;

private:
  void advance();
  [[nodiscard]] bool is_anonymous() const { return !who_ && !call_->is_trusted(); }
  /// Whether the stream has no credentials and may send no further request.
  [[nodiscard]] bool is_spent() const;
  void control_input();
  void catch_up();
  void execute(watch_request request);
  void create(watch_spec spec, const caller& client);
  void refuse_creation(std::string reason);
  [[nodiscard]] access_need need_for(const watched_range& range) const;

  context& node_;
  watch_set& watchers_;
  const grpc_call_ptr call_;
  refresher refresh_;
  std::shared_ptr<watch_budget> budget_;
  watch_writer writer_;
  std::optional<principal> who_;  ///< as of the last watcher that was created

  std::list<watch_request> requests_;
  std::size_t anonymous_requests_ = 0;
  std::size_t queued_bytes_ = 0;
  std::size_t executing_bytes_ = 0;  ///< of the request that was taken from the queue last
  std::size_t caught_up_ = 0;        ///< so many of the requests need no catch-up any more
  bool catching_up_ = false;
  bool authorizing_ = false;
  bool advancing_ = false;
  bool paused_ = false;
};

}  // namespace quorate::etcd
