// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_loop.hpp"

#include "runtime/base/sockets/refusals.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <system_error>
#include <tuple>

namespace quorate {

namespace {

using std::chrono::milliseconds;

/// A batch costs every member more than another poll costs here, so a turn polls until nothing is ready.
constexpr std::size_t polls_per_turn_max = 4;
constexpr std::size_t accepts_per_turn_max = 4;
/// One pass over the connections replaces a timer for each call. These bound its frequency.
constexpr milliseconds check_interval_min{20};
constexpr milliseconds check_interval_max{1'000};
constexpr milliseconds accept_retry_delay{20};
constexpr std::chrono::seconds warning_interval{60};

/// Idle connections of authenticated clients are never closed, so TCP has to find the clients that have vanished.
void configure_client_socket(int socket) {
  const auto set = [socket](int level, int name, int value) {
    ::setsockopt(socket, level, name, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 15);
  set(IPPROTO_TCP, TCP_KEEPCNT, 4);
}

bool has_waiting_connection(int listener) {
  pollfd watched{listener, POLLIN, 0};
  return ::poll(&watched, 1, 0) > 0;
}

std::uint16_t bound_port_of(int socket) {
  // The port has the same place in both kinds of address.
  sockaddr_in6 address{};
  socklen_t size = sizeof address;
  ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin6_port);
}

}  // namespace

grpc_loop::grpc_loop(grpc_options options)
    : options_(std::move(options)),
      wakeup_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), input_pool_{options_.connection_input_bytes_max,
                                                                     options_.input_bytes_max},
      output_pool_{options_.connection_output_bytes_max, options_.output_bytes_max},
      request_pool_{options_.connection_input_bytes_max / 2, options_.input_bytes_max / 2},
      roster_(options_.connections_max, options_.anonymous_bytes_max), call_shares_(options_.calls_max),
      converter_(std::make_unique<json_converter>(
          [this](std::function<void()> action) { post(std::move(action)); })) {
  if (wakeup_ < 0)
    throw std::system_error{errno, std::generic_category(), "eventfd"};
}

grpc_loop::~grpc_loop() {
  // Its thread calls `post`, which may still be about to write to `wakeup_`.
  converter_.reset();
  ::close(wakeup_);
}

status grpc_loop::listen_on(grpc_listener listener) {
  const auto is_first = listeners_.empty();
  const auto socket = listener.socket.release();
  listeners_.push_back({socket, std::move(listener.streams), listener.serves_methods});
  if (!sockets_.add(socket, &listeners_) || (is_first && !sockets_.add_wakeup(wakeup_, &wakeup_)))
    return failure{errc::io_failed,
                   "cannot wait for gRPC connections: " + std::generic_category().message(errno)};
  watch_listeners(true);
  if (is_first)
    port_ = bound_port_of(socket);
  return std::nullopt;
}

void grpc_loop::watch_listeners(bool watched) {
  for (const auto& one : listeners_)
    sockets_.change(one.socket, &listeners_, watched, false);
}

const grpc_loop::open_listener* grpc_loop::next_ready_listener() {
  for (std::size_t tried = 0; tried < listeners_.size(); ++tried)
    if (const auto& one = listeners_[++last_listener_ % listeners_.size()];
        has_waiting_connection(one.socket))
      return &one;
  return nullptr;
}

void grpc_loop::close_listeners() {
  for (const auto& one : std::exchange(listeners_, {})) {
    sockets_.remove(one.socket);
    ::close(one.socket);
  }
}

void grpc_loop::post(std::function<void()> action) {
  {
    const std::lock_guard lock{mutex_};
    if (released_)
      return;
    posted_.push_back(std::move(action));
    if (!std::exchange(sleeping_, false))
      return;
  }
  ::eventfd_write(wakeup_, 1);
}

grpc_stats grpc_loop::stats() const {
  const std::lock_guard lock{mutex_};
  auto out = published_;
  out.calls = calls_->load(std::memory_order_relaxed);
  return out;
}

grpc_timer grpc_loop::after(clock::duration delay, std::function<void()> action) {
  const auto bounded = std::clamp<clock::duration>(delay, clock::duration::zero(), grpc_timeout_max);
  const grpc_timer_queue::key_type key{clock::now() + bounded, ++last_timer_};
  timers_->emplace(key, std::move(action));
  return {timers_, key};
}

// --- turns ---------------------------------------------------------------------------------------

void grpc_loop::run() {
  while (!drained())
    turn();
  close_connections();
  run_events();
  if (hooks_.on_turn_end)
    hooks_.on_turn_end();
}

void grpc_loop::turn() {
  auto busy = serve_sockets(prepare_wait());
  for (auto* connection : std::exchange(to_read_, {}))
    connection->read_soon();
  for (std::size_t polls = 1; busy && polls < polls_per_turn_max; ++polls)
    busy = serve_sockets(milliseconds{0});
  serve_newcomers();
  run_posted();
  run_timers();
  check_connections();
  run_events();
  if (hooks_.on_turn_end)
    hooks_.on_turn_end();
  flush_connections();
  shed_connections(input_pool_, &grpc_connection::input_account);
  shed_connections(output_pool_, &grpc_connection::output_account);
  roster_.trim(now_.time_since_epoch());
  request_queue_.serve(now_);
  response_queue_.serve(now_);
  destroy_closed();
}

milliseconds grpc_loop::prepare_wait() {
  counts_.connections = connections_.size();
  counts_.input_bytes = input_pool_.bytes;
  counts_.output_bytes = output_pool_.bytes;
  {
    const std::lock_guard lock{mutex_};
    published_ = counts_;
    sleeping_ = posted_.empty() && to_read_.empty() && to_flush_.empty() && events_.empty();
    if (!sleeping_)
      return milliseconds{0};
  }
  const auto now = clock::now();
  auto until =
      std::min(std::max(next_check_, earliest_check_), drain_until_.value_or(now + grpc_timeout_max));
  until = std::min(until, accept_due_ ? pacer_.next_slice() : pacer_.next_run());
  if (!timers_->empty())
    until = std::min(until, timers_->begin()->first.first);
  return std::clamp<milliseconds>(std::chrono::ceil<milliseconds>(until - now), milliseconds{0},
                                  std::chrono::hours{1});
}

bool grpc_loop::serve_sockets(milliseconds timeout) {
  std::array<socket_poll::event, socket_poll::events_max> ready;
  const auto count = sockets_.wait(ready, timeout);
  now_ = clock::now();
  auto busy = false;
  for (const auto& event : std::span{ready}.first(count)) {
    if (event.whose == &listeners_) {
      accept_due_ = true;
      watch_listeners(false);
    } else if (event.whose != &wakeup_) {
      static_cast<grpc_connection*>(event.whose)->on_ready(event);
      busy = busy || event.readable;
    }
  }
  return busy;
}

void grpc_loop::serve_newcomers() {
  if ((accept_due_ ? pacer_.next_slice() : pacer_.next_run()) > now_)
    return;
  const auto began = clock::now();
  if (accept_due_)
    accept_connections();
  pacer_.run(began, [this](grpc_connection& connection) {
    const auto cost = connection.read_paced();
    roster_.trim(now_.time_since_epoch());
    return cost;
  });
}

void grpc_loop::run_posted() {
  {
    const std::lock_guard lock{mutex_};
    sleeping_ = false;
    running_.swap(posted_);
  }
  for (const auto& action : running_)
    action();
  running_.clear();
}

void grpc_loop::run_timers() {
  // A timer that is set meanwhile is due after `now_`, so this ends.
  while (!timers_->empty() && timers_->begin()->first.first < now_)
    timers_->extract(timers_->begin()).mapped()();
}

void grpc_loop::run_events() {
  while (!events_.empty())
    for (const auto& call : std::exchange(events_, {}))
      call->run_events();
}

void grpc_loop::check_connections() {
  if (now_ < std::max(next_check_, earliest_check_))
    return;
  earliest_check_ = now_ + check_interval_min;
  next_check_ = connections_.empty() ? clock::time_point::max() : now_ + check_interval_max;
  for (const auto& [key, connection] : connections_)
    connection->check();
  close_stalled_connection();
}

void grpc_loop::flush_connections() {
  // A connection that has more to write adds itself again, for the next turn.
  const auto count = to_flush_.size();
  for (std::size_t i = 0; i < count; ++i)
    to_flush_[i]->flush();
  to_flush_.erase(to_flush_.begin(), to_flush_.begin() + static_cast<std::ptrdiff_t>(count));
}

// --- connections ---------------------------------------------------------------------------------

void grpc_loop::accept_connections() {
  for (std::size_t accepts = 0; accepts < accepts_per_turn_max; ++accepts) {
    if (pacer_.is_behind())
      return;
    // Nobody is evicted for a connection that is not there.
    const auto* listener = next_ready_listener();
    accept_due_ = listener != nullptr;
    if (listener == nullptr)
      return watch_listeners(true);
    const auto room = roster_.make_room(now_.time_since_epoch());
    if (room == connection_roster::room::later)
      return pause_accepting();
    const auto socket = ::accept4(listener->socket, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)) {
      warn("gRPC connections cannot be accepted: " + std::generic_category().message(errno));
      pause_accepting();
    }
    if (socket < 0)
      return;
    if (room == connection_roster::room::free) {
      add_connection(socket, *listener);
      continue;
    }
    ::close(socket);
    count_refusal();
    warn("refusing gRPC connections: the limit of " + std::to_string(options_.connections_max) +
         " is reached");
  }
}

