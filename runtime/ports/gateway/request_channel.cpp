// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/request_channel.hpp"

#include "actors/idempotency_key.hpp"
#include "actors/limits.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/messages/pool_messages.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration review_interval = std::chrono::milliseconds{5};
constexpr duration sweep_interval = std::chrono::milliseconds{100};
constexpr std::size_t repeats_per_review = 64;

constexpr duration pool_caller_check_interval = std::chrono::milliseconds{20};

bool is_command(const client_request& request) {
  return request.kind == request_kind::write;
}

/// The steps of a guard for a command or query. `charged` makes a repeated check count once.
bool guard_request(request_guard& guard, const request_origin& origin, const client_request& request,
                   bool& charged) {
  if (!origin.authenticate(guard) ||
      !guard.admit(required_right::data, is_command(request) ? audit_class::write : audit_class::read))
    return false;
  charged = charged || guard.charge(request.body.size());
  return charged && guard.authorize(request) && guard.begin_audit();
}

/// Each user has idempotency keys of her own: they begin with her name and a line break.
void assign_user(client_request& request, const principal& who) {
  const std::size_t begin = request.idempotency.starts_with(idempotency_key::automatic_mark) ? 1 : 0;
  if (const auto end = request.idempotency.find('\n'); end != std::string::npos)
    request.idempotency.replace(begin, end - begin, owner_name(who));
  request.who = who;
}

}  // namespace

struct request_channel::entry {
  entry(client_request&& what, std::unique_ptr<request_origin> from)
      : request(std::move(what)), origin(std::move(from)) {
    ENSURE(origin != nullptr, "a request without an origin");
  }

  client_request request;
  std::unique_ptr<request_origin> origin;
  submit_options how;
  time_point deadline{};
  time_point handed{};                           ///< to the node, for the first time
  std::optional<duration> attempt_timeout = {};  ///< set while the entry is in `unsent_`
  fair_share::ticket bytes = {};
  fair_share::ticket waiting_bytes = {};
  fair_share::ticket slot = {};

  /// If not empty, the command was executed, and this query is sent to rebuild its answer.
  payload result_query = {};
  /// Of a parked request: what its response needs, and its reply if the deadline passes.
  std::size_t missing_room = 0;
  payload refusal = {};
  bool is_abandoned = false;  ///< of a pool's call: the node knows that its client has hung up

  [[nodiscard]] bool is_rebuilding() const { return !result_query.empty(); }
  [[nodiscard]] bool reads() const { return !is_command(request) || is_rebuilding(); }

  void append_attempt(std::vector<client_request>& batch) {
    if (is_rebuilding())
      batch.push_back({.id = request.id,
                       .kind = request_kind::read,
                       .key = request.shards.keyspace.empty() ? "" : request.key,
                       .body = result_query,
                       .who = request.who,
                       .shards = request.shards});
    else
      batch.push_back(request);
    batch.back().timeout = std::exchange(attempt_timeout, std::nullopt).value_or(request.timeout);
  }
};

request_channel::request_channel(channel_settings settings, channel_backend backend, port_thread thread)
    : settings_(std::move(settings)), backend_(std::move(backend)), thread_(std::move(thread)),
      bytes_(settings_.limits.bytes_max), read_slots_(settings_.limits.in_flight_max),
      write_slots_(settings_.limits.in_flight_max), pool_slots_(settings_.limits.in_flight_max),
      in_flight_(settings_.edge, {SIZE_MAX, SIZE_MAX}, nullptr),
      streams_(settings_.edge, settings_.streams_max, backend_.subscribe, backend_.credit, *backend_.access),
      reporter_(settings_.trace_ratio, backend_.report, *backend_.access),
      checks_(*backend_.access, thread_) {}

request_channel::~request_channel() = default;

// --- on the way to the node ----------------------------------------------------------------------

