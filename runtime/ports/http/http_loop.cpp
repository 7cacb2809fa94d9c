// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_loop.hpp"

#include "actors/limits.hpp"
#include "runtime/base/sockets/host_port.hpp"
#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/ports/http/http_origin.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr auto tick_max = milliseconds{250};
constexpr auto tick_min = milliseconds{5};
/// When the system has no more file descriptors.
constexpr auto accept_again_after = milliseconds{100};
constexpr auto room_again_after = milliseconds{20};
/// Keeps a flood of connections from taking the thread.
constexpr std::chrono::microseconds accept_after_eviction{500};
constexpr std::size_t looks_max = 4;  ///< at the sockets, while each adds to the batch that is about to leave

/// With an answer budget, whoever makes the answers.
http_options completed(http_options options) {
  if (!options.answers)
    options.answers = std::make_shared<answer_budget>(options.answer_bytes_max);
  return options;
}

std::string name_of(const http_page& page, std::span<const http_page> all) {
  const auto takes_name = [&](const http_page& other) {
    return other.is_custom && !page.is_custom && other.methods == page.methods && other.path == page.path;
  };
  return text(page.methods) + " " + std::string{page.path} +
         (std::ranges::any_of(all, takes_name) ? " (built-in)" : "");
}

channel_backend channel_backend_of(const edge_backend& node) {
  return {std::bind_front(&data_backend::submit, node.data), node.data->access(),
          std::bind_front(&data_backend::subscribe, node.data),
          std::bind_front(&data_backend::credit, node.data),
          std::bind_front(&monitor_backend::report, node.monitor)};
}

channel_settings channel_settings_of(const http_options& options) {
  return {.edge = options.edge,
          .limits = {options.requests_in_flight_max, options.request_bytes_max},
          .repeats_reads = options.repeats_reads,
          .answers = options.answers,
          .streams_max = options.streams_max,
          .default_timeout = options.answer_timeout,
          .trace_ratio = options.trace_ratio};
}

}  // namespace

http_loop::http_loop(http_options options, edge_backend backend)
    : options_(completed(std::move(options))), backend_(std::move(backend)), routes_(options_, backend_),
      roster_(options_.connections_max),
      channel_(channel_settings_of(options_), channel_backend_of(backend_), thread_of_channel()) {
  date_.refresh();
}

port_thread http_loop::thread_of_channel() {
  const auto after = [this](duration delay, std::function<void()> action) {
    channel_timer_.expires_after(delay);
    channel_timer_.async_wait([action = std::move(action)](socket_error stopped) {
      if (!stopped)
        action();
    });
  };
  // Behind everything that this turn of the loop has still to read.
  const auto request_flush = [this] {
    if (!std::exchange(flush_requested_, true))
      later([this] { flush_channel(); });
  };
  return {[this](std::function<void()> action) { later(std::move(action)); }, after, now_here, request_flush};
}

http_loop::~http_loop() {
  // Connections refer to the loop while they close.
  for (const auto& connection : std::vector(connections_.begin(), connections_.end()))
    connection->close();
  // A stream that ends takes its place out of the list.
  std::exchange(streams_, {}).clear();
  any_socket_.release();  // it is sockets_'
}

// --- from any thread -----------------------------------------------------------------------------

status http_loop::open(const std::string& address) {
  const auto parts = split_host_port(address).value_or(host_port{});
  const std::string host{parts.host};
  std::uint16_t port = 0;
  if (host.empty() || !encoding::parse_number(parts.port, port))
    return failure{errc::bad_config, "HTTP address \"" + address + "\" is not of the form host:port."};
  auto opened = listening_socket::open(host, port, "clients");
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  return listen(std::get<listening_socket>(std::move(opened)));
}

