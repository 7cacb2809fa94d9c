// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/scribe.hpp"

#include "actors/bytes.hpp"
#include "runtime/base/sockets/read_ahead.hpp"
#include "runtime/transport/checksummed_stream.hpp"
#include "runtime/transport/wire_type_ids.hpp"

#include <caf/actor_system.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/send.hpp>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

namespace quorate {

namespace network = caf::io::network;

namespace {

// What is read of a long payload at once.
constexpr std::size_t read_bytes_max = 64 * 1024;
// So much is handed to the socket's writer, and may wait unsent in the system.
constexpr std::size_t write_bytes_max = 64 * 1024;
// So much is written without asking whether the socket is ready. Not more: what is long must not pile up in the system.
constexpr std::size_t write_at_once_max = 16 * 1024;
// CAF counts whole frames as signs of life; a long one counts for each of these times in which some of it came.
constexpr std::chrono::milliseconds alive_every{50};
// Who is closed takes what still waits for it within this, or not at all: CAF closes a connection also because its
// other side is silent, and neither such a connection nor the process may live on for it.
constexpr std::chrono::milliseconds linger_at_most{1'000};

/// Above all numbers of sockets.
caf::io::connection_handle next_handle() {
  static std::atomic<std::int64_t> last{std::int64_t{1} << 32};
  return caf::io::connection_handle::from_int(++last);
}

std::string_view text_of(const caf::byte_buffer& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

time_point now() {
  return account_now();
}

std::unique_ptr<byte_stream> reading_ahead(std::unique_ptr<byte_stream> below,
                                           std::function<void()> on_mismatch) {
  // Encrypted bytes come record by record.
  const auto takes_all = dynamic_cast<const plain_stream*>(below.get()) != nullptr;
  return std::make_unique<read_ahead>(with_checksums(std::move(below), std::move(on_mismatch)), takes_all);
}

}  // namespace

guarded_scribe::guarded_scribe(network::default_multiplexer& multiplexer, int socket,
                               std::shared_ptr<transport_guard> guard, stream_side side,
                               const stream_factory& streams)
    : stream_scribe(multiplexer, socket,
                    reading_ahead((streams ? streams : guard->streams_)(socket, side),
                                  [guard, socket] { guard->report_mismatch(socket); })),
      guard_(std::move(guard)), side_(side),
      direct_(guard_->budget_), pieced_{incoming_frame{guard_->budget_}, incoming_frame{guard_->budget_}} {
  hdl_ = next_handle();
  msg().handle = hdl_;
  stream_.ack_writes(true);
  // Otherwise megabytes would wait in the system, in front of whatever is urgent.
  const auto unsent = static_cast<int>(write_bytes_max);
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
}

bool guarded_scribe::consume(caf::execution_unit* context, const void* bytes, std::size_t size) {
  if (detached())
    return false;
  const std::string_view text{static_cast<const char*>(bytes), size};
  if (piece_)
    return consume_piece(context, text);
  return direct_.head() ? consume_payload(context, size) : consume_head(context, text);
}

void guarded_scribe::configure_read(caf::io::receive_policy::config config) {
  // CAF 0.18.7 leaves `last_seen` of a dialled connection at 0, and would close it at its next heartbeat.
  // The first call comes from the handler that registers the connection, so no heartbeat can come in between.
  if (const auto time = std::exchange(handshake_time_, std::nullopt))
    if (auto* basp = dynamic_cast<caf::io::basp_broker*>(parent()))
      basp->ctx[hdl()].last_seen = basp->clock().now() + *time;
  stream_scribe::configure_read(config);
}

std::string guarded_scribe::address() const {
  const auto host = addr();
  return host.empty() ? "a closed connection" : host;
}

void guarded_scribe::end() {
  bytes_->abort();
  io_failure(&stream_.backend(), network::operation::read);
}

void guarded_scribe::detach_from(caf::io::abstract_broker* broker) {
  guard_->forget(*this);
  if (speaker_) {
    guard_->silence(parties_.peer, *speaker_);
    // CAF keeps an actor for each node id that it has ever seen, for minutes, and a line in a table for ever.
    if (auto* basp = dynamic_cast<caf::io::basp_broker*>(broker)) {
      const auto asks = basp->spawn_servers.find(speaker_->node);
      if (asks != basp->spawn_servers.end()) {
        caf::anon_send_exit(asks->second, caf::exit_reason::user_shutdown);
        basp->spawn_servers.erase(asks);
      }
    }
  }
  stream_scribe::detach_from(broker);
}

frame_place guarded_scribe::place() const {
  if (speaker_)
    return frame_place::later;
  return side_ == stream_side::accepted ? frame_place::first_of_dialler : frame_place::first_of_listener;
}

peer_standing guarded_scribe::standing() const {
  if (!speaker_)
    return peer_standing::unidentified;
  // A client has chosen itself to whom it listens.
  return parties_.side == transport_side::client ? peer_standing::member : speaker_->standing.load();
}

// --- what comes in -------------------------------------------------------------------------------

bool guarded_scribe::consume_head(caf::execution_unit* context, std::string_view bytes) {
  if (bytes.size() != frame_head_bytes || asks_to_join_)
    return refuse("its frames are out of sequence");
  const auto head = read_frame_head(bytes);
  asks_to_join_ = head.operation == operation::join_query && place() == frame_place::first_of_dialler &&
                  guard_->joins_ && head.payload_bytes > 0 && head.payload_bytes <= handshake_bytes_max;
  if (const auto fault = asks_to_join_ ? std::nullopt : fault_of(head, place()))
    return refuse(*fault);
  switch (head.operation) {
  case operation::taken:
    if (!queue_.acknowledged(head.data, now()))
      return refuse("it acknowledged data that was never sent");
    publish_account();
    pump();
    return sign_of_life(context);
  case operation::heartbeat:
    return stream_scribe::consume(context, bytes.data(), bytes.size());
  case operation::piece:
    // All that a stranger may say is short.
    if (standing() == peer_standing::unidentified)
      return refuse("it sent a fragmented message before identifying itself");
    piece_ = head;
    piece_left_ = head.payload_bytes;
    read_on(piece_left_);
    return true;
  default:
    direct_.begin(head, bytes);
    read_on(direct_.missing());
    return true;
  }
}

bool guarded_scribe::consume_payload(caf::execution_unit* context, std::size_t size) {
  std::optional<std::string> fault;
  if (size == direct_.head()->payload_bytes) {
    rd_buf().resize(size);
    direct_.take_whole(rd_buf());
    fault = decide(direct_);
  } else {
    fault = fill(direct_, text_of(rd_buf()).substr(0, size));
  }
  if (fault)
    return refuse(*fault);
  if (direct_.missing() == 0)
    return finish(direct_, context);
  if (!sign_of_life(context))
    return false;
  read_on(direct_.missing());
  return true;
}

bool guarded_scribe::consume_piece(caf::execution_unit* context, std::string_view bytes) {
  auto& frame = pieced_[piece_->data - static_cast<std::uint64_t>(urgency::bulk)];
  piece_left_ -= bytes.size();
  pieces_in_ += bytes.size();
  if (!frame.head()) {
    const auto some = bytes.substr(0, frame_head_bytes - piece_frame_.size());
    piece_frame_ += some;
    bytes.remove_prefix(some.size());
    if (piece_frame_.size() == frame_head_bytes) {
      const auto head = read_frame_head(piece_frame_);
      if (const auto fault = fault_of(head, frame_place::later))
        return refuse(*fault);
      if (head.operation != operation::direct_message)
        return refuse("its frames are out of sequence");
      frame.begin(head, piece_frame_);
      piece_frame_.clear();
    }
  }
  if (bytes.size() > frame.missing())
    return refuse("its frames are out of sequence");
  if (!bytes.empty())
    if (const auto fault = fill(frame, bytes))
      return refuse(*fault);
  if (speaker_ && frame.head()) {
    auto& account = *speaker_->account;
    (&frame == pieced_.data() ? account.bulk : account.background)
        .came(now(), frame.missing() == 0, frame.missing() > 0 || (piece_->flags & more_pieces_flag) != 0);
  }
  if (piece_left_ > 0) {
    read_on(piece_left_);
    return sign_of_life(context);
  }
  const auto last = (piece_->flags & last_piece_flag) != 0;
  piece_.reset();
  if (!frame.head() || last != (frame.missing() == 0))
    return refuse("its frames are out of sequence");
  write_taken();
  read_head();
  publish_account();
  return last ? finish(frame, context) : sign_of_life(context);
}

std::optional<std::string> guarded_scribe::fill(incoming_frame& frame, std::string_view bytes) {
  if (!frame.add(bytes, standing()))
    return "the memory limit for incoming frames is reached";
  if (frame.what == incoming_frame::plan::undecided &&
      (frame.missing() == 0 || frame.payload().size() >= frame_prefix_bytes))
    return decide(frame);
  return std::nullopt;
}

std::optional<std::string> guarded_scribe::decide(incoming_frame& frame) {
  if (!speaker_) {
    frame.what = incoming_frame::plan::pass;
    return asks_to_join_ ? std::nullopt : begin(frame.payload());
  }
  parties_.handshake = guard_->handshake_.load();
  exchange_type_ids(*frame.head(), frame.payload_bytes());
  const auto verdict = judge(*frame.head(), frame.payload(), parties_, standing());
  if (verdict.what == frame_verdict::fate::refuse)
    return verdict.why;
  if (verdict.what == frame_verdict::fate::pass)
    frame.what = incoming_frame::plan::pass;
  else
    frame.swallow();
  return std::nullopt;
}

std::optional<std::string> guarded_scribe::begin(std::string_view handshake) {
  const auto node = handshake_node(handshake, place());
  if (!node)
    return "its handshake cannot be read";
  parties_.side = guard_->side_;
  parties_.self = guard_->self_;
  parties_.peer = *node;
  const auto may = guard_->may_be(*node, bytes_->principal());
  const auto accepted = side_ == stream_side::accepted;
  if (accepted && (*node == parties_.self || guard_->is_connected(parent(), *node)))
    return "it claims to be a node that is already connected";
  if (!may)
    return "it claims the identity of a node that has a different certificate";
  if (accepted && !guard_->admit(*this, bytes_->principal()))
    return "the limit on connected peers is reached";
  return std::nullopt;
}

bool guarded_scribe::finish(incoming_frame& frame, caf::execution_unit* context) {
  if (asks_to_join_)
    return finish_join(frame);
  if (frame.what == incoming_frame::plan::swallow) {
    frame.done();
    read_head();
    return true;
  }
  const auto from = speaker_ ? std::string{} : address();
  if (!speaker_) {
    speaker_ = guard_->speaks(*this, parties_.peer, *bytes_);
    static_cast<read_ahead&>(*bytes_).begin();
  }
  const auto ok = hand_over(frame, context);
  // The one that dialled ends a second connection to a node by itself.
  if (!from.empty() && side_ == stream_side::accepted && detached())
    guard_->complain(from, "its handshake cannot be read");
  return ok;
}

bool guarded_scribe::finish_join(incoming_frame& frame) {
  auto request = read_join_request(frame.payload(), frame.head()->data);
  frame.done();
  if (!request)
    return refuse("its request to join cannot be read");
  request->principal = bytes_->principal();
  request->address = address();
  // The response may take longer than CAF lets a connection be idle.
  handshake_time_ = transport_guard::handshake_within;
  read_head();
  guard_->submit_join(*this, std::move(*request));
  return true;
}

bool guarded_scribe::hand_over(incoming_frame& frame, caf::execution_unit* context) {
  rd_buf().swap(frame.head_bytes());
  auto ok = stream_scribe::consume(context, rd_buf().data(), rd_buf().size()) && !detached();
  rd_buf().swap(frame.head_bytes());
  if (ok) {
    rd_buf().swap(frame.payload_bytes());
    ok = stream_scribe::consume(context, rd_buf().data(), rd_buf().size());
    rd_buf().swap(frame.payload_bytes());
  }
  frame.done();
  if (speaker_)
    speaker_->account->received = counts_.received;
  return ok;
}

bool guarded_scribe::sign_of_life(caf::execution_unit* context) {
  const auto now = transport_guard::clock::now();
  if (!speaker_ || now < alive_ + alive_every)
    return true;
  alive_ = now;
  caf::byte_buffer beat(frame_head_bytes);
  beat[0] = static_cast<caf::byte>(operation::heartbeat);
  rd_buf().swap(beat);
  return stream_scribe::consume(context, rd_buf().data(), rd_buf().size()) && !detached();
}

void guarded_scribe::read_on(std::size_t bytes) {
  bytes = std::min(bytes, read_bytes_max);
  // CAF's own `resize` would clear the buffer one byte at a time.
  static constexpr std::array<caf::byte, read_bytes_max> zeros{};
  if (auto& buffer = rd_buf(); buffer.size() < bytes)
    buffer.insert(buffer.end(), zeros.data(), zeros.data() + (bytes - buffer.size()));
  configure_read(caf::io::receive_policy::at_most(bytes));
}

void guarded_scribe::read_head() {
  configure_read(caf::io::receive_policy::exactly(frame_head_bytes));
}

// --- what goes out -------------------------------------------------------------------------------

void guarded_scribe::flush() {
  // CAF also flushes after each part of a frame that it has read.
  if (staged_.empty())
    return;
  // External clients want all messages in the order in which they were sent: a short one goes behind long
  // ones that still wait, and never as a piece where none does, since strangers may not send any.
  const auto in_order =
      speaker_ && (parties_.side == transport_side::client || standing() == peer_standing::client);
  std::size_t at = 0;
  while (staged_.size() - at >= frame_head_bytes) {
    const auto rest = text_of(staged_).substr(at);
    const auto head = read_frame_head(rest.substr(0, frame_head_bytes));
    const auto size = frame_head_bytes + head.payload_bytes;
    if (size > rest.size())
      break;  // CAF could not write a message: nothing of it is of use
    auto how = urgency_of(rest.substr(0, size));
    if (in_order && how == urgency::now && queue_.waits(urgency::bulk) &&
        head.operation == operation::direct_message)
      how = urgency::bulk;
    exchange_type_ids(head, std::span{staged_}.subspan(at + frame_head_bytes, head.payload_bytes));
    const auto begin = staged_.begin() + static_cast<std::ptrdiff_t>(at);
    at += size;
    if (how == urgency::now && queue_.empty() && unwritten_ < write_bytes_max) {
      stream_.wr_buf().insert(stream_.wr_buf().end(), begin, begin + static_cast<std::ptrdiff_t>(size));
      unwritten_ += size;
    } else if (size == staged_.size()) {
      queue_.push(how, std::move(staged_));
      staged_ = {};
      break;
    } else {
      queue_.push(how, {begin, begin + static_cast<std::ptrdiff_t>(size)});
    }
  }
  staged_.clear();
  publish_account();
  pump();
}

void guarded_scribe::answer_join(const join_response& response) {
  const auto frame = join_response_frame(response);
  const auto* begin = reinterpret_cast<const caf::byte*>(frame.data());
  queue_.push(urgency::now, {begin, begin + frame.size()});
  pump();
}

void guarded_scribe::pump() {
  take_from_queue();
  if (!stream_.wr_buf().empty() && !writer_busy_)
    write_soon();
}

void guarded_scribe::take_from_queue() {
  auto& out = stream_.wr_buf();
  for (auto size = out.size(); unwritten_ < write_bytes_max && !queue_.empty() && queue_.take(now(), out);
       size = out.size())
    unwritten_ += out.size() - size;
}

void guarded_scribe::write_soon() {
  if (std::exchange(write_posted_, true))
    return;
  // At the end of the loop's turn: one system call for all its messages, and none to ask whether the socket is ready.
  stream_.backend().post([self = caf::intrusive_ptr<guarded_scribe>{this}] {
    self->write_posted_ = false;
    if (!self->detached() && !self->writer_busy_)
      self->write_now();
  });
}

void guarded_scribe::write_now() {
  auto& out = stream_.wr_buf();
  if (out.size() <= write_at_once_max) {
    const iovec piece{out.data(), out.size()};
    const auto gone = bytes_->write({&piece, 1});
    counts_.sent += gone.bytes;
    out.erase(out.begin(), out.begin() + static_cast<std::ptrdiff_t>(gone.bytes));
    unwritten_ = out.size();
    if (out.empty())
      take_from_queue();
  }
  // The event loop goes on with the rest once the system has room for it, and sees what is wrong where something is.
  writer_busy_ = !out.empty();
  if (writer_busy_)
    stream_scribe::flush();
}

void guarded_scribe::data_transferred(caf::execution_unit*, std::size_t, std::size_t remaining) {
  unwritten_ = remaining;
  if (!detached())
    pump();
  // Where there is nothing more, the event loop stops writing after this.
  writer_busy_ = unwritten_ > 0;
}

void guarded_scribe::graceful_shutdown() {
  // The system takes what it can, and ends the connection where the other side does not.
  const auto fd = stream_.fd();
  const auto unsent = std::numeric_limits<int>::max();
  const auto within = static_cast<unsigned>(linger_at_most.count());
  ::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &within, sizeof(within));
  queue_.take_all(now(), stream_.wr_buf());
  writer_busy_ = true;
  stream_scribe::flush();
  stream_scribe::graceful_shutdown();
}

void guarded_scribe::write_taken() {
  const auto head = head_text({.operation = operation::taken, .data = pieces_in_});
  for (const auto c : head)
    staged_.push_back(static_cast<caf::byte>(c));
  flush();
}

void guarded_scribe::publish_account() {
  if (!speaker_)
    return;
  auto& account = *speaker_->account;
  account.handed = queue_.handed(urgency::bulk);
  account.taken = queue_.taken(urgency::bulk);
  account.received = counts_.received;
  account.sent = counts_.sent;
  account.background_on_its_way = queue_.handed(urgency::background) != queue_.taken(urgency::background);
}

bool guarded_scribe::refuse(const std::string& why) {
  guard_->complain(address(), why);
  end();
  return false;
}

}  // namespace quorate