void request_channel::execute(client_request&& request, std::unique_ptr<request_origin> origin,
                              duration patience) {
  const auto proceed = [this, patience](entry_ptr passed, const request_guard& guard) {
    assign_user(passed->request, guard.who());
    passed->how = {guard.begun(), is_command(passed->request) && !passed->request.for_pool, !guard.enforced(),
                   patience};
    passed->how.repeats_stale_check = guard.enforced();
    admit(std::move(passed));
  };
  auto next = std::make_unique<entry>(std::move(request), std::move(origin));
  const auto from = next->origin->source();
  request_guard guard{*backend_.access, {from.address, from.operation, from.object}, false};
  auto charged = false;
  if (guard_request(guard, *next->origin, next->request, charged))
    return proceed(std::move(next), guard);

  const auto kept = std::make_shared<entry_ptr>(std::move(next));
  const auto run = [kept, charged](request_guard& again) mutable {
    return guard_request(again, *(*kept)->origin, (*kept)->request, charged);
  };
  checks_.resume(
      std::make_shared<repeatable_check>(repeatable_check{
          from, run, [kept, proceed](const request_guard& passed) { proceed(std::move(*kept), passed); },
          [kept](const denial& why) { (*kept)->origin->deny(why); },
          [kept] { return (*kept)->origin->is_gone(); }}),
      guard, false);
}

void request_channel::submit(client_request request, std::unique_ptr<request_origin> origin,
                             submit_options how) {
  auto next = std::make_unique<entry>(std::move(request), std::move(origin));
  next->how = std::move(how);
  admit(std::move(next));
}

void request_channel::admit(entry_ptr next) {
  if (next->request.timeout == duration{})
    next->request.timeout = settings_.default_timeout;
  next->deadline = thread_.now() + std::max(next->request.timeout, next->how.patience);
  if (stopping_)
    return refuse(std::move(next), errc::shutting_down,
                  "This node is stopping; the request was not executed.");
  auto bytes = bytes_.take(next->request.who.name, next->request.body.size());
  if (!bytes)
    return refuse(std::move(next), errc::overloaded, std::string{too_many_bytes});
  next->bytes = std::move(*bytes);
  start(std::move(next));
}

/// Sends the request if its user has a slot.
void request_channel::start(entry_ptr next) {
  const auto user = std::string_view{next->request.who.name};
  auto& slots = next->reads() ? read_slots_ : next->request.for_pool ? pool_slots_ : write_slots_;
  if (auto slot = slots.try_take(user)) {
    next->slot = std::move(*slot);
    return send(std::move(next));
  }
  // A request that the node has seen is admitted, whatever the limits say by now.
  if (next->handed != time_point{}) {
    next->waiting_bytes = bytes_.add(user, waiting_bytes);
  } else if (!settings_.queues_requests) {
    return refuse(std::move(next), errc::overloaded,
                  "The node has reached requests_in_flight_max (" +
                      std::to_string(settings_.limits.in_flight_max) + "); the request was not executed.");
  } else if (auto bytes = bytes_.take(user, waiting_bytes)) {
    next->waiting_bytes = std::move(*bytes);
  } else {
    return refuse(std::move(next), errc::overloaded, std::string{too_many_bytes});
  }
  const std::string name{user};
  slots.wait(name, std::move(next));
}

void request_channel::start_waiting() {
  const auto now = thread_.now();
  const auto start_one = [this, now](entry_ptr next, fair_share::ticket slot) {
    if (now >= next->deadline || next->origin->is_gone())
      return refuse(std::move(next), errc::overloaded,
                    "The request was still waiting for others at its deadline; it was not executed.");
    next->slot = std::move(slot);
    send(std::move(next));
  };
  write_slots_.serve(start_one);
  read_slots_.serve(start_one);
  pool_slots_.serve(start_one);
}

void request_channel::send(entry_ptr next) {
  const auto now = thread_.now();
  next->waiting_bytes = {};
  next->attempt_timeout = next->request.timeout;
  // A request that is sent at once keeps its timeout to the nanosecond.
  if (const auto left = next->deadline - now; left + std::chrono::milliseconds{1} < next->request.timeout)
    next->attempt_timeout = std::max<duration>(left, std::chrono::milliseconds{1});
  if (next->handed == time_point{}) {
    next->handed = now;
    if (next->how.is_metered)
      writes_->begin(now);
  }
  auto& sent = *next;
  const auto verdict = in_flight_.admit_unbatched(sent.request, std::move(next));
  ENSURE(verdict == admission_verdict::admitted, "a request with a slot was refused");
  if (const auto send_directly = std::exchange(sent.how.send, nullptr)) {
    std::vector<client_request> alone;
    sent.append_attempt(alone);
    return send_directly(alone.front());
  }
  if (sent.request.for_pool)
    watch_pool_callers();
  unsent_.push_back(&sent);
  if (thread_.request_flush)
    thread_.request_flush();
}