status http_loop::listen(listening_socket socket) {
  const auto v6 = socket.address().find(':') != std::string::npos;
  socket_error error;
  // In etcd mode the port is optional, but this loop still samples the node's figures.
  if (socket.is_open())
    acceptor_.assign(v6 ? tcp::v6() : tcp::v4(), socket.release(), error);
  if (error)
    return failure{errc::io_failed,
                   "cannot listen on " + socket.address() + " for clients: " + error.message()};
  port_ = acceptor_.local_endpoint(error).port();
  any_socket_.assign(sockets_.descriptor(), error);
  if (error)
    return failure{errc::io_failed, "cannot wait for client connections: " + error.message()};
  wait_for_sockets();
  if (acceptor_.is_open())
    accept();
  tick();
  return std::nullopt;
}

void http_loop::stop() {
  asio::post(io_, [this] { drain(); });
}

void http_loop::answer(std::vector<client_reply> replies) {
  asio::post(io_, [this, replies = std::move(replies)]() mutable {
    channel_.deliver(std::move(replies));
    resume_touched();
  });
}

void http_loop::feed(std::vector<feed_part> parts) {
  asio::post(io_, [this, parts = std::move(parts)]() mutable { take_parts(std::move(parts)); });
}

http_stats http_loop::figures() const {
  return {open_, in_flight_, requests_, refused_};
}

// --- connections ---------------------------------------------------------------------------------

void http_loop::wait_for_sockets() {
  any_socket_.async_wait(asio::posix::stream_descriptor::wait_read, [this](socket_error stopped) {
    if (stopped)
      return;
    serve_sockets();
    wait_for_sockets();
  });
}

void http_loop::serve_sockets() {
  std::array<socket_poll::event, socket_poll::events_max> ready;
  const auto count = sockets_.take(ready);
  // What one of them does may end another.
  std::array<std::shared_ptr<http_connection>, socket_poll::events_max> connections;
  for (std::size_t i = 0; i < count; ++i)
    connections[i] = static_cast<http_connection*>(ready[i].whose)->shared_from_this();
  for (std::size_t i = 0; i < count; ++i)
    connections[i]->ready(ready[i]);
}

void http_loop::accept() {
  // Asio cannot set close-on-exec, without which a program that a handler starts would keep the connection open.
  tcp::endpoint peer;
  auto size = static_cast<socklen_t>(peer.capacity());
  const auto descriptor = ::accept4(acceptor_.native_handle(), peer.data(), &size, SOCK_CLOEXEC);
  socket_error error{descriptor < 0 ? errno : 0, asio::error::get_system_category()};
  if (error == asio::error::would_block)
    return acceptor_.async_wait(tcp::acceptor::wait_read, [this](socket_error stopped) {
      if (!stopped && !draining())
        accept();
    });
  tcp::socket socket{io_};
  if (!error) {
    socket.assign(peer.protocol(), descriptor, error);
    if (error)
      ::close(descriptor);
  }
  asio::post(io_,
             [this, error, socket = std::move(socket)]() mutable { on_accepted(error, std::move(socket)); });
}

void http_loop::on_accepted(socket_error error, tcp::socket socket) {
  const auto accept_after = [this](duration pause) {
    accept_again_.expires_after(pause);
    accept_again_.async_wait([this](socket_error stopped) {
      if (!stopped && !draining())
        accept();
    });
  };
  if (draining() || error == asio::error::operation_aborted)
    return;
  if (error && error != asio::error::connection_aborted) {
    if (!accepting_failed_)
      backend_.monitor->warn("HTTP connections cannot be accepted: " + error.message() + ".");
    accepting_failed_ = true;
    return accept_after(accept_again_after);
  }
  if (!error) {
    accepting_failed_ = false;
    const auto evicted_before = roster_.evicted();
    const auto room = roster_.make_room(now_here());
    if (room == connection_roster::room::later) {
      accept_again_.expires_after(room_again_after);
      accept_again_.async_wait([this, socket = std::move(socket)](socket_error stopped) mutable {
        on_accepted(stopped, std::move(socket));
      });
      return;
    }
    take_connection(std::move(socket), room == connection_roster::room::none);
    open_ = connections_.size();
    if (roster_.evicted() > evicted_before)
      return accept_after(accept_after_eviction);
  }
  accept();
}

