// SPDX-License-Identifier: BSD-3-Clause
// The time, timers, messages and events of one invocation of a command's handler.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/handler_outlet.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate {

namespace queue_wire {
class Message;
}  // namespace queue_wire

/// The group that a machine runs in.
struct group_location {
  std::string keyspace = {};  ///< empty: group 0
  std::uint32_t shard = 0;
  std::uint32_t shards = 1;

  [[nodiscard]] bool holds(const effect_wire::Address& address) const;
  /// Returns a number that differs between groups, and is not 0.
  [[nodiscard]] std::uint64_t mixed_with(std::uint64_t first, std::uint64_t second) const;
};

/// Rejects a message with another code than a `rejection` has.
class effect_refused : public std::runtime_error {
public:
  effect_refused(errc why, const std::string& text) : std::runtime_error(text), code(why) {}
  errc code;
};

/// Gives the group its first source, which `seed` makes differ from that of a predecessor.
void ensure_letter_source(effect_tables& tables, const group_location& from, std::uint64_t seed);
/// Appends a letter to the inbox or the outbox. `seed` is for `ensure_letter_source`.
void post_letter(effect_tables& tables, const group_location& from, effect_wire::Letter letter,
                 std::uint64_t seed);

/// Returns the letter that tells the sender of `question` its response, or why it has failed.
[[nodiscard]] effect_wire::Letter letter_with_outcome(const effect_wire::Letter& question,
                                                      const group_location& at, std::uint32_t level,
                                                      effect_wire::Outcome::Kind kind, std::string_view body);
/// Makes `letter` the Answer to the question with this ticket.
void set_answer(effect_wire::Letter& letter, const effect_wire::Ticket& ticket, effect_wire::Outcome outcome);
[[nodiscard]] effect_wire::Outcome make_outcome(effect_wire::Outcome::Kind kind, std::string_view body = {});

/// Touches the state only when the handler uses an effect, so other handlers write what they did before level 6.
class command_effects final : public handler_effects {
public:
  struct cause {
    std::uint64_t time_ms = 0;
    std::uint64_t identity = 0;  ///< unique in the group, and independent of the position in the batch
    bool is_client = false;
    principal_view who = {};                      ///< of a client's command
    const effect_wire::Letter* letter = nullptr;  ///< of a timer or a message
    const actor_envelope* envelope = nullptr;     ///< of a client's command
    std::uint64_t wait = 0;                       ///< see effect_wire::StreamPosition
    log_index index = {};                         ///< of the batch
  };

  /// `rows` is the invocation's undo layer.
  command_effects(batch_state& rows, const group_location& at, const cause& why)
      : rows_(rows), at_(at), cause_(why) {
    if (const auto link = trace_of_cause(); !link.empty())
      follow_trace(link);
  }

  /// Call it with the handler's response. If the handler was asked, that goes back to the asker.
  void save(std::string_view response);

  void require_level() override;
  [[nodiscard]] std::int64_t now_ms() override;
  [[nodiscard]] prng& random() override;
  void schedule(const handler_call& by, std::string_view name, std::int64_t due_ms,
                outgoing_message message) override;
  bool cancel(const handler_call& by, std::string_view name) override;
  void end_entity(const handler_call& by) override;
  void send(const handler_call& by, outgoing_message message) override;
  void publish(const handler_call& by, outgoing_message event) override;
  void fence(const handler_call& by, std::string_view singleton, std::uint64_t token) override;
  void fence_key(const handler_call& by, std::string_view pool, std::string_view key,
                 std::uint64_t token) override;
  void ask(const handler_call& by, const outgoing_message& question) override;
  [[nodiscard]] caller_info caller() override;
  void log(const handler_call& by, std::string_view text) override;

  [[nodiscard]] bool has_notes() const { return !notes_.lines.empty() || !notes_.spans.empty(); }
  /// The spans have only their links.
  [[nodiscard]] handler_notes take_notes() { return std::move(notes_); }
  /// The trace_link that the handler's effects carry, or an empty one.
  [[nodiscard]] const std::string& trace() const { return trace_; }

  // For workflows:

