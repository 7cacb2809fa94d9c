// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_connection.hpp"

#include "runtime/etcd/grpc/grpc_loop.hpp"

#include <unistd.h>

#include <array>

namespace quorate {

namespace {

/// These bound one connection's share of a turn.
constexpr std::size_t reads_per_turn_max = 8;
constexpr std::size_t writes_per_turn_max = 4;
constexpr std::size_t write_bytes = 256 * 1024;
/// Closing with unread input resets the connection, which can discard the last response.
constexpr std::chrono::seconds grpc_linger_timeout{2};

/// A few bytes of HTTP/2 can begin a call with large headers, so small reads bound both time and memory.
constexpr std::size_t anonymous_read_bytes = 2 * 1024;
/// An anonymous connection that holds more is not read.
constexpr std::size_t anonymous_connection_bytes_max = 512 * 1024;
/// A connection that sends nothing for this long is among the first to be evicted.
constexpr std::chrono::milliseconds first_bytes_grace{100};
// Estimates of memory. OpenSSL allocates up to 128 KiB for a handshake message as soon as it is announced.
constexpr std::size_t plaintext_bytes = 2 * 1024;
constexpr std::size_t tls_connection_bytes = 48 * 1024;
constexpr std::size_t tls_handshake_bytes = 160 * 1024;

}  // namespace

grpc_connection::grpc_connection(grpc_loop& loop, int socket, std::shared_ptr<grpc_peer> peer,
                                 const stream_factory& streams)
    : loop_(loop), socket_(socket),
      stream_((streams ? streams : loop.options().streams)(socket, stream_side::accepted)),
      peer_(std::move(peer)), input_account_(loop.input_pool()), output_account_(loop.output_pool()),
      request_account_(loop.request_pool()), seat_(
                                                 loop.roster(),
                                                 [this] {
                                                   loop_.count_refusal();
                                                   close();
                                                 },
                                                 loop.now().time_since_epoch()),
      opened_(loop.now()), encrypted_(!stream_->ready()) {}

grpc_connection::~grpc_connection() {
  if (socket_ >= 0)
    ::close(socket_);
}

bool grpc_connection::start() {
  if (!loop_.sockets().add(socket_, this))
    return false;
  loop_.sockets().change(socket_, this, true, false);
  close_after(loop_.options().handshake_timeout);
  check_at(opened_ + first_bytes_grace);
  count_memory();
  return true;
}

// --- admission -----------------------------------------------------------------------------------

bool grpc_connection::prove(std::string_view user) {
  if (!seat_.prove(user))
    return false;
  anonymous_ = full_ = false;
  idle_at_ = expelled_at_ = clock::time_point::max();
  if (!user_.empty() || user.empty())
    return true;
  user_ = user;
  for (auto* account : {&input_account_, &output_account_, &request_account_})
    account->set_user(user);
  return true;
}

bool grpc_connection::begin_anonymous_call() {
  if (seat_.is_proven())
    return true;
  seat_.mark_anonymous();
  if (anonymous_ && output_account_.bytes() > anonymous_connection_bytes_max)
    return false;
  idle_at_ = loop_.now() + loop_.options().idle_timeout;
  check_at(idle_at_);
  return true;
}

std::string grpc_connection::client_name() const {
  return anonymous_ || !user_.empty() ? user_ : "#" + std::to_string(peer_->id);
}

void grpc_connection::count_memory() {
  if (!anonymous_ || socket_ < 0)
    return seat_.set_bytes(0);
  const auto held = (session_ ? session_->memory_bytes() : 0) + input_account_.bytes() +
                    output_account_.bytes() + calls_.size() * grpc_exchange::overhead_bytes;
  const auto tls_bytes = stream_->ready() ? tls_connection_bytes : tls_handshake_bytes;
  seat_.set_bytes(held + (encrypted_ ? tls_bytes : plaintext_bytes));
  full_ = held > anonymous_connection_bytes_max;
  if (!full_)
    return;
  idle_at_ = std::min(idle_at_, loop_.now() + loop_.options().body_timeout);
  check_at(idle_at_);
}

// --- input ---------------------------------------------------------------------------------------

void grpc_connection::on_ready(const socket_poll::event& event) {
  if (event.readable)
    read_soon();
  if (event.lost)
    return close();
  if (event.writable) {
    socket_full_ = false;
    schedule_flush();
  }
}

void grpc_connection::read_soon() {
  if (socket_ < 0 || queued_)
    return;
  if (!anonymous_) {
    loop_.pacer().note_request(loop_.now());
    return read();
  }
  queued_ = true;
  loop_.pacer().add(*this, paced_time_, loop_.now() - opened_);
  watch_socket();
}

grpc_connection::clock::duration grpc_connection::read_paced() {
  queued_ = false;
  const auto began = read_pacer::thread_time();
  read();
  count_memory();
  const auto cost = std::max(read_pacer::thread_time() - began, clock::duration{1});
  paced_time_ += cost;
  return cost;
}

void grpc_connection::read() {
  if (socket_ < 0)
    return;
  schedule_flush();
  if (session_ && session_->can_resume())
    session_->receive({});
  const auto buffer = loop_.read_buffer();
  for (std::size_t reads = 0; reads < reads_per_turn_max && wants_input(); ++reads) {
    const auto got = stream_->read(buffer.data(), anonymous_ ? anonymous_read_bytes : buffer.size());
    if (got.what == transfer::outcome::closed || got.what == transfer::outcome::failed)
      return close();
    stream_holds_input_ = got.more;
    loop_.count_received(got.bytes);
    received_bytes_ += got.bytes;
    if (got.what == transfer::outcome::moved && !lingering_)
      receive({buffer.data(), got.bytes});
    if (!got.more || anonymous_)
      break;
  }
}

void grpc_connection::receive(std::string_view bytes) {
  if (session_)
    return session_->receive(bytes);
  const auto version = detect_http_version(first_bytes_.append(bytes));
  if (version == http_version::undecided)
    return;
  begin_session(version);
  session_->receive(std::exchange(first_bytes_, {}));
}

void grpc_connection::begin_session(http_version version) {
  peer_->identity = stream_->principal();
  peer_->certificate_issued_ms = stream_->certificate().issued_ms;
  idle_at_ = loop_.now() + loop_.options().idle_timeout;
  check_at(idle_at_);
  const auto& user_of = loop_.hooks().user_of_connection;
  const auto user = !peer_->may_call_methods ? std::nullopt
                    : user_of                ? user_of(peer_->identity)
                                             : std::optional{std::string{}};
  // Where no credentials are needed, a connection that has made no call can still be evicted.
  if (user && peer_->identity.empty())
    anonymous_ = false;
  else if (user && !prove(*user))
    seat_.mark_anonymous();
  session_ = version == http_version::http2 ? make_http2_session(*this) : make_http1_session(*this);
}

// --- output --------------------------------------------------------------------------------------

void grpc_connection::schedule_flush() {
  if (socket_ >= 0 && !std::exchange(flush_scheduled_, true))
    loop_.schedule_flush(*this);
}

bool grpc_connection::write(std::string_view& bytes) {
  if (bytes.empty())
    return true;
  const std::array pieces{iovec{const_cast<char*>(bytes.data()), bytes.size()}};
  const auto put = stream_->write(pieces);
  if (put.what == transfer::outcome::failed) {
    close();
    return false;
  }
  loop_.count_sent(put.bytes);
  bytes.remove_prefix(put.bytes);
  socket_full_ = !bytes.empty();
  return bytes.empty();
}

void grpc_connection::flush() {
  flush_scheduled_ = false;
  if (socket_ < 0)
    return;
  auto& out = loop_.write_buffer();
  if (std::string_view rest = unwritten_; !socket_full_ && !rest.empty()) {
    static_cast<void>(write(rest));
    std::string{rest}.swap(unwritten_);
  }
  auto more = session_ != nullptr;
  for (std::size_t writes = 0; more && writes < writes_per_turn_max && socket_ >= 0; ++writes) {
    out.clear();
    session_->produce(out, socket_full_ ? 0 : write_bytes);
    std::string_view rest = out;
    more = write(rest) && out.size() >= write_bytes;
    unwritten_.append(rest);
  }
  if (socket_ < 0)
    return;
  if (more)
    schedule_flush();
  else if (session_ && !socket_full_ && session_->finished())
    linger();
  output_account_.update(output_share_, unwritten_.size() + (session_ ? session_->queued_bytes() : 0),
                         loop_.now());
  count_memory();
  if (!queued_ && ((stream_holds_input_ && wants_input()) || (session_ && session_->can_resume())))
    loop_.schedule_read(*this);
  watch_socket();
}

void grpc_connection::watch_socket() {
  const auto reads = !queued_ && wants_input();
  if (watches_reads_ == reads && watches_writes_ == socket_full_)
    return;
  watches_reads_ = reads;
  watches_writes_ = socket_full_;
  loop_.sockets().change(socket_, this, watches_reads_, watches_writes_);
}

// --- calls ---------------------------------------------------------------------------------------

grpc_exchange& grpc_connection::add_call(grpc_exchange::carrier kind) {
  auto& call = *calls_.emplace_back(std::make_shared<grpc_exchange>(*this, kind));
  call.transport.index = calls_.size() - 1;
  return call;
}

void grpc_connection::remove_call(grpc_exchange& call) {
  // The session has forgotten the call, so it is not told of the cancellation.
  call.transport.changed = true;
  call.detach();
  const auto index = call.transport.index;
  calls_.back()->transport.index = index;
  calls_[index].swap(calls_.back());
  calls_.pop_back();
}

void grpc_connection::remove_all_calls() {
  session_.reset();
  while (!calls_.empty())
    remove_call(*calls_.back());
}

void grpc_connection::call_changed(grpc_exchange& call) {
  if (!session_)
    return;
  session_->call_changed(call);
  schedule_flush();
}

// --- deadlines, and the end ----------------------------------------------------------------------

void grpc_connection::check_at(clock::time_point time) {
  next_check_ = std::min(next_check_, time);
  loop_.check_at(time);
}

void grpc_connection::close_after(clock::duration timeout) {
  closes_at_ = loop_.now() + timeout;
  check_at(closes_at_);
}

void grpc_connection::check() {
  if (socket_ < 0)
    return;
  const auto now = loop_.now();
  if (now >= std::min(closes_at_, expelled_at_) || !stream_->holds())
    return close();
  if (now >= next_check_) {
    if (!queued_ && paced_time_ == clock::duration::zero())
      seat_.mark_anonymous();
    close_if_idle();
    next_check_ = std::min({closes_at_, idle_at_, expelled_at_});
    for (const auto& call : calls_)
      next_check_ = std::min(next_check_, call->check_time());
  }
  loop_.check_at(next_check_);
}

void grpc_connection::close_if_idle() {
  if (loop_.now() < idle_at_)
    return;
  idle_at_ = clock::time_point::max();
  if (!session_)
    return;
  session_->drain();
  for (const auto& call : calls_)
    call->cancel(grpc_code::unavailable,
                 "the connection has shown no credentials for too long; connect again");
  // Not `close_after`, which the session could undo.
  expelled_at_ = loop_.now() + grpc_linger_timeout;
  schedule_flush();
}

void grpc_connection::drain() {
  if (lingering_)
    return;
  if (!session_)
    return close();
  session_->drain();
  for (const auto& call : calls_)
    if (call->has_stream())
      call->cancel(grpc_code::unavailable, "the server is stopping");
  schedule_flush();
}

void grpc_connection::linger() {
  remove_all_calls();
  lingering_ = true;
  close_after(stream_->finish() ? grpc_linger_timeout : clock::duration::zero());
}

void grpc_connection::close() {
  if (socket_ < 0)
    return;
  loop_.sockets().remove(socket_);
  ::close(std::exchange(socket_, -1));
  seat_.leave();
  if (anonymous_)
    loop_.pacer().note_waste(loop_.now());
  if (std::exchange(queued_, false))
    loop_.pacer().remove(*this);
  remove_all_calls();
  output_account_.update(output_share_, 0, loop_.now());
  loop_.retire(*this);
}

}  // namespace quorate