void http_loop::take_connection(tcp::socket socket, bool full) {
  if (full) {
    channel_.count_refused();
    publish_counts();
  }
  if (connections_.size() >= options_.connections_max + options_.turned_away_max)
    return;
  socket_error failed;
  socket.non_blocking(true, failed);
  socket.set_option(tcp::no_delay{true}, failed);
  const auto descriptor = socket.release(failed);
  if (failed)
    return;
  const auto connection = std::make_shared<http_connection>(
      descriptor, options_.streams(descriptor, stream_side::accepted), *this);
  if (!connection->start())
    return;
  connections_.insert(connection);
  if (full)
    connection->turn_away(
        error_answer(http_error::too_many_connections, "The node has reached connections_max (" +
                                                           std::to_string(options_.connections_max) + ")."));
  else
    connection->take_seat();
}

std::string http_loop::pass_trace_on(const trace_context& trace, client_request& request) {
  if (!request.for_pool && request.kind != request_kind::write)
    return {};
  auto own = trace;
  if (own.sampled)
    own.parent = channel_.reporter().draw_span_id();
  const auto level = backend_.data->level();
  const auto whole = trace_link::of(own);
  const auto link =
      level >= trace_link::whole_context_level ? std::string_view{whole} : trace_link::basic_part(whole);
  if (level < envelope_options_level || link.empty() ||
      request.key.size() + request.body.size() + sizeof(std::uint16_t) + link.size() >
          limits::command_bytes_max)
    return {};
  const auto is_broadcast = request.for_pool && has_verb(request.body, pool_verb::broadcast);
  const auto traced =
      with_trace(is_broadcast ? with_verb(request.body, pool_verb::call) : request.body, link);
  request.body = is_broadcast ? with_verb(traced, pool_verb::broadcast) : traced;
  return trace_in(traced.view()).empty() ? std::string{} : own.parent;
}

void http_loop::report(const http_page* page, request_report what, http_answer& answer) {
  what.page = page == nullptr ? "none" : name_of(*page, options_.pages);
  if (const auto parent = channel_.reporter().report(std::move(what)); !parent.empty())
    answer.fields.add("traceparent", parent);
}

void http_loop::note_lag(http_connection::clock::time_point now) {
  lag_.add(now - next_tick_);
  constexpr std::chrono::seconds sample_every{1};
  if (now - sampled_ < sample_every)
    return;
  sampled_ = now;
  backend_.monitor->sample(traffic(true));
}

http_traffic http_loop::traffic(bool sample) {
  http_traffic out;
  for (const auto& [page, counts] : answered_)
    out.pages[page == nullptr ? "none" : name_of(*page, options_.pages)] = counts;
  out.received_bytes = received_bytes_;
  out.sent_bytes = sent_bytes_;
  out.streams = streams_.size();
  out.refused = refused_answers_;
  out.unknown_callers = routes_.control().authentication_failures();
  out.forbidden = routes_.control().permission_denials();
  channel_.writes()->copy_to(out, now_here(), sample);
  out.lag = lag_;
  return out;
}

bool http_loop::chains_writes() {
  chains_writes_ = chains_writes_ || backend_.data->level() >= chained_writes_level;
  return chains_writes_;
}

void http_loop::tick() {
  const auto shortest = std::min({options_.idle_timeout, options_.request_timeout, options_.write_timeout,
                                  options_.linger_timeout, options_.drain_timeout, options_.unread_timeout});
  const auto wait = std::clamp(shortest / 4, tick_min, tick_max);
  next_tick_ = http_connection::clock::now() + wait;
  ticker_.expires_after(wait);
  ticker_.async_wait([this](socket_error stopped) {
    if (stopped)
      return;
    date_.refresh();
    const auto now = http_connection::clock::now();
    note_lag(now);
    // A copy: connections that are closed leave the set.
    for (const auto& connection : std::vector(connections_.begin(), connections_.end()))
      if (!connection->closed())
        connection->check_deadlines(now);
    keep_streams_open(now);
    roster_.trim(now_here());
    finish_if_drained();
    if (!io_.stopped())
      tick();
  });
}