void grpc_loop::pause_accepting() {
  accept_due_ = false;
  after(accept_retry_delay, [this] {
    if (!draining())
      watch_listeners(true);
  }).detach();
}

void grpc_loop::add_connection(int socket, const open_listener& from) {
  configure_client_socket(socket);
  auto peer = std::make_shared<grpc_peer>();
  peer->id = ++last_connection_;
  peer->address = address_behind(socket);
  peer->all_calls = calls_;
  peer->abandoned_bytes = abandoned_bytes_;
  peer->may_call_methods = from.serves_methods;
  auto connection = std::make_unique<grpc_connection>(*this, socket, std::move(peer), from.streams);
  if (const auto* const key = connection.get(); connection->start())
    connections_.emplace(key, std::move(connection));
  check_at(now_ + check_interval_max);
}

void grpc_loop::close_stalled_connection() {
  const auto since = now_ - options_.stall_timeout;
  if (!response_queue_.is_blocked_since(since))
    return;
  const auto weight = [since](const auto& entry) {
    const auto& account = entry.second->output_account();
    return std::tuple{account.is_stalled_since(since), account.user_bytes(), account.bytes()};
  };
  auto& worst = *std::ranges::max_element(connections_, {}, weight)->second;
  if (!worst.output_account().is_stalled_since(since))
    return;
  warn("closing a gRPC connection from " + worst.peer()->address +
       ": it does not read its responses, and other calls wait for their memory");
  count_refusal();
  worst.close();
  check_at(now_);
}

