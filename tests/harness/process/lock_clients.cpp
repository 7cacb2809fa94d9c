// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/lock_clients.hpp"

#include "actors/prng.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "tests/harness/process/grpc_client.hpp"

#include <sstream>
#include <utility>

namespace quorate::testing {

namespace {

constexpr std::size_t lock_client_count = 3;
/// Longer than any run, so that a holder loses its key only by a fault.
constexpr std::int64_t session_seconds = 86'400;
constexpr std::chrono::seconds lock_call_patience{2};

std::int64_t lock_history_time() {
  return std::chrono::steady_clock::now().time_since_epoch().count();
}

}  // namespace

/// Runs one session after the other, each with a new lease.
class lock_clients::contender {
public:
  contender(lock_clients& owner, std::string name, const std::vector<endpoint>& nodes, std::uint64_t seed,
            lock_history& history)
      : owner_(owner), name_(std::move(name)), nodes_(nodes.size()), random_(seed), history_(history) {
    for (const auto& node : nodes)
      client_.connect({.host = node.host, .port = node.port});
  }

  void run() {
    while (!owner_.stopping_) {
      lease_ = static_cast<std::int64_t>(random_.next() >> 1 | 1);
      is_held_ = false;
      etcd::pb::LeaseGrantRequest grant;
      grant.set_id(lease_);
      grant.set_ttl(session_seconds);
      if (!insist("/etcdserverpb.Lease/LeaseGrant", grant, grpc_code::failed_precondition))
        return;
      while (!is_held_ && !owner_.stopping_)
        send_overlapping_calls();
      if (is_held_)
        hold();
      release();
      run_for(std::chrono::microseconds{random_.below(20'000)});
    }
  }

private:
  using clock = std::chrono::steady_clock;

  void record(lock_model::kind what, std::int64_t invoked) {
    history_.push_back({{what, lease_}, invoked, lock_history_time()});
  }

  [[nodiscard]] std::string key() const {
    std::ostringstream out;
    out << name_ << '/' << std::hex << lease_;
    return out.str();
  }

  void run_for(clock::duration time) {
    const auto until = clock::now() + time;
    client_.poll({});
    // `poll` counts in milliseconds.
    while (until - clock::now() >= std::chrono::milliseconds{1})
      client_.poll(std::chrono::duration_cast<std::chrono::milliseconds>(until - clock::now()));
    std::this_thread::sleep_until(until);
  }

  /// Waits for the end of all calls, and cuts them off after `lock_call_patience`.
  void finish_calls() {
    for (const auto until = clock::now() + lock_call_patience; client_.in_flight() > 0;) {
      for (std::size_t node = 0; node < nodes_ && clock::now() > until; ++node)
        client_.disconnect(node);
      client_.poll(std::chrono::milliseconds{20});
    }
  }

  [[nodiscard]] grpc_code call(std::string_view path, const google::protobuf::MessageLite& request,
                               std::string& response) {
    auto code = grpc_code::unavailable;
    client_.call(random_.below(nodes_), path, request.SerializeAsString(), [&](const grpc_result& result) {
      code = result.code;
      response = result.response;
    });
    finish_calls();
    return code;
  }

  /// Repeats a call until it succeeds or fails with `done_before`. Returns false if the clients stop first.
  [[nodiscard]] bool insist(std::string_view path, const google::protobuf::MessageLite& request,
                            grpc_code done_before) {
    for (std::string response;; run_for(std::chrono::milliseconds{50})) {
      if (const auto code = call(path, request, response); code == grpc_code::ok || code == done_before)
        return true;
      if (owner_.stopping_)
        return false;
    }
  }

  grpc_client::stream_id begin_lock_call() {
    // A LockRequest has the first two fields of a CampaignRequest.
    etcd::pb::CampaignRequest request;
    request.set_name(name_);
    request.set_lease(lease_);
    const auto on_grant = [this, invoked = lock_history_time()](std::string_view) {
      record(lock_model::kind::acquire, invoked);
      owner_.granted_ += std::exchange(is_held_, true) ? 0 : 1;
    };
    const auto stream = client_.open(
        random_.below(nodes_), random_.chance(50) ? "/v3lockpb.Lock/Lock" : "/v3electionpb.Election/Campaign",
        on_grant, [](const grpc_result&) {});
    client_.send(stream, request.SerializeAsString());
    client_.half_close(stream);
    return stream;
  }

  /// Begins up to three calls, and ends those that are not granted by then, at random moments.
  void send_overlapping_calls() {
    const auto moment = [this] { return std::chrono::microseconds{random_.below(50U << random_.below(10))}; };
    std::vector<grpc_client::stream_id> calls;
    for (auto count = random_.between(1, 3); count > 0; --count) {
      calls.insert(random_.chance(50) ? calls.begin() : calls.end(), begin_lock_call());
      run_for(moment());
    }
    // Some calls must wait long enough for a slow machine.
    const auto is_patient = !is_held_ && random_.chance(50);
    for (const auto& one : calls) {
      if (is_patient && &one == &calls.back())
        finish_calls();
      if (random_.chance(25))
        client_.disconnect(one.connection);
      else
        client_.cancel(one);
      run_for(moment());
    }
    finish_calls();
    // Without a node that answers, calls fail at once.
    run_for(std::chrono::milliseconds{is_held_ ? 0 : 10});
  }

  void hold() {
    send_overlapping_calls();
    // Some withdrawals take effect only after two seconds.
    run_for(std::chrono::milliseconds{random_.chance(1) ? 3'000 : random_.below(10)});
    etcd::pb::RangeRequest request;
    request.set_key(key());
    const auto invoked = lock_history_time();
    std::string bytes;
    if (etcd::pb::RangeResponse response;
        call("/etcdserverpb.KV/Range", request, bytes) == grpc_code::ok && response.ParseFromString(bytes))
      record(response.kvs().empty() ? lock_model::kind::miss_key : lock_model::kind::find_key, invoked);
  }

  /// Revoking the lease also stops the calls that are still on their way from taking the lock again.
  void release() {
    const auto invoked = lock_history_time();
    etcd::pb::UnlockRequest unlock;
    unlock.set_key(key());
    if (std::string response; random_.chance(50))
      static_cast<void>(call("/v3lockpb.Lock/Unlock", unlock, response));
    etcd::pb::LeaseID revoke;
    revoke.set_id(lease_);
    const auto revoked = insist("/etcdserverpb.Lease/LeaseRevoke", revoke, grpc_code::not_found);
    record(lock_model::kind::release, invoked);
    if (!revoked)
      history_.back().returned.reset();
  }

  lock_clients& owner_;
  std::string name_;
  std::size_t nodes_;
  prng random_;
  lock_history& history_;
  grpc_client client_;
  std::int64_t lease_ = 0;
  bool is_held_ = false;
};

lock_clients::lock_clients(const std::string& name, const std::vector<endpoint>& etcd, std::uint64_t seed)
    : histories_(lock_client_count) {
  for (std::size_t number = 0; number < lock_client_count; ++number)
    threads_.emplace_back([this, name, etcd, number, seed] {
      contender{*this, name, etcd, seed * lock_client_count + number, histories_[number]}.run();
    });
}

lock_clients::~lock_clients() {
  join();
}

void lock_clients::join() {
  stopping_ = true;
  for (auto& thread : threads_)
    if (thread.joinable())
      thread.join();
}

std::string lock_clients::stop() {
  join();
  lock_history all;
  for (const auto& one : histories_)
    all.insert(all.end(), one.begin(), one.end());
  return lock_violations(all);
}

}  // namespace quorate::testing
