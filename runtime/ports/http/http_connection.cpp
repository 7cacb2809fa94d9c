// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_connection.hpp"

#include "actors/ensure.hpp"
#include "runtime/base/sockets/refusals.hpp"
#include "runtime/ports/http/cross_origin.hpp"
#include "runtime/ports/http/http_loop.hpp"
#include "runtime/ports/http/http_security_headers.hpp"
#include "runtime/ports/http/outdated_level.hpp"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

namespace quorate {

namespace {

/// A slow client must take this much within write_timeout.
constexpr std::size_t send_chunk_bytes = 256 * 1024;

/// Estimates of what a connection takes beside its buffers.
constexpr std::size_t plain_connection_bytes = 8 * 1024;
constexpr std::size_t encrypted_connection_bytes = 48 * 1024;
constexpr std::size_t handshake_bytes = 96 * 1024;

/// Makes any close of the socket a reset, including the one after a crash.
void set_reset_on_close(int socket, bool reset) {
  const ::linger how{reset ? 1 : 0, 0};
  ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &how, sizeof how);
}

http_answer too_many_connections_of(const std::string& user) {
  return error_answer(http_error::too_many_connections,
                      user +
                          " has reached one user's share of connections_max; the request was not executed.");
}

}  // namespace

http_connection::http_connection(int socket, std::unique_ptr<byte_stream> stream, http_loop& loop)
    : socket_(socket), stream_(std::move(stream)), loop_(loop), parser_(loop.options().header_bytes_max),
      idle_since_(clock::now()) {}

http_connection::~http_connection() {
  if (socket_ >= 0)
    ::close(socket_);
}

http_connection::clock::time_point http_connection::due_by_default() const {
  return clock::now() + loop_.options().answer_timeout;
}

bool http_connection::start() {
  if (!loop_.sockets().add(socket_, this))
    return false;
  watch();
  return true;
}

void http_connection::take_seat() {
  is_encrypted_ = !stream_->ready();
  seat_.emplace(
      loop_.roster(), [this] { close(); }, opened_.time_since_epoch());
  prove_by_handshake();
  note_memory();
}

/// Without access control, or with a certificate, the handshake says all that there is to know.
void http_connection::prove_by_handshake() {
  if (!seat_ || seat_->is_proven() || !stream_->ready())
    return;
  if (!loop_.enforces_access())
    static_cast<void>(prove({}));
  else if (!certificate().empty())
    static_cast<void>(prove(certificate()));  // otherwise its first request is refused
}

bool http_connection::prove(std::string_view user) {
  if (!seat_ || seat_->is_proven())
    return true;
  if (!seat_->prove(user))
    return false;
  user_ = user;
  return true;
}

void http_connection::note_anonymous(bool is_answered) {
  // A login keeps its grace while it runs.
  if (seat_ && is_answered)
    seat_->mark_anonymous();
  paused_ = !loop_.pace_anonymous(shared_from_this());
}

void http_connection::note_memory() {
  if (!seat_ || seat_->is_proven())
    return;
  const auto own = !is_encrypted_     ? plain_connection_bytes
                   : stream_->ready() ? encrypted_connection_bytes
                                      : handshake_bytes;
  // Strings grow by doubling, and the parser keeps their memory for the next request.
  const auto input =
      std::max(std::min(received_, 4 * loop_.options().header_bytes_max), parser_.body_bytes());
  seat_->set_bytes(own + rest_.capacity() + 2 * (input + output_.unsent()));
  loop_.trim_later();
}

void http_connection::ready(const socket_poll::event& what) {
  if (closed_)
    return;
  // Nobody can be answered, and nothing else would end this: the loop is told of it again and again.
  if (what.lost && !reads_on_ && !writes_on_) {
    close();
    return;
  }
  if (writes_on_ && (what.writable || what.lost))
    go_on_sending();
  if (reads_on_ && (what.readable || what.lost))
    take_input();
}

void http_connection::turn_away(http_answer answer) {
  refuse(std::move(answer));
  resume();
}