void request_channel::flush() {
  if (auto done = checks_.begin_catch_up()) {
    auto query = std::make_unique<entry>(request_guard::catch_up_query(settings_.default_timeout),
                                         std::make_unique<reply_callback>(std::move(done)));
    query->deadline = thread_.now() + query->request.timeout;
    send(std::move(query));
  }
  std::vector<client_request> batch;
  batch.reserve(unsent_.size());
  for (auto* const next : unsent_)
    next->append_attempt(batch);
  unsent_.clear();
  if (!batch.empty())
    backend_.submit(std::move(batch));
}

void request_channel::refuse(entry_ptr refused, errc code, std::string why) {
  refused_ += code == errc::overloaded ? 1 : 0;
  end_metering(*refused, code);
  writes_->end_turn(thread_.now());
  thread_.post([this, held = std::make_shared<entry_ptr>(std::move(refused)), code, why = std::move(why)] {
    finish(std::move(*held), {{}, code, payload{why}});
  });
}

// --- on the way back -----------------------------------------------------------------------------

void request_channel::deliver(std::vector<client_reply> replies) {
  for (auto& reply : replies) {
    auto found = in_flight_.answered(reply.id);
    if (!found)
      continue;
    auto& answered = *found;
    ENSURE(!answered->attempt_timeout, "the node has answered a request that it has not received");
    answered->slot = {};
    if (lacks_room(*answered, reply) && may_wait(*answered)) {
      park(std::move(answered), 0, std::move(reply.body));
      continue;
    }
    end_metering(*answered, reply.code);
    on_reply(std::move(answered), std::move(reply));
  }
  writes_->end_turn(thread_.now());
  start_waiting();
}

/// Whether the node has refused the request without working on it, at a limit that all ports share.
bool request_channel::lacks_room(const entry& refused, const client_reply& reply) {
  // Holding requests back would prolong an overload, and hide it from the clients.
  if (reply.code != errc::overloaded || has_reason(reply.body, error_reason::overload))
    return false;
  return refused.reads() ? !has_reason(reply.body, error_reason::query_deadline)
                         : reply.routed == time_point{};
}

void request_channel::end_metering(entry& ended, errc code) {
  if (std::exchange(ended.how.is_metered, false) && ended.handed != time_point{})
    writes_->end(code, thread_.now() - ended.handed);
}

void request_channel::on_reply(entry_ptr answered, client_reply&& reply) {
  auto& origin = *answered->origin;
  if (origin.is_gone())
    return finish(std::move(answered), std::move(reply));
  if (reply.code == errc::forbidden && (answered->how.is_unchecked || answered->how.repeats_stale_check) &&
      !answered->is_rebuilding())
    return check_again(std::move(answered), std::move(reply));
  if (reply.code == errc::ok && reply.shown_before && !answered->reads()) {
    answered->result_query = origin.result_query(answered->request, reply.body);
    if (answered->is_rebuilding()) {
      answered->deadline = std::max(answered->deadline, thread_.now() + answered->request.timeout);
      return start(std::move(answered));
    }
  }
  if (reply.code == errc::ok && !is_command(answered->request))
    if (auto query = origin.next_round(reply.body.view())) {
      answered->request.body = std::move(*query);
      return start(std::move(answered));
    }
  finish(std::move(answered), std::move(reply));
}

void request_channel::check_again(entry_ptr forbidden, client_reply reply) {
  checks_.catch_up(
      [this, held = std::make_shared<entry_ptr>(std::move(forbidden)), reply = std::move(reply)] {
        auto again = std::move(*held);
        const auto rules = backend_.access->rules();
        if (!rules || !rules->judged() || again->origin->is_gone() ||
            (!again->how.is_unchecked && rules->still(again->request.who)))
          return finish(std::move(again), client_reply{reply});
        if (again->how.audited)
          record(*again, reply);
        again->request.timeout = std::clamp<duration>(again->deadline - thread_.now(),
                                                      std::chrono::milliseconds{1}, again->request.timeout);
        execute(std::move(again->request), std::move(again->origin), again->how.patience);
      });
}