  /// Makes the effects continue this trace_link, unless they are in its trace already. The handler gets a span there too.
  void join_trace(std::string_view link);
  void leave_trace() { trace_.clear(); }
  /// The wait that the effects carry; see effect_wire::StreamPosition.
  [[nodiscard]] std::uint64_t wait() const { return wait_; }
  void set_wait(std::uint64_t id) { wait_ = id; }
  /// A number that differs for each message, and is no secret.
  [[nodiscard]] std::uint64_t seed() const { return at_.mixed_with(cause_.identity, cause_.time_ms); }
  /// Whether the sender may be an authenticated user who is no administrator.
  [[nodiscard]] bool is_restricted() const { return cause_.who.is_checked && !cause_.who.is_admin; }
  [[nodiscard]] effect_wire::Head& head() { return tables().head(); }
  /// Erases the events, dead letters and remembered responses of the call's key. \pre its entity is not cleared yet
  void erase_traces(const handler_call& by);
  /// Whether an erased run with the call's key has had the signal with this ID.
  [[nodiscard]] bool is_erased_signal(const handler_call& by, std::string_view id);
  /// Keeps a message for the call's key as a dead letter.
  void set_aside(const handler_call& by, effect_wire::Letter letter);
  /// Throws unless the group has `workflows_level`.
  void require_workflows() const;
  [[nodiscard]] bool is_for_client() const { return cause_.is_client; }
  /// See `incarnation_of`.
  [[nodiscard]] std::string incarnation() const { return incarnation_of(cause_.who); }
  /// The timer or message that is being handled. Null for a client's command.
  [[nodiscard]] const effect_wire::Letter* letter() const { return cause_.letter; }
  /// Null for a timer or a message.
  [[nodiscard]] const actor_envelope* envelope() const { return cause_.envelope; }
  [[nodiscard]] std::uint32_t shard() const { return at_.shard; }
  /// Refuses a client's command with `forbidden` unless an administrator has sent it. `what` begins the error's sentence.
  void require_admin(std::string_view what) const;
  [[nodiscard]] bool is_paused() { return tables().head().paused(); }
  /// The outcome returns as an Answer.
  void ask(const handler_call& by, outgoing_message question, effect_wire::Ask how);
  void publish(const handler_call& by, outgoing_message event, std::optional<effect_wire::Task> task);
  /// Checks and counts an event as `publish` does, and returns it instead, for a queue. A full outbox refuses it.
  [[nodiscard]] effect_wire::Event make_task(const handler_call& by, outgoing_message event,
                                             effect_wire::Task task);
  /// Sends a message to a queue of the call's workflow. No limit holds it up.
  void send_to_queue(const handler_call& by, std::string_view queue, const queue_wire::Message& message);
  /// If the message asks for the end of a run, returns the letter for `post` that answers it, and `save` does not.
  [[nodiscard]] std::optional<effect_wire::Letter> defer_answer();
  void post(effect_wire::Letter answer);
  /// If the message is a question, returns it for `answer`, and `save` does not answer it.
  [[nodiscard]] std::optional<effect_wire::Letter> defer_response();
  void answer(const effect_wire::Letter& question, const effect_wire::Outcome& outcome);
  /// Accepts effects while the outbox or the events are full. It is for a command that they must not block.
  void allow_overflow() { may_overflow_ = true; }
  /// Lets the limits of one handler's effects count from here on.
  void reset_limits() { count_ = bytes_ = 0; }
  /// Drops all that the handler has written so far, with its effects.
  void undo();
  /// A line for the nodes' logs, which may differ between builds. It is dropped for a client's command.
  void warn(std::string line) { log_line_ = std::move(line); }
  [[nodiscard]] std::string take_log_line() { return std::move(log_line_); }

private:
  [[nodiscard]] std::string_view trace_of_cause() const;
  void follow_trace(std::string_view link);
  /// Rejects a client other than the instances of this pool.
  void check_fence_sender(std::string_view pool, std::string_view kind) const;
  [[nodiscard]] effect_wire::Letter address(const handler_call& by, outgoing_message message);
  void set_sender(effect_wire::Letter& letter, const handler_call& by);
  void require_room_in_outbox();
  [[nodiscard]] effect_wire::Event make_event(const handler_call& by, outgoing_message event);
  [[nodiscard]] effect_tables& tables();
  [[nodiscard]] effect_wire::Address address_of(const handler_call& call) const;
  [[nodiscard]] std::string keyspace_for(const outgoing_message& message, const handler_call& by);
  /// Whether the sender or the target has run in this keyspace below level 10, although its class names none.
  [[nodiscard]] bool has_second_instance(const outgoing_message& message, const handler_call& by);
  /// Adds an effect of this size to the handler's, and checks their limits.
  void count_effect(std::size_t bytes);
  /// Checks the message and counts it.
  [[nodiscard]] effect_wire::Letter make_letter(effect_wire::Address to, outgoing_message message);

  batch_state& rows_;
  const group_location& at_;
  cause cause_;
  std::optional<effect_tables> tables_;
  std::optional<prng> random_;
  std::uint64_t wait_ = cause_.wait;
  std::uint64_t events_before_ =
      0;  ///< the position of the last event before this handler; set with `tables_`
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
  bool is_deferred_ = false;
  bool may_overflow_ = !cause_.is_client;
  std::string log_line_;
  std::string trace_;
  handler_notes notes_;
};

/// The effects of a query: only the time and the caller.
class query_effects final : public handler_effects {
public:
  query_effects(const store_view& rows, handler_outlet& outlet) : rows_(rows), outlet_(outlet) {}

  void require_level() override {}
  [[nodiscard]] std::int64_t now_ms() override;
  [[nodiscard]] prng& random() override { refuse(); }
  void schedule(const handler_call&, std::string_view, std::int64_t, outgoing_message) override { refuse(); }
  bool cancel(const handler_call&, std::string_view) override { refuse(); }
  void end_entity(const handler_call&) override { refuse(); }
  void send(const handler_call&, outgoing_message) override { refuse(); }
  void publish(const handler_call&, outgoing_message) override { refuse(); }
  [[nodiscard]] caller_info caller() override;
  void log(const handler_call& by, std::string_view text) override;

private:
  [[noreturn]] static void refuse() { throw std::logic_error{"a query cannot have effects"}; }

  const store_view& rows_;
  handler_outlet& outlet_;
};

}  // namespace quorate
