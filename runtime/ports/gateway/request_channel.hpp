// SPDX-License-Identifier: BSD-3-Clause
// The path of a client's request from a port to its node and back.
#pragma once

#include "runtime/ports/gateway/access_checker.hpp"
#include "runtime/ports/gateway/fair_queue.hpp"
#include "runtime/ports/gateway/request_admission.hpp"
#include "runtime/ports/gateway/request_reporter.hpp"
#include "runtime/ports/gateway/stream_table.hpp"
#include "runtime/ports/gateway/write_meter.hpp"

namespace quorate {

struct channel_settings {
  edge_id edge{0};  ///< in the tokens of all requests and streams
  request_limits limits = {};
  /// Beyond `limits.in_flight_max` and the node's own limits, requests wait instead of being refused.
  /// `limits.bytes_max` bounds them.
  bool queues_requests = false;
  /// A read for whose answer the node or the port has no memory is repeated until its deadline.
  bool repeats_reads = false;
  std::shared_ptr<answer_budget> answers = nullptr;  ///< needed for `lease`
  std::size_t streams_max = SIZE_MAX;
  duration default_timeout = std::chrono::seconds{5};
  double trace_ratio = 0;
};

/// The node, as in `data_backend` and `monitor_backend`.
struct channel_backend {
  std::function<void(std::vector<client_request>)> submit;
  std::shared_ptr<access_control> access;
  std::function<void(feed_subscribe)> subscribe = {};
  std::function<void(feed_credit)> credit = {};
  std::function<void(const request_report&)> report = {};
};

struct submit_options {
  std::shared_ptr<audit_entry> audited = {};  ///< its outcome is recorded when the request ends
  bool is_metered = false;                    ///< a client's command, which counts in the metrics of writes
  /// The credentials were ignored because access control was off. If the replicas forbid the request, the
  /// node has not yet heard that it is on; the channel then checks them and tries again.
  bool is_unchecked = false;
  /// How long the request may wait in all, if longer than its timeout, which then limits each attempt.
  duration patience{};
  /// Passes the request to the node instead of the batch. The reply comes through `deliver`.
  std::function<void(const client_request&)> send = {};
  /// If the replicas forbid the request because its user has changed since the check, such as by a new password,
  /// the channel checks the credentials again. The client then learns that they are void, or succeeds.
  bool repeats_stale_check = false;
};

/// One object per client port, on that port's thread. The port keeps parsing, credentials and response
/// formats; admission, batching, retries, the audit of outcomes and the metrics of writes are here.
/// Invariant: a request that is submitted ends once, and its audit entry gets one outcome.
/// Invariant: a command goes to the node again only if it was certainly not executed, and is never
/// reported as refused once it was.
/// Invariant: a request whose deadline has passed or whose client is gone does not leave a queue for the node.
/// Invariant: every request that the channel holds counts against its user's share of `limits.bytes_max`.
class request_channel {
public:
  /// What a waiting request counts as, beside its body.
  static constexpr std::size_t waiting_bytes = 1024;

  request_channel(channel_settings settings, channel_backend backend, port_thread thread);
  ~request_channel();
  request_channel(const request_channel&) = delete;
  request_channel& operator=(const request_channel&) = delete;

  /// Authenticates, charges, authorizes and audits a command or query, and submits it. A denial may reach
  /// the origin at once.
  void execute(client_request&& request, std::unique_ptr<request_origin> origin, duration patience = {});
  /// Adds a request to this turn's batch, or lets it wait. The caller has checked access and set `who`,
  /// which the replicas authorize. A refusal reaches the origin like a reply.
  void submit(client_request request, std::unique_ptr<request_origin> origin, submit_options how = {});
  /// Passes this turn's batch to the node.
  void flush();
  /// Takes the node's replies. One that nobody waits for is dropped.
  void deliver(std::vector<client_reply> replies);
  /// New requests are refused from now on. Those that were admitted go on.
  void stop() { stopping_ = true; }