// --- reading -------------------------------------------------------------------------------------

/// Of the request in the parser; empty if it has none, or one that is not allowed.
std::string_view http_connection::allowed_origin() const {
  return cross_origin::allowed_origin(loop_.options().allowed_origins, parser_.fields());
}

request_fields http_connection::current_fields() const {
  auto fields = parser_.fields();
  fields.is_from_allowed_origin = !allowed_origin().empty();
  const auto& facts = stream_->certificate();
  fields.certificate_issued_ms = facts.issued_ms;
  fields.certificate_id = facts.id;
  return fields;
}

bool http_connection::may_take_request() const {
  const auto& options = loop_.options();
  return !last_ && !held_ && !paused_ && slots_.size() < options.pipeline_max &&
         reads_ < options.pipelined_reads_max && output_.unsent() < options.unsent_bytes_max;
}

/// Where nothing is taken, nothing is read: the client notices when its send buffer is full.
bool http_connection::wants_input() const {
  return !closed_ && !half_closed_ && !held_ && (screening_ != screening::running || last_) &&
         (lingering_ || streams_ || parser_.in_request() || may_take_request());
}

/// Has the loop wait for what can be done. Waiting needs no buffer: an idle connection costs little memory.
void http_connection::watch() {
  if (closed_)
    return;
  const auto reads = wants_input();
  if (reads != reads_on_ || sending_ != writes_on_) {
    reads_on_ = reads;
    writes_on_ = sending_;
    loop_.sockets().change(socket_, this, reads_on_, writes_on_);
  }
  if (!reads || !holds_input_ || comes_back_)
    return;
  comes_back_ = true;
  loop_.later([self = shared_from_this()] {
    self->comes_back_ = false;
    if (self->wants_input())
      self->take_input();
  });
}

void http_connection::take_input() {
  // Sending may just have closed it, and its descriptor may be somebody else's by now.
  if (closed_)
    return;
  auto& buffer = loop_.read_buffer();
  const auto got = stream_->read(buffer.data(), buffer.size());
  loop_.count_received(got.bytes);
  received_ += got.bytes;
  holds_input_ = got.more;
  prove_by_handshake();
  if (got.what == transfer::outcome::closed) {
    half_closed_ = true;
    last_ = true;
    // What was asked is still answered: a client may close its side early.
    if (quiet() || lingering_)
      close();
    watch();  // the end of the input stays readable for ever
    return;
  }
  if (got.what == transfer::outcome::failed) {
    close();
    return;
  }
  // After the last answer, input is read only so that closing does not cut that answer off; under a stream, to notice that
  // the client has gone.
  if (got.what == transfer::outcome::moved && !lingering_ && !streams_)
    on_input({buffer.data(), got.bytes});
  resume();
}

void http_connection::on_input(std::string_view bytes) {
  idle_since_ = clock::now();
  if (held_) {
    rest_ += bytes;
    return;
  }
  if (rest_.empty()) {
    parse(bytes);
    rest_ = bytes;
  } else {
    rest_ += bytes;
    std::string_view all{rest_};
    parse(all);
    rest_.erase(0, rest_.size() - all.size());
  }
  if (last_)
    clear_buffer(rest_);
}

void http_connection::parse(std::string_view& bytes) {
  while (!bytes.empty() && (parser_.in_request() || may_take_request())) {
    if (last_) {
      bytes = {};
      return;
    }
    const auto began = !parser_.in_request();
    switch (parser_.feed(bytes)) {
    case http_parser::progress::need_more:
      if (began)
        request_began_ = clock::now();
      note_body();
      if (!last_ && bytes.empty() && parser_.take_wish_to_continue()) {
        slots_.push_back(
            {.what = slot::kind::word_to_continue, .due = due_by_default(), .ready = http_answer{}});
        collect_answers();
      }
      return;
    case http_parser::progress::complete:
      take_request(began ? duration{0} : clock::now() - request_began_, !bytes.empty());
      if (held_)
        return;
      parser_.next();
      break;
    case http_parser::progress::failed:
      refuse(parser_.failure());
      bytes = {};
      return;
    }
  }
}

