// SPDX-License-Identifier: BSD-3-Clause
// One client's connection.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/socket_poll.hpp"
#include "runtime/encoding/trace_context.hpp"
#include "runtime/messages/answer_budget.hpp"
#include "runtime/messages/request_report.hpp"
#include "runtime/ports/gateway/connection_roster.hpp"
#include "runtime/ports/http/beast.hpp"
#include "runtime/ports/http/http_output.hpp"
#include "runtime/ports/http/http_parser.hpp"
#include "runtime/ports/http/pipeline_order.hpp"

#include <chrono>
#include <deque>
#include <optional>

namespace quorate {

class http_loop;

/// Reads requests, hands them to the loop, and sends the answers in the requests' order. Lives on the loop's
/// thread.
/// Invariant: what the loop waits for at its socket is what can be done there: it asks for changes only.
/// Invariant: slots_[i] belongs to request number first_slot_ + i of this connection.
class http_connection : public std::enable_shared_from_this<http_connection> {
public:
  using clock = std::chrono::steady_clock;

  /// The stream lies over the socket, which is closed with the connection.
  http_connection(int socket, std::unique_ptr<byte_stream> stream, http_loop& loop);
  ~http_connection();
  http_connection(const http_connection&) = delete;
  http_connection& operator=(const http_connection&) = delete;

  /// Nothing else may be called where it returns false: the system has no room for one more.
  [[nodiscard]] bool start();
  /// Enters the loop's roster, unless the connection is turned away.
  void take_seat();
  /// The socket has something to read, or room to write, or is lost.
  void ready(const socket_poll::event& what);
  /// Answers before anything is read, and closes.
  void turn_away(http_answer answer);
  /// The answer to request number `slot`, and what it counts as until the client has it. Sent by the next `resume`.
  void answer(std::uint64_t slot, http_answer answer, answer_lease lease = {}, const node_times& times = {});
  /// Returns the deadline of a request that now waits for an event, and no longer counts as slow. \pre not closed
  [[nodiscard]] clock::time_point begin_wait(std::uint64_t number);
  /// Sends what is due, and goes on with reading where it had to wait.
  void resume();
  /// The request that had to wait until it is known who asks: this node is up to date now, or his password was right.
  void go_on();
  /// Resumes the request that waited for a lookup of keyspaces, which had this result.
  void go_on_after_lookup(errc result);
  /// Resumes the request that another thread has converted.
  void go_on_after_conversion();
  /// The request whose body is arriving is this user's; empty without access control.
  void on_screened(const std::string& user);
  /// It is denied.
  void on_screened(http_answer refusal);
  /// See http_loop::pace_anonymous.
  void unpause() { paused_ = false; }
  /// The identity that the connection has proven; empty if there is none.
  [[nodiscard]] std::string_view certificate() const { return stream_->principal(); }
  [[nodiscard]] std::uint64_t certificate_issued_ms() const { return stream_->certificate().issued_ms; }
  /// It is not for him.
  void refuse_held(http_answer answer);
  /// The other end's address.
  [[nodiscard]] const std::string& address();
  /// Ends what has taken too long.
  void check_deadlines(clock::time_point now);
  /// The gateway stops: no more requests, close when those in flight are answered.
  void drain();
  /// At once.
  void close();
  [[nodiscard]] bool closed() const { return closed_; }
  [[nodiscard]] bool half_closed() const { return half_closed_; }
  /// Few TLS libraries can close only their sending direction, so their users close that of the socket.
  void expect_half_close() {
    if (!closed_)
      stream_->allow_abrupt_end();
  }

private:
  /// A request's place in the row of answers.
  struct slot {
    enum class kind : std::uint8_t { answer, word_to_continue } what = kind::answer;
    bool close = false;      // after this answer
    bool head_only = false;  // the request was HEAD
    bool say_keep_alive = false;
    bool is_http_1_0 = false;
    bool reads = false;  // a page of the log
    const http_page* page = nullptr;
    clock::time_point began{};
    duration read{};  // between the first and the last byte
    node_times node = {};
    std::optional<trace_context> trace = {};
    std::string call_span = {};  ///< see request_report::call
    std::string who = {};
    clock::time_point due;  // afterwards, an answer that the client does not take is nobody's
    std::optional<http_answer> ready;
    answer_lease lease = {};
    std::string_view allowed_origin = {};                          // points into the loop's options
    pipeline_order::kind order = pipeline_order::kind::unordered;  // while it runs
    bool names_cluster = false;
  };

