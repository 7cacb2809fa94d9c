// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/probes/process_prober.hpp"

#include "actors/handler_guard.hpp"
#include "runtime/base/log/logging.hpp"
#include "runtime/base/supervision/self_restart.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/probes/probe.pb.h"
#include "runtime/probes/probe_parent.hpp"
#include "runtime/probes/probe_socket.hpp"

#include <google/protobuf/wrappers.pb.h>

#include <sys/wait.h>

#include <bit>
#include <csignal>
#include <cstring>
#include <expected>
#include <mutex>

namespace quorate {

namespace {

using steady_time = std::chrono::steady_clock::time_point;

constexpr std::chrono::seconds helper_starts_within{30};
constexpr std::chrono::seconds helper_retried_after{60};
constexpr std::chrono::milliseconds abort_polled_every{50};
constexpr std::size_t idle_probes_max = 8;
constexpr std::size_t probe_page_bytes_max = std::size_t{1} << 20;
/// After these, only each doubling of their number is logged.
constexpr std::uint64_t logged_probe_crashes = 16;

probe_wire::Request encode_probe_request(const probe_request& request) {
  probe_wire::Request out;
  out.set_kind(static_cast<std::uint32_t>(request.what));
  if (const auto* machine = request.machine) {
    out.set_machine(machine->name);
    out.set_keyspace(machine->keyspace);
    out.set_shard(machine->shard);
    out.set_shards(machine->shards);
  }
  out.set_level(request.level);
  out.set_index(request.index.value);
  out.set_stops_runs(request.stops_runs);
  for (const auto& c : request.commands) {
    auto& one = *out.add_commands();
    one.set_session(c.id.session.value);
    one.set_number(c.id.number.value);
    one.set_kind(static_cast<std::uint32_t>(c.kind));
    one.set_key(std::string{c.key});
    one.set_body(std::string{c.body});
    one.set_idempotency(std::string{c.idempotency});
    one.set_time_ms(c.time_ms);
    one.set_sender(std::string{c.who.name});
    one.set_generation(c.who.generation);
    one.set_token(c.who.token);
    one.set_direct(c.who.direct);
    one.set_is_admin(c.who.is_admin);
    one.set_is_checked(c.who.is_checked);
  }
  return out;
}

probe_wire::Rows read_for_probe(const probe_wire::FromProbe& asked, const store_view& state) {
  probe_wire::Rows rows;
  std::size_t bytes = 0;
  const auto add = [&](std::string_view key, std::string_view value) {
    rows.add_keys(std::string{key});
    rows.add_values(std::string{value});
    bytes += key.size() + value.size();
    rows.set_has_more(std::cmp_equal(rows.keys_size(), asked.scan().rows_max()) ||
                      bytes >= probe_page_bytes_max);
    return !rows.has_more();
  };
  if (asked.has_scan())
    state.scan(asked.scan().from(), asked.scan().to(), add);
  else if (const auto value = asked.has_get() ? state.get(asked.get()) : std::nullopt)
    add({}, *value);
  else if (const auto row =
               asked.has_last() ? state.last(asked.last().from(), asked.last().to()) : std::nullopt)
    add(row->first, row->second);
  return rows;
}

std::string describe_end_of_probe(std::optional<int> cause) {
  if (cause == probe_socket::out_of_memory)
    return "out of memory; the limit is " + std::to_string(probe_memory_bytes_max >> 20U) + " MiB";
  if (cause == probe_socket::fatal_exception)
    return "an exception that would end the node";
  const auto* signal = cause ? ::sigdescr_np(*cause) : nullptr;
  return signal != nullptr ? signal : "it has exited or was killed";
}

/// One child process. An idle one ends when its socket is closed.
class probe_process {
public:
  enum class ending : std::uint8_t { passed, died, aborted, late };

  probe_process(probe_socket socket, pid_t id) : socket_(std::move(socket)), id_(id) {}
  ~probe_process() {
    // While its socket is open, it has not ended, and the ID is still its own.
    if (is_busy_ && !socket_.is_readable({}))
      ::kill(id_, SIGKILL);
  }
  probe_process(const probe_process&) = delete;
  probe_process& operator=(const probe_process&) = delete;

  [[nodiscard]] bool is_new() const { return requests_ <= 1; }
  [[nodiscard]] std::optional<int> cause() const { return socket_.cause(); }