/// Keeps the loop's count of request bytes, and refuses the request where that has reached its limit.
void http_connection::note_body() {
  const auto bytes = parser_.body_bytes();
  if (!parser_.in_request() || bytes == 0 || last_)
    return;
  if (screening_ == screening::not_begun && bytes > loop_.options().anonymous_body_bytes_max &&
      loop_.enforces_access()) {
    screening_ = screening::running;
    loop_.screen(shared_from_this(), parser_.method(), parser_.target(), current_fields());
  }
  // The roster counts for a connection without a user.
  if (last_ || (seat_ && !seat_->is_proven()))
    return;
  body_charge_ = {};
  if (auto charge = loop_.channel().reserve(user_, bytes))
    body_charge_ = std::move(*charge);
  else
    refuse(error_answer(http_error::overloaded, request_channel::too_many_bytes));
}

void http_connection::on_screened(const std::string& user) {
  screening_ = screening::passed;
  if (closed_ || last_)
    return;
  if (prove(user))
    user_ = user;
  else
    refuse(too_many_connections_of(user));
}

void http_connection::on_screened(http_answer refusal) {
  screening_ = screening::passed;
  if (closed_ || last_)
    return;
  if (seat_)
    seat_->mark_anonymous();
  refuse(std::move(refusal));
}

void http_connection::take_request(duration read, bool is_followed) {
  if (last_)
    return;
  loop_.count_request();
  const auto keep = parser_.keep_alive() && !loop_.draining();
  slots_.push_back({.close = !keep,
                    .head_only = parser_.method() == "HEAD",
                    .say_keep_alive = keep && parser_.is_http_1_0(),
                    .is_http_1_0 = parser_.is_http_1_0(),
                    .due = due_by_default(),
                    .ready = {}});
  slots_.back().began = slots_.back().due - loop_.options().answer_timeout;
  slots_.back().read = read;
  slots_.back().allowed_origin = allowed_origin();
  const auto fields = parser_.fields();
  if (!fields.traceparent.empty())
    slots_.back().trace = read_trace_context(fields.traceparent, fields.tracestate);
  slots_.back().names_cluster = !fields.cluster.empty();
  last_ = !keep;
  screening_ = screening::not_begun;
  keyspace_lookup_.reset();
  if (fields.is_unordered)
    ask(false);
  else
    begin_in_turn(is_followed);
}

void http_connection::begin_in_turn(bool is_followed) {
  // A write that is not part of a pipeline needs no chain.
  const auto is_pipelined = is_followed || slots_.size() > 1;
  const auto kind =
      pipeline_order::kind_of(parser_.method(), parser_.target(), is_pipelined && loop_.chains_writes());
  awaits_turn_ = held_ = !order_.may_begin(kind);
  if (awaits_turn_)
    return;
  order_.begin(kind);
  slots_.back().order = kind;
  ask(false);
}

/// What the last request wants. `sure`: see `current` of authenticator::authenticate.
void http_connection::ask(bool sure) {
  sure_ = sure;
  auto parsed = loop_.parse(
      shared_from_this(),
      {parser_.method(), parser_.target(), parser_.body(), {}, current_fields(), keyspace_lookup_},
      stream_->principal(), sure);
  slots_.back().page = loop_.parsed_page();
  slots_.back().who = loop_.parsed_who();
  held_ = std::holds_alternative<http_loop::held_request>(parsed);
  if (held_)
    return;
  body_charge_ = {};  // from here on it counts as a request in flight
  if (const auto& who = loop_.parsed_who(); who.empty() && loop_.enforces_access()) {
    note_anonymous(std::holds_alternative<http_answer>(parsed));
  } else if (!prove(who) && slots_.back().page != nullptr &&
             slots_.back().page->kind != page_class::at_once) {
    // An endpoint that answers at once has acted by now.
    const auto* call = std::get_if<http_call>(&parsed);
    if (call != nullptr)
      parsed = loop_.audited(call->audited, too_many_connections_of(who));
    slots_.back().close = last_ = true;
  }
  if (auto* call = std::get_if<http_call>(&parsed)) {
    if (!slots_.back().trace && call->page->kind != page_class::stream)
      slots_.back().trace = loop_.begin_trace();
    if (const auto& trace = slots_.back().trace; trace && call->calls_handler)
      slots_.back().call_span = loop_.pass_trace_on(*trace, call->request);
    ask_for(std::move(*call));
  } else if (auto* known = std::get_if<http_answer>(&parsed))
    answer(first_slot_ + slots_.size() - 1, std::move(*known));
}