// --- requests ------------------------------------------------------------------------------------

void http_loop::flush_channel() {
  // A batch costs every member more than a look at the sockets costs here.
  for (std::size_t looks = 0, seen = 1; looks < looks_max && channel_.in_flight() > seen; ++looks) {
    seen = channel_.in_flight();
    serve_sockets();
  }
  channel_.flush();
  flush_requested_ = false;
}

void http_loop::reconfigure(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call) {
  const auto reply = std::make_shared<reconfiguration_reply>();
  call.answer = [reply, page = call.page](std::string_view) { return page->reconfigured(*reply); };
  const auto send = [this, reply, wish = call.reconfiguration](const client_request& request) {
    backend_.admin->reconfigure({*wish, request.timeout, request.who},
                                [this, reply, id = request.id](reconfiguration_reply result) {
                                  *reply = std::move(result);
                                  answer({{id, reply->code, payload{reply->message}}});
                                });
  };
  auto origin = std::make_unique<http_origin>(*this, std::move(from), slot, call);
  channel_.submit(std::move(call.request), std::move(origin), {.audited = call.audited, .send = send});
}

void http_loop::dispatch(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call) {
  if (call.slow) {
    do_beside(from, slot, std::move(call));
  } else if (call.reconfiguration) {
    reconfigure(std::move(from), slot, std::move(call));
  } else if (call.keyspace) {
    administer(std::move(from), slot, std::move(call));
  } else {
    submit_options how{.audited = std::move(call.audited)};
    how.is_metered = call.page->kind == page_class::write && call.request.kind == request_kind::write &&
                     !call.request.for_pool;
    // Trying an ordered write again could let a later one overtake it.
    how.is_unchecked =
        call.ignored_authorization && call.page->right == page_right::content && call.request.line == 0;
    if (call.run)
      how.send = [this, run = std::move(call.run)](const client_request& admitted) {
        run([this, id = admitted.id](const client_reply& reply) { answer({{id, reply.code, reply.body}}); });
      };
    auto origin = std::make_unique<http_origin>(*this, std::move(from), slot, call);
    channel_.submit(std::move(call.request), std::move(origin), std::move(how));
  }
  publish_counts();
}

void http_loop::touch(std::shared_ptr<http_connection> connection) {
  if (touched_.empty())
    later([this] { resume_touched(); });
  touched_.push_back(std::move(connection));
}

void http_loop::resume_touched() {
  publish_counts();
  // One write for all answers of a connection; a second visit finds nothing to do.
  for (const auto& connection : std::exchange(touched_, {}))
    if (!connection->closed())
      connection->resume();
  finish_if_drained();
}

void http_loop::publish_counts() {
  in_flight_.store(channel_.in_flight(), std::memory_order_relaxed);
  refused_.store(channel_.refused(), std::memory_order_relaxed);
}

// --- the end -------------------------------------------------------------------------------------

void http_loop::drain() {
  if (draining())
    return;
  channel_.stop();
  drain_until_ = http_connection::clock::now() + options_.drain_timeout;
  socket_error ignored;
  acceptor_.close(ignored);
  accept_again_.cancel();
  for (const auto& [id, s] : streams_)
    if (const auto stream = s.open.lock())
      stream->flush_position();
  keep_streams_open(http_connection::clock::now());
  for (const auto& connection : std::vector(connections_.begin(), connections_.end()))
    connection->drain();
  finish_if_drained();
}

void http_loop::finish_if_drained() {
  open_ = connections_.size();
  if (!draining() || (!connections_.empty() && http_connection::clock::now() < drain_until_))
    return;
  for (const auto& connection : std::vector(connections_.begin(), connections_.end()))
    connection->close();
  open_ = 0;
  io_.stop();
}

}  // namespace quorate