void grpc_loop::shed_connections(const buffer_pool& pool, buffer_account& (grpc_connection::*account)()) {
  while (pool.overflows()) {
    const auto burden = [&](const auto& entry) {
      const auto& held = ((*entry.second).*account)();
      return std::pair{held.bytes() > 0 ? held.user_bytes() : 0, held.burden(now_)};
    };
    auto& worst = *std::ranges::max_element(connections_, {}, burden)->second;
    warn("closing a gRPC connection from " + worst.peer()->address +
         ": the buffers of all connections exceed " + std::to_string(2 * pool.bytes_max) +
         " bytes, and this one has held the most");
    count_refusal();
    worst.close();
  }
}

void grpc_loop::destroy_closed() {
  for (auto* connection : std::exchange(closed_, {})) {
    std::erase(to_read_, connection);
    std::erase(to_flush_, connection);
    connections_.erase(connection);
  }
}

void grpc_loop::warn(const std::string& line) {
  if (!options_.warn || now_ < next_warning_)
    return;
  next_warning_ = now_ + warning_interval;
  options_.warn(line);
}

// --- the end -------------------------------------------------------------------------------------

void grpc_loop::drain() {
  drain_until_ = now_ + options_.drain_timeout;
  accept_due_ = false;
  close_listeners();
  if (hooks_.on_drain)
    hooks_.on_drain();
  for (const auto& [key, connection] : connections_)
    connection->drain();
}

bool grpc_loop::drained() const {
  const auto lingers = [](const auto& entry) { return entry.second->lingering(); };
  return drain_until_ && (now_ >= *drain_until_ || std::ranges::all_of(connections_, lingers));
}

void grpc_loop::close_connections() {
  for (const auto& [key, connection] : connections_)
    connection->close();
  destroy_closed();
}

void grpc_loop::release() {
  std::vector<std::function<void()>> dropped;
  {
    const std::lock_guard lock{mutex_};
    released_ = true;
    published_.connections = published_.input_bytes = published_.output_bytes = 0;
    dropped.swap(posted_);
  }
  close_listeners();
  // Connections are left only if a handler has thrown.
  hooks_ = {};
  close_connections();
  for (const auto& call : std::exchange(events_, {}))
    call->drop_handlers();
  running_.clear();
  dropped.clear();
  while (!timers_->empty())
    static_cast<void>(timers_->extract(timers_->begin()));
}

}  // namespace quorate
