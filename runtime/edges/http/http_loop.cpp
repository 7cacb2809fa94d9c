// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/http/http_loop.hpp"

#include "runtime/sockets/host_port.hpp"
#include "runtime/sockets/listening_socket.hpp"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <utility>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr auto tick_max = milliseconds{250};
constexpr auto tick_min = milliseconds{5};
/// When the system has no more file descriptors.
constexpr auto accept_again_after = milliseconds{100};
constexpr std::size_t parts_at_once = 256 * 1024;  ///< bytes of event streams, before others have their turn
constexpr std::size_t looks_max = 4;  ///< at the sockets, while each adds to the batch that is about to leave

/// With an answer budget, whoever makes the answers.
http_options completed(http_options options) {
  if (!options.answers)
    options.answers = std::make_shared<answer_budget>(options.answer_bytes_max);
  return options;
}

std::string name_of(const http_page& page) {
  return text(page.methods) + " " + std::string{page.path};
}

http_answer verdict_answer(admission_verdict verdict, const http_options& options) {
  switch (verdict) {
  case admission_verdict::stopping:
    return error_answer(http_error::shutting_down, "This node is stopping; the request was not executed.");
  case admission_verdict::too_many_requests:
    return error_answer(http_error::overloaded, "The node has reached requests_in_flight_max (" +
                                                    std::to_string(options.requests_in_flight_max) +
                                                    "); the request was not executed.");
  case admission_verdict::too_many_bytes:
    return error_answer(http_error::overloaded,
                        "The node has reached request_bytes_max; the request was not executed.");
  case admission_verdict::admitted:
    break;
  }
  return error_answer(http_error::internal, "Internal error: an admitted request produced no response.");
}

}  // namespace

http_loop::http_loop(http_options options, edge_backend backend)
    : options_(completed(std::move(options))), backend_(std::move(backend)), routes_(options_, backend_),
      admission_(options_.edge, {options_.requests_in_flight_max, options_.request_bytes_max},
                 options_.answers) {
  date_.refresh();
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
  const auto service = parts.port;
  std::uint16_t port = 0;
  const auto* const end = service.data() + service.size();
  const auto [stopped, not_a_port] = std::from_chars(service.data(), end, port);
  if (host.empty() || not_a_port != std::errc{} || stopped != end)
    return failure{errc::bad_config, "HTTP address \"" + address + "\" is not of the form host:port."};
  auto opened = listening_socket::open(host, port, "clients");
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  return listen(std::get<listening_socket>(std::move(opened)));
}

status http_loop::listen(listening_socket socket) {
  const auto v6 = socket.address().find(':') != std::string::npos;
  socket_error error;
  acceptor_.assign(v6 ? tcp::v6() : tcp::v4(), socket.release(), error);
  if (error)
    return failure{errc::io_failed,
                   "cannot listen on " + socket.address() + " for clients: " + error.message()};
  port_ = acceptor_.local_endpoint(error).port();
  any_socket_.assign(sockets_.descriptor(), error);
  if (error)
    return failure{errc::io_failed, "cannot wait for client connections: " + error.message()};
  wait_for_sockets();
  accept();
  tick();
  return std::nullopt;
}

void http_loop::stop() {
  asio::post(io_, [this] { drain(); });
}

void http_loop::answer(std::vector<client_reply> replies) {
  asio::post(io_, [this, replies = std::move(replies)]() mutable { deliver(std::move(replies)); });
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
  acceptor_.async_accept(
      [this](socket_error error, tcp::socket socket) { on_accepted(error, std::move(socket)); });
}

void http_loop::on_accepted(socket_error error, tcp::socket socket) {
  if (draining() || error == asio::error::operation_aborted)
    return;
  if (error && error != asio::error::connection_aborted) {
    if (!accepting_failed_ && backend_.warn)
      backend_.warn("HTTP connections cannot be accepted: " + error.message() + ".");
    accepting_failed_ = true;
    accept_again_.expires_after(accept_again_after);
    accept_again_.async_wait([this](socket_error stopped) {
      if (!stopped && !draining())
        accept();
    });
    return;
  }
  if (!error) {
    accepting_failed_ = false;
    take_connection(std::move(socket));
    open_ = connections_.size();
  }
  accept();
}