void http_connection::ask_for(http_call call) {
  const auto number = first_slot_ + slots_.size() - 1;
  std::optional<http_answer> at_once;
  if (call.stream) {
    slots_.back().due = clock::time_point::max();
    // Nothing can be answered behind a stream.
    slots_.back().close = streams_ = last_ = true;
    at_once = loop_.open_stream(shared_from_this(), number, std::move(call));
  } else {
    slots_.back().reads = call.page->kind == page_class::read;
    reads_ += slots_.back().reads ? 1 : 0;
    if (slots_.back().order == pipeline_order::kind::chained_write)
      call.request.line = line_ != 0 ? line_ : line_ = loop_.new_line();
    if (call.request.timeout > duration{0})
      slots_.back().due = clock::now() + call.request.timeout;
    loop_.dispatch(shared_from_this(), number, std::move(call));
  }
  if (at_once)
    answer(number, std::move(*at_once));
}

void http_connection::go_on() {
  if (closed_ || !held_)
    return;
  ask(true);
  if (!held_)
    parser_.next();
}

void http_connection::go_on_after_lookup(errc result) {
  if (closed_ || !held_)
    return;
  keyspace_lookup_ = result;
  ask(sure_);
  if (!held_)
    parser_.next();
}

void http_connection::go_on_after_conversion() {
  ask(sure_);
  if (!held_)
    parser_.next();
}

void http_connection::refuse_held(http_answer why) {
  if (closed_ || !held_)
    return;
  held_ = false;
  body_charge_ = {};
  note_anonymous(true);
  answer(first_slot_ + slots_.size() - 1, std::move(why));
  parser_.next();
}

const std::string& http_connection::address() {
  if (address_.empty())
    address_ = address_behind(socket_);
  return address_;
}

/// The last answer of this connection, to whatever was coming in.
void http_connection::refuse(http_answer answer) {
  last_ = true;
  // The method is that of the request that could not be read, if so much of it was there.
  slots_.push_back(
      {.close = true, .head_only = parser_.method() == "HEAD", .due = due_by_default(), .ready = {}});
  slots_.back().began = slots_.back().due - loop_.options().answer_timeout;
  slots_.back().allowed_origin = allowed_origin();
  this->answer(first_slot_ + slots_.size() - 1, std::move(answer));
}

// --- answering -----------------------------------------------------------------------------------

void http_connection::answer(std::uint64_t number, http_answer answer, answer_lease lease,
                             const node_times& times) {
  if (closed_)
    return;
  ENSURE(number >= first_slot_ && number - first_slot_ < slots_.size(), "an HTTP answer to no request");
  auto& place = slots_[static_cast<std::size_t>(number - first_slot_)];
  ENSURE(!place.ready, "a second answer to one HTTP request");
  place.ready = unless_level_is_outdated(std::move(answer), loop_.backend());
  order_.end(std::exchange(place.order, pipeline_order::kind::unordered));
  place.lease = std::move(lease);
  place.node = times;
  collect_answers();
}

http_connection::clock::time_point http_connection::begin_wait(std::uint64_t number) {
  return std::exchange(slots_.at(number - first_slot_).due, clock::time_point::max());
}