  /// Sets the names in `result`. Throws what a read of the state throws.
  ending run(const probe_request& request, const probe_wire::Request& encoded, probe_result& result) {
    ++requests_;
    is_busy_ = true;
    const auto began = std::chrono::steady_clock::now();
    probe_wire::FromProbe message;
    for (auto is_alive = socket_.send(encoded); is_alive;) {
      if (request.is_aborted && request.is_aborted())
        return ending::aborted;
      if (std::chrono::steady_clock::now() - began > request.patience)
        return ending::late;
      if (!socket_.is_readable(abort_polled_every))
        continue;
      if (!socket_.receive(message))
        break;
      if (message.has_passed()) {
        is_busy_ = false;
        return ending::passed;
      }
      if (const auto& call = message.entered(); message.has_entered())
        result = {result.what, call.actor(), call.message(), call.key()};
      else
        is_alive = socket_.send(read_for_probe(message, *request.state));
    }
    is_busy_ = false;
    return ending::died;
  }

private:
  probe_socket socket_;
  pid_t id_;
  std::uint64_t requests_ = 0;
  bool is_busy_ = false;
};

std::expected<probe_socket, std::string> start_probe_helper(std::uint64_t build) {
  auto [own, theirs] = probe_socket::make_pair();
  const auto started = own.is_valid() ? spawn_own_program(std::string{probe_helper_variable} + "=1",
                                                          theirs.descriptor(), probe_helper_descriptor)
                                      : std::unexpected{errno};
  if (!started)
    return std::unexpected{std::system_category().message(started.error())};
  theirs = probe_socket{};
  google::protobuf::UInt64Value hello;
  const auto has_answered = own.is_readable(helper_starts_within) && own.receive(hello);
  if (!has_answered)
    ::kill(*started, SIGKILL);
  ::waitpid(*started, nullptr, 0);
  if (!has_answered)
    return std::unexpected{"a second process of this program does not get from main to run_process"};
  if (hello.value() != build)
    return std::unexpected{"one of the program's libraries has been replaced; restart the node"};
  return std::move(own);
}

class process_prober final : public call_prober {
public:
  explicit process_prober(std::uint64_t build) : build_(build) {}

  [[nodiscard]] bool is_available() override {
    const std::lock_guard lock{mutex_};
    return has_helper();
  }
  [[nodiscard]] std::uint64_t crashes() const override { return crashes_; }

  [[nodiscard]] probe_result probe(const probe_request& request) override {
    using enum probe_process::ending;
    const auto encoded = encode_probe_request(request);
    auto unexplained = 0;
    for (auto child = take_probe(false); child; child = take_probe(true)) {
      probe_result result;
      const auto how = child->run(request, encoded, result);
      if (how == passed) {
        keep(std::move(child));
        return {probe_result::kind::passed};
      }
      if (how == late)
        break;
      // An earlier request may have damaged the probe's memory, or another process may have killed it.
      if (how == died && (!child->is_new() || (!child->cause() && ++unexplained < 2)))
        continue;
      result.what = probe_result::kind::crashed;
      report(request, result, how == aborted ? "it was aborted" : describe_end_of_probe(child->cause()));
      return result;
    }
    return {};
  }

private:
  /// \pre `mutex_` is held
  bool has_helper() {
    if (helper_.is_valid() && helper_.is_readable({}))
      helper_ = probe_socket{};  // it has ended
    if (helper_.is_valid() || std::chrono::steady_clock::now() < retry_at_)
      return helper_.is_valid();
    auto started = start_probe_helper(build_);
    if (started) {
      helper_ = std::move(*started);
      return true;
    }
    log(severity::warning, "node",
        "no probes can be started, so a call that crashes may end this node again: " + started.error());
    retry_at_ = std::chrono::steady_clock::now() + helper_retried_after;
    return false;
  }

  /// Returns null if there is none.
  std::unique_ptr<probe_process> take_probe(bool must_be_new) {
    std::unique_lock lock{mutex_};
    if (!must_be_new && !idle_.empty()) {
      auto child = std::move(idle_.back());
      idle_.pop_back();
      return child;
    }
    if (!has_helper())
      return nullptr;
    auto [own, theirs] = probe_socket::make_pair();
    if (!own.is_valid() || !helper_.send_socket(theirs))
      return nullptr;
    lock.unlock();
    theirs = probe_socket{};
    probe_wire::FromProbe hello;
    return own.receive(hello) ? std::make_unique<probe_process>(std::move(own), hello.started()) : nullptr;
  }

  void keep(std::unique_ptr<probe_process> child) {
    const std::lock_guard lock{mutex_};
    if (idle_.size() < idle_probes_max)
      idle_.push_back(std::move(child));
  }

  void report(const probe_request& request, const probe_result& result, const std::string& cause) {
    const auto count = ++crashes_;
    if (count > logged_probe_crashes && !std::has_single_bit(count))
      return;
    const auto is_conversion =
        request.what == probe_request::kind::read_json || request.what == probe_request::kind::write_json;
    log(severity::warning, "node",
        (is_conversion ? "a conversion for " + quoted(request.commands.front().key)
                       : describe_call(result.actor, result.message, {})) +
            " has ended a probe (" + std::to_string(count) + " so far): " + cause + key_note(result.key));
  }

  const std::uint64_t build_;
  std::atomic<std::uint64_t> crashes_ = 0;
  std::mutex mutex_;  ///< guards the rest
  probe_socket helper_;
  steady_time retry_at_{};
  std::vector<std::unique_ptr<probe_process>> idle_;
};

}  // namespace

std::shared_ptr<call_prober> make_process_prober(std::uint64_t build) {
  return std::make_shared<process_prober>(build);
}

}  // namespace quorate