void http_loop::take_connection(tcp::socket socket) {
  const auto full = connections_.size() >= options_.connections_max;
  if (full) {
    admission_.count_refused();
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
}

std::optional<trace_context> http_loop::begin_trace() {
  if (options_.trace_ratio <= 0 || !chances_.chance(100 * options_.trace_ratio))
    return std::nullopt;
  char digits[33];
  std::snprintf(digits, sizeof digits, "%016llx%016llx", static_cast<unsigned long long>(chances_.next()),
                static_cast<unsigned long long>(chances_.next() | 1));
  return trace_context{digits, {}, true};
}

void http_loop::report(const http_page* page, request_report what, http_answer& answer) {
  if (!backend_.report)
    return;
  what.page = page == nullptr ? "none" : name_of(*page);
  // Else anybody who reaches the port could fill the room that there is for traces.
  if (const auto rules = routes_.control().rules(); rules && rules->judged() && what.who.empty())
    what.trace.clear();
  if (!what.trace.empty())
    // A trace that began here has no parent, and the field needs one.
    answer.fields.add("traceparent",
                      "00-" + what.trace + "-" +
                          (what.parent.empty() ? what.trace.substr(what.trace.size() / 2) : what.parent) +
                          "-01");
  backend_.report(what);
}

void http_loop::note_lag(http_connection::clock::time_point now) {
  lag_.add(now - next_tick_);
  constexpr std::chrono::seconds sample_every{1};
  if (!backend_.sample || now - sampled_ < sample_every)
    return;
  sampled_ = now;
  backend_.sample(traffic(true));
}

http_traffic http_loop::traffic(bool sample) {
  http_traffic out;
  for (const auto& [page, counts] : answered_)
    out.pages[page == nullptr ? "none" : name_of(*page)] = counts;
  out.received_bytes = received_bytes_;
  out.sent_bytes = sent_bytes_;
  out.streams = streams_.size();
  out.commands = commands_;
  out.writes = writes_;
  out.refused = refused_answers_;
  out.unknown_callers = routes_.control().authentication_failures();
  out.forbidden = routes_.control().permission_denials();
  out.gaps = gaps_.all();
  out.open_gap = gaps_.open(now_here());
  out.recent_gap = gaps_.recent(now_here());
  if (sample)
    out.longest_gap = gaps_.take_longest(now_here());
  out.lag = lag_;
  return out;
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
    finish_if_drained();
    if (!io_.stopped())
      tick();
  });
}

// --- requests ------------------------------------------------------------------------------------

admission_verdict http_loop::admit(client_request request, asker from) {
  const auto first = admission_.batch_empty();
  from.reads = request.kind != request_kind::write;
  from.is_write = from.page != nullptr && from.page->kind == page_class::write && !from.reads;
  const auto writes = from.is_write;
  const auto now = now_here();
  from.handed = now;
  const auto verdict = admission_.admit(std::move(request), std::move(from));
  if (writes && verdict == admission_verdict::admitted)
    gaps_.begin(now);
  // Behind everything that this turn of the loop has still to read.
  if (verdict == admission_verdict::admitted && first)
    asio::post(io_, [this] {
      // And what has come meanwhile: a batch costs every member more than a look at the sockets costs here.
      for (std::size_t looks = 0, seen = 1; looks < looks_max && admission_.in_flight() > seen; ++looks) {
        seen = admission_.in_flight();
        serve_sockets();
      }
      backend_.submit(admission_.take_batch());
    });
  return verdict;
}

admission_verdict http_loop::reconfigure(http_call call, asker from) {
  const auto reply = std::make_shared<reconfiguration_reply>();
  from.handed = now_here();
  from.answer = [this, reply, page = call.page, own = std::move(from.answer)](std::string_view) {
    if (page->reconfigured != nullptr)
      return page->reconfigured(*reply);
    return own ? own(reply->encode()) : page->answer(reply->encode(), options_.node);
  };
  const auto verdict = admission_.admit_unbatched(call.request, std::move(from));
  if (verdict == admission_verdict::admitted)
    backend_.admin->reconfigure({*call.reconfiguration, call.request.timeout, call.request.who},
                                [this, reply, id = call.request.id](reconfiguration_reply result) {
                                  *reply = std::move(result);
                                  answer({{id, reply->code, payload{reply->message}}});
                                });
  return verdict;
}