void request_channel::finish(entry_ptr answered, client_reply&& reply) {
  if (reply.code == errc::ok && !reply.shown.empty())
    reply.body = std::exchange(reply.shown, {});
  if (answered->is_rebuilding() && reply.code != errc::ok && reply.code != errc::unknown_outcome)
    reply = {reply.id, errc::unknown_outcome, {}};
  if (answered->origin->is_gone() || !answered->origin->converts(reply))
    return respond(std::move(answered), std::move(reply));
  const auto job =
      std::make_shared<std::pair<entry_ptr, client_reply>>(std::move(answered), std::move(reply));
  convert_aside([job] { job->first->origin->convert(job->second); },
                [this, job] { respond(std::move(job->first), std::move(job->second)); });
}

void request_channel::respond(entry_ptr answered, client_reply&& reply) {
  if (answered->origin->is_gone())
    return record(*answered, reply);
  const auto now = thread_.now();
  const auto times = answered->handed == time_point{}
                         ? node_times{}
                         : node_times{answered->handed, reply.routed, now, reply.batch};
  request_result result{std::move(reply), answered->request, times, answered->is_rebuilding()};
  result.may_wait = result.reply.code == errc::ok && answered->reads() && may_wait(*answered);
  result.wants_outcome = answered->how.audited || result.reply.code == errc::forbidden;
  answered->origin->respond(result);
  if (result.missing_room == 0)
    return record(*answered, result.reply, result.outcome);
  ENSURE(result.may_wait, "a response that cannot be made again waits for room");
  park(std::move(answered), result.missing_room,
       payload{"The node has reached answer_bytes_max: too many responses are waiting to be sent."});
}

void request_channel::record(const entry& ended, const client_reply& reply, std::string_view outcome) const {
  if (ended.is_rebuilding() && (outcome.empty() || reply.code != errc::ok))
    outcome = to_string(errc::ok);
  else if (outcome.empty())
    outcome = to_string(reply.code);
  if (ended.how.audited)
    return backend_.access->record_outcome(*ended.how.audited, outcome, reply.body.view());
  if (reply.code != errc::forbidden)
    return;
  const auto from = ended.origin->source();
  backend_.access->record_outcome({ended.request.who.name, "", from.address,
                                   from.operation + (from.object.empty() ? "" : " ") + from.object},
                                  outcome, reply.body.view());
}

// --- requests that wait for memory ---------------------------------------------------------------

bool request_channel::may_wait(const entry& refused) const {
  const auto& request = refused.request;
  const auto is_repeatable = refused.reads() ? settings_.repeats_reads
                                             : settings_.queues_requests && request.line == 0 &&
                                                   !request.for_pool && request.shards.keyspace.empty();
  return is_repeatable && !stopping_ && thread_.now() < refused.deadline && !refused.origin->is_gone();
}

// Keeping the answer until there is room for it would defeat the budget, so the read is repeated.
void request_channel::park(entry_ptr read, std::size_t missing_room, payload why) {
  const auto number = ++last_parked_;
  read->missing_room = missing_room;
  read->refusal = std::move(why);
  read->waiting_bytes = bytes_.add(read->request.who.name, waiting_bytes);
  auto& origin = *parked_.emplace(number, std::move(read)).first->second->origin;
  if (missing_room == 0 || !origin.await_room(missing_room, [this, number] { repeat(number); }))
    starved_.push_back(number);
  schedule_review();
}

void request_channel::repeat(std::uint64_t number) {
  auto read = parked_.extract(number);
  if (!read)
    return;
  auto& next = read.mapped();
  if (!may_wait(*next)) {
    auto why = std::string{next->refusal.view()};
    return refuse(std::move(next), errc::overloaded, std::move(why));
  }
  start(std::move(next));
}

