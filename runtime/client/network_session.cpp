// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/network_session.hpp"

#include "actors/ensure.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/client/callback_thread.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/dial.hpp"
#include "runtime/transport/logger_release.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/detail/meta_object.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/thread_hook.hpp>

#include <algorithm>
#include <cstdio>
#include <stdexcept>
#include <utility>

namespace quorate {

namespace {

constexpr std::chrono::milliseconds handshake_timeout{1'000};
constexpr std::chrono::milliseconds backoff_min{20};
constexpr std::chrono::milliseconds backoff_max{1'000};
constexpr duration suspect_after = std::chrono::seconds{2};  // of silence on a connection

/// After CAF's statics are destroyed, the last actor system would free the table of types before its scheduled messages.
void keep_type_table() {
  static_cast<void>(caf::detail::global_meta_objects_guard().release());
}

/// A global may hold a client, whose destructor then uses an actor system.
[[maybe_unused]] const bool exit_releases_logger = release_logger_at_exit<keep_type_table>();

class callback_thread_hook final : public caf::thread_hook {
public:
  explicit callback_thread_hook(const backend* owner) : owner_(owner) {}

  void init(caf::actor_system&) override {}
  void thread_started() override { callback_thread_of = owner_; }
  void thread_terminates() override {}

private:
  const backend* owner_;
};

}  // namespace

void register_network_messages() {
  static std::once_flag once;
  std::call_once(once, [] {
    register_messages();
    transport::register_messages();
  });
}

network_session::network_session(client_options options) : options_(std::move(options)) {
  ENSURE(!options_.nodes.empty() && options_.nodes.size() < client_nodes_max,
         "the client's node list is empty or too long");
  register_network_messages();
  for (const auto& node : options_.nodes)
    peers_.push_back({.where = node});
  config_ = std::make_unique<caf::actor_system_config>();
  config_->set("caf.scheduler.policy", "sharing");
  config_->set("caf.scheduler.max-threads", 1);
  config_->add_thread_hook<callback_thread_hook>(this);
  transport::load(*config_, suspect_after);
  const logger_release release;
  system_ = std::make_unique<caf::actor_system>(*config_);
  guard_ = std::make_shared<transport_guard>(
      *system_, transport_side::client, 0, [](severity, const std::string&) {}, make_streams());
  // The actor runs on the event loop, where results arrive and commands leave.
  start(*system_, {.cluster = options_.cluster,
                   .nodes = options_.nodes.size(),
                   .limits = options_.limits,
                   .seed = random_seed(),
                   .warn = [this](const std::string& message) { warn(message); },
                   .connections = this,
                   .loop = transport::loop(*system_)});
  const std::lock_guard lock{mutex_};
  for (std::size_t node = 0; node < options_.nodes.size(); ++node)
    diallers_.emplace_back([this, node] { keep_dialling(node); });
}

network_session::~network_session() {
  close();
}

stream_factory network_session::make_streams() {
  if (!options_.tls.any())
    return plain_streams;
  auto loaded = tls_context::load(options_.tls, options_.cluster);
  if (const auto* failed = std::get_if<failure>(&loaded))
    throw std::invalid_argument{failed->message};
  const auto tls = std::get<std::shared_ptr<tls_context>>(loaded);
  return [tls, streams = tls->streams([this](const std::string&, const std::string& why) {
    const std::lock_guard lock{tls_error_mutex_};
    tls_error_ = why;
    ++tls_errors_;
  })](int descriptor, stream_side side) {
    // Renewed files take effect without a restart, unless they are inconsistent.
    static_cast<void>(tls->renew());
    return streams(descriptor, side);
  };
}

void network_session::close() {
  {
    const std::lock_guard lock{mutex_};
    if (closing_)
      return;
    reject_wait_in_callback(this);
    closing_ = true;
  }
  changed_.notify_all();
  auto actor = stop();
  guard_->cancel_dials();
  // No dialler is added once `closing_` is set.
  for (auto& dialler : diallers_)
    dialler.join();
  caf::scoped_actor {
    *system_
    } -> wait_for(caf::actor_cast<caf::actor>(actor));
  actor = nullptr;
  guard_ = nullptr;
  system_ = nullptr;
}

void network_session::warn(const std::string& message) const {
  if (options_.on_warning)
    options_.on_warning(message);
  else
    static_cast<void>(std::fputs(("quorate: " + message + "\n").c_str(), stderr));
}

void network_session::set_connected(std::size_t node, bool connected) {
  {
    const std::lock_guard lock{mutex_};
    peers_[node].connected = connected;
  }
  changed_.notify_all();
}

void network_session::set_duplicate(std::size_t node) {
  {
    const std::lock_guard lock{mutex_};
    peers_[node].retired = true;
  }
  changed_.notify_all();
}

std::string network_session::address_of(std::size_t node) const {
  const std::lock_guard lock{mutex_};
  return endpoint(peers_[node].where.host, peers_[node].where.port);
}

client_connections::member_changes network_session::set_members(const std::vector<std::string>& addresses) {
  const auto is_at = [](const peer& known, const std::string& address) {
    return endpoint(known.where.host, known.where.port) == address;
  };
  member_changes changes;
  const std::lock_guard lock{mutex_};
  for (std::size_t node = 0; node < peers_.size(); ++node) {
    auto& known = peers_[node];
    if (!known.discovered)
      continue;
    const auto stays =
        std::ranges::any_of(addresses, [&](const auto& address) { return is_at(known, address); });
    if (!stays && !std::exchange(known.retired, true))
      changes.removed.push_back(node);
    else if (stays && !known.connected)
      known.retired = false;
  }
  for (const auto& address : addresses) {
    if (closing_ || peers_.size() >= client_nodes_max ||
        std::ranges::any_of(peers_, [&](const peer& known) { return is_at(known, address); }))
      continue;
    auto parts = split_endpoint(address);
    if (!parts)
      continue;
    const auto node = peers_.size();
    peers_.push_back({.where = {std::move(parts->first), parts->second}, .discovered = true});
    diallers_.emplace_back([this, node] { keep_dialling(node); });
    ++changes.added;
  }
  changed_.notify_all();
  return changes;
}

void network_session::keep_dialling(std::size_t node) {
  std::uint64_t attempt = node;
  auto backoff = backoff_min;
  std::unique_lock lock{mutex_};
  const auto where = peers_[node].where;
  const auto idle = [&] { return peers_[node].connected || peers_[node].retired; };
  while (!closing_) {
    if (idle()) {
      backoff = backoff_min;
      changed_.wait(lock, [&] { return closing_ || !idle(); });
      continue;
    }
    lock.unlock();
    attempt += client_nodes_max;
    const auto responded = dial(where, attempt);
    lock.lock();
    changed_.wait_for(lock, responded ? handshake_timeout : backoff, [&] { return closing_ || idle(); });
    backoff = std::min(backoff * 2, backoff_max);
  }
}

bool network_session::dial(const client_node& where, std::uint64_t attempt) {
  const auto tls_errors_before = tls_errors_.load();
  auto dialled = dial_peer(*system_, *guard_, where.host, where.port);
  auto* failed = std::get_if<failure>(&dialled);
  if (failed == nullptr) {
    const auto& handshake = std::get<caf::strong_actor_ptr>(dialled);
    report_dial(attempt, handshake);
    return handshake != nullptr;
  }
  if (failed->code == errc::bad_config) {
    const std::lock_guard lock{tls_error_mutex_};
    if (tls_errors_ != tls_errors_before)
      failed->message = endpoint(where.host, where.port) + ": " + tls_error_;
    else if (options_.tls.any())
      failed->message += ", or it does not use TLS";
    else
      failed->message += ", or it requires TLS: set QUORATE_CURL_CONF or QUORATE_IDENTITY";
  }
  report_dial(attempt, nullptr, failed->message, failed->code == errc::io_failed);
  return false;
}

}  // namespace quorate