std::optional<http_answer> http_loop::dispatch(std::shared_ptr<http_connection> from, std::uint64_t slot,
                                               http_call call) {
  if (call.slow)
    return do_beside(from, slot, std::move(call));
  asker to{std::move(from), slot, call.page};
  if (call.page->again != nullptr) {
    to.command = call.request.body;
    if (!call.request.shards.keyspace.empty())
      to.route =
          std::make_shared<const keyspace_route>(keyspace_route{call.request.shards, call.request.key});
  }
  to.who = call.request.who;
  to.answer = std::move(call.answer);
  const auto begun = to.audited = call.audited;
  // A table that a program has filled itself gets a reconfiguration through `submit`.
  if (call.reconfiguration && backend_.admin == nullptr) {
    const auto kind = std::exchange(call.reconfiguration, nullptr)->what;
    if (const auto respond = call.page->reconfigured)
      to.answer = [respond, kind](std::string_view body) {
        return respond(reconfiguration_reply::decode(kind, errc::ok, body));
      };
  }
  if (call.keyspace && backend_.admin == nullptr)
    return audited(begun,
                   error_answer(http_error::not_implemented, "This node does not support reconfiguration."));
  const auto verdict = call.reconfiguration ? reconfigure(std::move(call), std::move(to))
                       : call.keyspace      ? administer(std::move(call), to)
                       : call.follow_up     ? read_in_rounds(std::move(call), std::move(to))
                                            : admit(std::move(call.request), std::move(to));
  publish_counts();
  if (verdict != admission_verdict::admitted)
    return audited(begun, verdict_answer(verdict, options_));
  return std::nullopt;
}

std::optional<http_answer> http_loop::refuse_body() {
  if (!admission_.bytes_full())
    return std::nullopt;
  admission_.count_refused();
  publish_counts();
  return verdict_answer(admission_verdict::too_many_bytes, options_);
}

void http_loop::deliver(std::vector<client_reply> replies) {
  std::vector<std::shared_ptr<http_connection>> touched;
  touched.reserve(replies.size());
  std::size_t acknowledged = 0;
  std::size_t failed = 0;
  const auto now = now_here();
  for (auto& reply : replies) {
    auto to = admission_.answered(reply.id);
    if (!to)
      continue;
    if (to->next_step) {
      to->next_step(reply);
      continue;
    }
    if (to->is_write) {
      ++commands_[reply.code];
      writes_.add(now - to->handed);
      ++(ends_write_gap(reply.code) ? acknowledged : failed);
    }
    if (to->connection->closed()) {
      audit_reply(reply, *to, to_string(reply.code));
      continue;
    }
    if (to->makes_sure) {
      routes_.control().catch_up_ended(reply.code, access_control::now());
      to->connection->go_on();
      touched.push_back(std::move(to->connection));
      continue;
    }
    if (reply.code == errc::ok && reply.shown_before && to->page->again != nullptr) {
      const auto& machine = to->route ? backend_of_keyspace(to->route->shards.machine) : backend_;
      if (auto query = to->page->again(to->command, reply.body, machine); !query.view().empty()) {
        if (ask_again(std::move(query), *to))
          continue;
        reply = {reply.id, errc::overloaded, {}};
        to->again = true;
      }
    }
    deliver_one(std::move(reply), *to);
    touched.push_back(std::move(to->connection));
  }
  publish_counts();
  if (acknowledged + failed > 0)
    gaps_.end(acknowledged, failed, now);
  // One write for all answers of a connection; a second visit finds nothing to do.
  for (const auto& connection : touched)
    connection->resume();
  finish_if_drained();
}

bool http_loop::ask_again(payload body, const asker& to) {
  client_request query;
  query.kind = request_kind::read;
  query.body = std::move(body);
  query.timeout = options_.answer_timeout;
  query.who = to.who;
  if (to.route) {
    query.shards = to.route->shards;
    query.key = to.route->key;
  }
  return admit(std::move(query), {to.connection, to.slot, to.page, {}, true, to.who, {}, to.audited}) ==
         admission_verdict::admitted;
}

void http_loop::deliver_one(client_reply reply, const asker& to) {
  const node_times times{to.handed, reply.routed, now_here(), reply.batch};
  // That this question was not answered says nothing of the command: whoever is told that it was not executed sends it again.
  const auto not_shown = [](std::string_view why) {
    return error_answer(http_error::unknown_outcome,
                        "The command was executed, but its result cannot be returned. " + std::string{why});
  };
  auto answer = to.answer && reply.code == errc::ok ? to.answer(reply.body.view())
                                                    : answer_of(*to.page, reply, options_.node);
  if (to.audited || reply.code == errc::forbidden)
    audit_reply(reply, to, error_code_of(answer));
  if (to.again && reply.code != errc::ok &&
      (reply.code != errc::unknown_outcome || reply.body.view().empty()))
    answer = not_shown({});
  if (reply.shard)
    answer.fields.add(shard_header, std::to_string(*reply.shard));
  if (to.page->kind != page_class::read && !to.reads) {
    to.connection->answer(to.slot, std::move(answer), {}, times);
    return;
  }
  // What it was made from goes first.
  reply.body = {};
  auto lease = admission_.lease(answer.body.capacity());
  if (!lease) {
    constexpr std::string_view why = "The node has reached answer_bytes_max.";
    answer = to.again ? not_shown(why) : error_answer(http_error::overloaded, why);
  }
  to.connection->answer(to.slot, std::move(answer), lease ? std::move(*lease) : answer_lease{}, times);
}