/// It was slow, or somebody wants to know where its time went.
void http_connection::report(slot& s, clock::time_point now) {
  const auto at = [](clock::time_point t) {
    return std::chrono::duration_cast<time_point>(t.time_since_epoch());
  };
  request_report out;
  out.status = s.ready->status;
  out.who = s.who;
  out.read = s.read;
  out.began = at(s.began);
  out.node = s.node;
  out.ended = at(now);
  out.slow = now - s.began >= loop_.options().slow_request && s.due != clock::time_point::max();
  if (s.trace && s.trace->sampled) {
    out.trace = s.trace->trace;
    out.parent = s.trace->parent;
    out.call = s.call_span;
    out.tracestate = s.trace->state;
  }
  loop_.report(s.page, std::move(out), *s.ready);
}

/// Adapts a response of unknown length to proxies, which speak HTTP/1.0 and buffer by default (nginx).
void http_connection::prepare_stream(slot& s, http_answer& answer) {
  answer.fields.add("X-Accel-Buffering", "no");
  if (!s.is_http_1_0 || s.head_only)
    return;
  // HTTP/1.0 has no chunks, so the body ends with the connection (RFC 9112, section 6.3).
  s.close = last_ = unframed_ = true;
  // Only a reset tells the client that a download was cut short. Events carry their own framing.
  if (!streams_)
    set_reset_on_close(socket_, true);
}

/// Moves the answers whose turn has come to what is to be sent.
void http_connection::collect_answers() {
  clock::time_point now{};
  for (; !slots_.empty() && slots_.front().ready && !output_.in_pieces(); slots_.pop_front(), ++first_slot_) {
    auto& next = slots_.front();
    reads_ -= next.reads ? 1 : 0;
    // The client would take further responses for a part of that body.
    if (unframed_)
      continue;
    // Without this, a shared cache may serve old values (RFC 9111, section 4.2.2).
    if (next.reads || next.ready->pieces)
      next.ready->fields.add("Cache-Control", "no-cache");
    if (next.ready->pieces)
      prepare_stream(next, *next.ready);
    if (next.what == slot::kind::word_to_continue) {
      output_.put_word_to_continue(next.due);
      continue;
    }
    if (now == clock::time_point{})
      now = clock::now();
    loop_.count_answer(next.page, next.ready->status, now - next.began);
    if (now - next.began >= loop_.options().slow_request || (next.trace && next.trace->sampled))
      report(next, now);
    if (const auto& lineage = loop_.options().lineage; !lineage.empty())
      next.ready->fields.add("X-Quorate-Lineage", lineage);
    if (const auto identity = next.names_cluster ? loop_.backend().monitor->cluster_identity() : "";
        !identity.empty())
      next.ready->fields.add("X-Quorate-Cluster", identity);
    if (!loop_.options().allowed_origins.empty())
      cross_origin::add_fields(next.ready->fields, next.allowed_origin);
    const auto security = security_headers_for(*next.ready);
    output_.put(std::move(*next.ready),
                {next.close, next.head_only, next.say_keep_alive, loop_.date(), security, !next.is_http_1_0},
                std::move(next.lease), next.due);
  }
}

void http_connection::resume() {
  if (awaits_turn_ && !closed_) {
    begin_in_turn(!rest_.empty());
    if (!held_)
      parser_.next();
  }
  send();
  while (!closed_ && !rest_.empty() && may_take_request() && !parser_.in_request()) {
    const auto before = rest_.size();
    on_input({});
    if (rest_.size() == before)
      break;
    send();
  }
  watch();
  note_memory();
}

/// Mostly the socket takes all of it at once, and there is nothing to wait for.
void http_connection::send() {
  if (sending_ || closed_)
    return;
  while (has_output()) {
    const auto gone = write_some();
    if (gone == transfer::outcome::failed) {
      close();
      return;
    }
    if (gone == transfer::outcome::would_block) {
      sending_ = true;
      taken_at_ = chunk_began_ = clock::now();
      chunk_from_ = acknowledged_;
      return;
    }
  }
  if (last_ && slots_.empty() && (!output_.in_pieces() || half_closed_))
    linger();
}