void request_channel::schedule_review() {
  if (parked_.empty())
    starved_.clear();
  if ((parked_.empty() && check_pool_callers_at_ == time_point::max()) ||
      std::exchange(review_scheduled_, true))
    return;
  thread_.after(parked_.empty() ? pool_caller_check_interval : duration{review_interval}, [this] {
    review_scheduled_ = false;
    review_parked();
    if (thread_.now() >= check_pool_callers_at_)
      cancel_abandoned_calls();
    schedule_review();
  });
}

void request_channel::review_parked() {
  if (const auto now = thread_.now(); now - swept_at_ >= sweep_interval) {
    swept_at_ = now;
    std::vector<std::uint64_t> over;
    for (const auto& [number, read] : parked_)
      if (!may_wait(*read))
        over.push_back(number);
    for (const auto number : over)
      repeat(number);
  }
  const auto* budget = settings_.answers.get();
  auto room =
      budget == nullptr ? SIZE_MAX : budget->bytes_max() - std::min(budget->used(), budget->bytes_max());
  for (std::size_t repeated = 0; repeated < repeats_per_review && !starved_.empty(); starved_.pop_front()) {
    const auto read = parked_.find(starved_.front());
    if (read == parked_.end())
      continue;
    // The node wants room for a large answer before it runs any query.
    auto needed =
        read->second->reads() ? std::max(read->second->missing_room, limits::answer_bytes_expected) : 0;
    needed = budget == nullptr ? needed : std::min(needed, budget->bytes_max());
    if (needed > room)
      return;
    room -= needed;
    ++repeated;
    repeat(read->first);
  }
}

// --- callers of pools ----------------------------------------------------------------------------

void request_channel::watch_pool_callers() {
  if (check_pool_callers_at_ != time_point::max())
    return;
  check_pool_callers_at_ = thread_.now() + pool_caller_check_interval;
  schedule_review();
}

void request_channel::cancel_abandoned_calls() {
  check_pool_callers_at_ = time_point::max();
  std::map<std::pair<std::string, bool>, pool_cancellation> by_user;
  in_flight_.for_each([&](const entry_ptr& call) {
    if (!call->request.for_pool || !is_command(call->request) || call->is_abandoned)
      return;
    // A cancellation must not overtake its call.
    if (call->attempt_timeout || !call->origin->has_hung_up())
      return watch_pool_callers();
    call->is_abandoned = true;
    by_user[{call->request.who.name, call->request.cancels_on_close}].ids.push_back(call->request.id.value);
  });
  std::vector<client_request> batch;
  for (auto& [sender, cancelled] : by_user) {
    cancelled.is_explicit = sender.second;
    auto& request = batch.emplace_back();
    request.kind = request_kind::write;
    request.body = cancelled.encode();
    request.who.name = sender.first;
    request.for_pool = true;
  }
  if (!batch.empty())
    backend_.submit(std::move(batch));
}

// --- services for the port -----------------------------------------------------------------------

std::optional<fair_share::ticket> request_channel::reserve(std::string_view user, std::size_t bytes) {
  auto reserved = bytes_.take(user, bytes);
  refused_ += reserved ? 0 : 1;
  return reserved;
}

std::optional<answer_lease> request_channel::lease(std::size_t bytes) const {
  ENSURE(settings_.answers != nullptr, "a lease from a channel without a budget for answers");
  return answer_lease::take(settings_.answers, bytes);
}

bool request_channel::run_aside(std::function<void()> work, std::function<void()> done) {
  return worker_.add(job_of(std::move(work), std::move(done)));
}

void request_channel::convert_aside(std::function<void()> work, std::function<void()> done) {
  const auto begun = converter_.add(job_of(std::move(work), std::move(done)), SIZE_MAX);
  ENSURE(begun, "a queue without a limit is full");
}

std::function<void()> request_channel::job_of(std::function<void()> work, std::function<void()> done) const {
  using steps = std::pair<std::function<void()>, std::function<void()>>;
  return [this, job = std::make_shared<steps>(std::move(work), std::move(done))] {
    job->first();
    thread_.post([job] { std::exchange(*job, {}).second(); });
  };
}

}  // namespace quorate