  /// Counts the bytes of a request that is still arriving; nothing if they exceed the user's share.
  [[nodiscard]] std::optional<fair_share::ticket> reserve(std::string_view user, std::size_t bytes);
  /// Counts a response against the node's budget for answers; nothing if it does not fit.
  [[nodiscard]] std::optional<answer_lease> lease(std::size_t bytes) const;
  /// Runs `work` on another thread and then `done` on this one; both are destroyed here. Returns false if too
  /// much is waiting.
  [[nodiscard]] bool run_aside(std::function<void()> work, std::function<void()> done);
  /// The same on a thread for converting large messages. It always accepts: the caller counts the message
  /// against a budget.
  void convert_aside(std::function<void()> work, std::function<void()> done);

  [[nodiscard]] access_checker& checks() { return checks_; }
  [[nodiscard]] stream_table& streams() { return streams_; }
  [[nodiscard]] request_reporter& reporter() { return reporter_; }
  [[nodiscard]] const std::shared_ptr<write_meter>& writes() const { return writes_; }

  [[nodiscard]] bool stopping() const { return stopping_; }
  [[nodiscard]] std::size_t in_flight() const { return in_flight_.in_flight(); }
  [[nodiscard]] std::size_t waiting() const {
    return read_slots_.waiting() + write_slots_.waiting() + pool_slots_.waiting() + parked_.size();
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_.used(); }
  /// Requests that were refused at a limit.
  [[nodiscard]] std::uint64_t refused() const { return refused_; }
  void count_refused() { ++refused_; }

  static constexpr std::string_view too_many_bytes =
      "The node has reached request_bytes_max; the request was not executed.";

private:
  struct entry;
  using entry_ptr = std::unique_ptr<entry>;

  void admit(entry_ptr next);
  void start(entry_ptr next);
  void start_waiting();
  void send(entry_ptr next);
  void refuse(entry_ptr refused, errc code, std::string why);
  void on_reply(entry_ptr answered, client_reply&& reply);
  void check_again(entry_ptr forbidden, client_reply reply);
  void finish(entry_ptr answered, client_reply&& reply);
  void respond(entry_ptr answered, client_reply&& reply);
  void record(const entry& ended, const client_reply& reply, std::string_view outcome = {}) const;
  void park(entry_ptr read, std::size_t missing_room, payload why);
  void repeat(std::uint64_t number);
  void review_parked();
  void schedule_review();
  void watch_pool_callers();
  /// Tells the node of the calls whose clients have hung up.
  void cancel_abandoned_calls();
  [[nodiscard]] bool may_wait(const entry& refused) const;
  [[nodiscard]] static bool lacks_room(const entry& refused, const client_reply& reply);
  void end_metering(entry& ended, errc code);
  [[nodiscard]] std::function<void()> job_of(std::function<void()> work, std::function<void()> done) const;

  const channel_settings settings_;
  const channel_backend backend_;
  const port_thread thread_;
  bool stopping_ = false;
  std::uint64_t refused_ = 0;

  fair_share bytes_;
  /// Reads have slots of their own, so that clients who do not fetch their answers cannot stop writes.
  fair_queue<entry_ptr> read_slots_;
  fair_queue<entry_ptr> write_slots_;
  fair_queue<entry_ptr> pool_slots_;        ///< likewise, because the calls of a busy pool stay for long
  request_admission<entry_ptr> in_flight_;  ///< names them; the limits are those above
  std::vector<entry*> unsent_;              ///< those of them that wait for `flush`

  std::map<std::uint64_t, entry_ptr> parked_;  ///< requests that wait for memory, by arrival
  std::deque<std::uint64_t> starved_;          ///< those of them that wait for the node's budget
  std::uint64_t last_parked_ = 0;
  bool review_scheduled_ = false;
  time_point swept_at_{};
  time_point check_pool_callers_at_ = time_point::max();

  const std::shared_ptr<write_meter> writes_ = std::make_shared<write_meter>();
  stream_table streams_;
  request_reporter reporter_;
  access_checker checks_;  ///< this and the workers come last, because their jobs use the other members
  side_worker worker_;
  side_worker converter_;
};

}  // namespace quorate