/// Whether there is anything to send, be it still to be made.
bool http_connection::has_output() {
  output_.refill();
  if (output_.unsent() > 0)
    return true;
  collect_answers();  // that had to wait for the end of one in pieces
  output_.refill();
  return output_.unsent() > 0;
}

transfer::outcome http_connection::write_some() {
  const auto gone = stream_->write(output_.next());
  loop_.count_sent(gone.bytes);
  if (gone.bytes > 0) {
    output_.taken(gone.bytes);
    written_ += gone.bytes;
    if (output_.unsent() == 0)
      idle_since_ = clock::now();
  }
  return gone.what;
}

/// One piece of what is due, so that others have their turn.
void http_connection::go_on_sending() {
  if (write_some() == transfer::outcome::failed) {
    close();
    return;
  }
  if (has_output())
    return;
  sending_ = false;
  resume();
}

// --- ending --------------------------------------------------------------------------------------

void http_connection::linger() {
  if (lingering_)
    return;
  lingering_ = true;
  linger_began_ = clock::now();
  if (unframed_ && !output_.in_pieces())
    set_reset_on_close(socket_, false);
  if (!stream_->finish() || half_closed_)
    close();
}

void http_connection::check_deadlines(clock::time_point now) {
  const auto& options = loop_.options();
  if (!stream_->holds())
    return close();
  // Whoever has not said yet who he is costs memory, and has no claim to it.
  if (!stream_->ready() && now - opened_ > options.handshake_timeout)
    return close();
  if (lingering_) {
    if (now - linger_began_ > options.linger_timeout)
      close();
  } else if (streams_) {
    // Its client may be slow, or wait: the rest is read from the log once there is room. One that is gone without a word is
    // ended by the system, which hears nothing of what it sends.
  } else if (sending_) {
    note_acknowledged(now);
    const auto unread = now > output_.due() && now - taken_at_ > options.unread_timeout;
    if (unread || now - chunk_began_ > options.write_timeout)
      close();
  } else if (parser_.in_request() && !last_) {
    if (now - request_began_ > options.request_timeout) {
      refuse(error_answer(http_error::request_timeout,
                          "The request was not received within request_timeout (" +
                              std::to_string(options.request_timeout.count()) + " ms)."));
      resume();
    }
  } else if (quiet() && !output_.in_pieces() && now - idle_since_ > options.idle_timeout) {
    close();
  }
}

/// What the socket has taken from us says little: its buffer is large, and it asks for more only when a good part of it
/// is free. What the client has taken is what the client's side has acknowledged.
void http_connection::note_acknowledged(clock::time_point now) {
  int waiting = 0;
  if (::ioctl(socket_, SIOCOUTQ, &waiting) != 0 || waiting < 0)
    return;
  const auto acknowledged = written_ - static_cast<std::uint64_t>(waiting);
  if (acknowledged == acknowledged_)
    return;
  acknowledged_ = acknowledged;
  taken_at_ = now;
  if (acknowledged_ - chunk_from_ >= send_chunk_bytes) {
    chunk_from_ = acknowledged_;
    chunk_began_ = now;
  }
}

void http_connection::drain() {
  if (streams_)
    close();  // its client goes on at another node
  if (closed_ || last_)
    return;
  if (parser_.in_request()) {
    refuse(error_answer(http_error::shutting_down, "This node is stopping; the request was not executed."));
    resume();
  } else if (quiet()) {
    close();
  } else {
    last_ = true;
    if (!slots_.empty())
      slots_.back().close = true;
    resume();
  }
}

void http_connection::close() {
  if (closed_)
    return;
  closed_ = true;
  loop_.sockets().remove(socket_);
  ::close(std::exchange(socket_, -1));
  body_charge_ = {};
  if (seat_)
    seat_->leave();
  slots_.clear();
  output_.clear();
  loop_.forget(shared_from_this());
}

}  // namespace quorate