  [[nodiscard]] std::string_view allowed_origin() const;
  [[nodiscard]] request_fields current_fields() const;
  [[nodiscard]] bool wants_input() const;
  void watch();
  void take_input();
  void on_input(std::string_view bytes);
  void parse(std::string_view& bytes);
  /// `is_followed`: more input has come behind the request.
  void take_request(duration read, bool is_followed);
  /// Begins the last request if its turn has come, and holds it otherwise.
  void begin_in_turn(bool is_followed);
  void report(slot& s, clock::time_point now);
  void ask(bool sure);
  void ask_for(http_call call);
  void refuse(http_answer answer);
  void note_body();
  void note_anonymous(bool is_answered);
  void note_memory();
  [[nodiscard]] bool prove(std::string_view user);
  void prove_by_handshake();
  [[nodiscard]] clock::time_point due_by_default() const;
  [[nodiscard]] bool may_take_request() const;
  void prepare_stream(slot& s, http_answer& answer);
  void collect_answers();
  void send();
  [[nodiscard]] bool has_output();
  [[nodiscard]] transfer::outcome write_some();
  void go_on_sending();
  void note_acknowledged(clock::time_point now);
  void linger();
  [[nodiscard]] bool quiet() const { return slots_.empty() && output_.unsent() == 0; }

  int socket_;
  std::unique_ptr<byte_stream> stream_;
  const clock::time_point opened_ = clock::now();
  http_loop& loop_;
  http_parser parser_;
  std::string rest_;  // read, and not taken by the parser yet
  std::deque<slot> slots_;
  std::uint64_t first_slot_ = 0;

  std::size_t reads_ = 0;   // in slots_
  std::uint64_t line_ = 0;  ///< of its chained writes; 0: none was yet
  pipeline_order order_;
  bool awaits_turn_ = false;  // the held request waits for earlier ones

  http_output output_;
  std::string address_;
  std::uint64_t written_ = 0;       // to the socket, since the beginning
  std::uint64_t acknowledged_ = 0;  // of that, by the client's side, when it was last looked at
  std::uint64_t chunk_from_ = 0;    // acknowledged_ at chunk_began_
  fair_share::ticket body_charge_;  // of the body that is coming in, or is held

  std::optional<connection_roster::seat> seat_;
  std::string user_;  // whose share the body counts against
  enum class screening : std::uint8_t { not_begun, running, passed };
  screening screening_ = screening::not_begun;  // of the request that is coming in
  std::size_t received_ = 0;
  bool paused_ = false;
  bool is_encrypted_ = false;

  bool reads_on_ = false;                // the loop waits for the socket to become readable
  bool writes_on_ = false;               // and for room in it
  bool holds_input_ = false;             // the stream does, and the socket will not say so
  bool comes_back_ = false;              // for what the stream holds
  bool sending_ = false;                 // the socket has not taken all that is due yet
  bool held_ = false;                    // the parser has a whole request, and nobody knows yet who asks
  bool sure_ = false;                    // the argument of the last `ask`
  std::optional<errc> keyspace_lookup_;  // of the last request; see page_request
  bool streams_ = false;                 // the last request is for an event stream, which has no end
  bool last_ = false;                    // no request is taken any more; close when all is answered
  bool half_closed_ = false;             // the client will send no more
  bool lingering_ = false;               // everything is said; waiting for the client to close
  bool unframed_ = false;                // a body has begun that only the end of the connection delimits
  bool closed_ = false;

  clock::time_point idle_since_;
  clock::time_point request_began_;
  clock::time_point chunk_began_;
  clock::time_point taken_at_;  // the client has last taken something
  clock::time_point linger_began_;
};

}  // namespace quorate