void http_loop::publish_counts() {
  in_flight_.store(admission_.in_flight(), std::memory_order_relaxed);
  refused_.store(admission_.refused(), std::memory_order_relaxed);
}

// --- event streams -------------------------------------------------------------------------------

std::optional<http_answer> http_loop::open_stream(const std::shared_ptr<http_connection>& from,
                                                  std::uint64_t slot, http_call call) {
  if (!backend_.subscribe || !backend_.credit)
    return error_answer(http_error::not_implemented, "This node does not support event streams.");
  if (streams_.size() >= options_.streams_max)
    return error_answer(http_error::too_many_connections,
                        "The node has reached streams_max (" + std::to_string(options_.streams_max) + ").");
  const auto id = request_token(options_.edge, ++last_stream_);
  const auto& wanted = *call.stream;
  feed_subscribe request{.id = id,
                         .from = wanted.from,
                         .credits = event_stream::credits_max,
                         .service = wanted.service,
                         .only_new = wanted.only_new,
                         .who = call.request.who,
                         .needs = wanted.needs,
                         .resumed = wanted.resumed,
                         .shards = wanted.shards,
                         .key = wanted.routing_key};
  request.fresh = true;
  const auto shard = wanted.shards.keyspace.empty() ? std::nullopt : std::optional{wanted.shards.shard};
  auto stream =
      std::make_shared<event_stream>(id, *call.page, std::move(*call.stream), [this](feed_credit credit) {
        if (credit.stop)
          streams_.erase(credit.id);
        backend_.credit(credit);
      });
  streams_[id] = {from, slot, std::move(stream), {}, call.request.who, shard};
  backend_.subscribe(std::move(request));
  return std::nullopt;
}

void http_loop::take_parts(std::vector<feed_part> parts) {
  const auto first = parts_.empty();
  std::ranges::move(parts, std::back_inserter(parts_));
  if (first)
    pass_parts();
}

void http_loop::pass_parts() {
  std::size_t bytes = 0;
  while (!parts_.empty()) {
    // Each stream makes text of its own of what it is sent: others are served in between.
    if (bytes >= parts_at_once) {
      asio::post(io_, [this] { pass_parts(); });
      return;
    }
    // It stays in front until it is passed on: so nobody else begins to.
    auto part = std::move(parts_.front());
    for (const auto& row : part.rows)
      bytes += row.bytes.size();
    pass(std::move(part));
    parts_.pop_front();
  }
}

void http_loop::pass(feed_part part) {
  const auto found = streams_.find(part.id);
  if (found == streams_.end())
    return;
  auto& s = found->second;
  const auto connection = s.connection.lock();
  if (s.opening) {
    const auto stream = std::exchange(s.opening, nullptr);
    if (!connection || connection->closed())
      return;  // the stream ends with this
    s.open = stream;
    if (part.code != errc::ok) {
      connection->answer(s.slot, error_answer(part.code, part.why.view()));
    } else {
      stream->add(std::move(part));
      http_answer answer;
      answer.type = "text/event-stream";
      if (s.shard)
        answer.fields.add(shard_header, std::to_string(*s.shard));
      answer.pieces = [stream](std::string& out) { return stream->next(out); };
      connection->answer(s.slot, std::move(answer));
    }
  } else if (const auto stream = s.open.lock()) {
    stream->add(std::move(part));
  }
  if (connection && !connection->closed())
    connection->resume();
}

void http_loop::keep_streams_open(http_connection::clock::time_point now) {
  std::vector<std::shared_ptr<http_connection>> silent;
  for (const auto& [id, s] : streams_)
    if (const auto stream = s.open.lock(); stream && stream->silent(now))
      if (auto connection = s.connection.lock())
        silent.push_back(std::move(connection));
  for (const auto& connection : silent)
    connection->resume();
  // Replicas have no clock: when a token ends is for edges to see.
  std::vector<feed_part> over;
  for (const auto& [id, s] : streams_)
    if (routes_.control().has_expired(s.who))
      over.push_back({id, {}, errc::forbidden, payload{"The token of this stream has expired."}});
  for (const auto& part : over)
    backend_.credit({part.id, 0, true});
  if (!over.empty())
    take_parts(std::move(over));
}

// --- the end -------------------------------------------------------------------------------------

void http_loop::drain() {
  if (draining())
    return;
  admission_.stop();
  drain_until_ = http_connection::clock::now() + options_.drain_timeout;
  socket_error ignored;
  acceptor_.close(ignored);
  accept_again_.cancel(ignored);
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
