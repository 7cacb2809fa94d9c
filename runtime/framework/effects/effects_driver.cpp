// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/effects_driver.hpp"

#include "actors/disk_backed.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/effects/time_zones.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate {

namespace {

/// After a Tick that ran nothing: its proposer's estimate was a little behind, or this replica is.
constexpr duration tick_pause = std::chrono::milliseconds{5};
constexpr duration tick_pause_after_error = std::chrono::milliseconds{200};
constexpr duration sweep_pause = std::chrono::milliseconds{50};
constexpr duration sweep_check_pause = std::chrono::milliseconds{500};
constexpr duration zone_check_pause = std::chrono::hours{1};

bool is_extension_letter(const effect_wire::Letter& letter) {
  return letter.type() == workflow_messages::wake && is_extension(letter.body());
}

bool is_queue_letter(const effect_wire::Letter& letter) {
  return letter.type() == workflow_messages::wake && is_queue_message(letter.body());
}

}  // namespace

effects_driver::setup effects_driver::setup_for(node_id self, const shards::Shard* row,
                                                const state_machine& machine) {
  setup own{self};
  // With the count, a Tick reaches this group also while it is a parent, whose number a child has too.
  if (row != nullptr)
    own = {self,
           group_id{row->group()},
           {row->keyspace(), shard_selector::scope::shard, row->shard(), {}, row->shards()}};
  if (const auto* program = program_features::of(machine))
    for (const auto& [feature, version] : program->features())
      if (version > 1 && actor_features::is_actor(feature))
        own.versioned_actors.push_back(feature);
  if (row == nullptr)
    own.program = program_features::of(machine);
  return own;
}

bool effects_driver::stamp(std::vector<command>& fresh, std::vector<command>& unstamped,
                           const state_machine& machine, std::span<const member> members) {
  if (fresh.empty() && unstamped.empty())
    return false;
  const auto& extensions = machine_extensions::of(machine);
  const auto needs_time = [&](const command& c) {
    return (c.kind == command_kind::machine || c.kind == command_kind::node) &&
           extensions.needs_time({c.id, c.done_below, c.kind, c.key, c.body.view()});
  };
  if (unstamped.empty() && std::ranges::none_of(fresh, needs_time))
    return false;
  if (const auto time_ms = clock_.stamp(members, patience_min)) {
    fresh.insert(fresh.begin(), unstamped.begin(), unstamped.end());
    unstamped.clear();
    for (auto& c : fresh)
      if (needs_time(c))
        c.time_ms = *time_ms;
    return false;
  }
  // This node's clock alone could move the group's time forward for good.
  const auto asked = !unstamped.empty();
  std::erase_if(fresh, [&](const command& c) {
    if (!needs_time(c))
      return false;
    // An Ack is dropped here; the courier repeats it.
    if (c.id.session != no_session)
      unstamped.push_back(c);
    return true;
  });
  return !asked;
}

void effects_driver::read_head(const store_view& state, log_index next) {
  head_ = read_effects_head(actor_service_rows{state});
  read_at_ = next;
  has_secret_ = head_.has_secret();
  has_erasures_ = head_.has_erasures();
}

effects_driver::output effects_driver::step(const store_view& state, std::span<const member> members,
                                            duration patience, time_point now) {
  const actor_service_rows rows{state};
  output out;
  if (head_.paused()) {
    stop();
    return out;
  }
  run_timers(members, patience, now, out);
  carry_letters(rows, members, patience, now, out);
  return out;
}

std::optional<payload> effects_driver::record_schema(const store_view& state, duration patience,
                                                     time_point now, output& out) {
  if (setup_.program == nullptr)
    return std::nullopt;
  const machine_view rows{state};
  auto command = setup_.program->unrecorded_schema(rows);
  if (!command) {
    // If an administrator replaces the record now, this node neither stops nor undoes that.
    setup_.program = nullptr;
    return std::nullopt;
  }
  const auto is_due = record_at_ <= now;
  if (const auto conflict = is_due ? setup_.program->check_schema(rows, true) : status{})
    fatal_storage_error(conflict->message);
  if (is_due)
    record_at_ = now + patience;
  out.again_at = std::min(out.again_at, record_at_);
  return is_due ? std::move(command) : std::nullopt;
}

event_trimmer::output effects_driver::trim_events(store& state, std::span<const member> members,
                                                  time_point now) {
  return trimmer_.step(actor_service_rows{state}, disk_backed::of(state), clock_.guess(members), now);
}

erasure_duty effects_driver::sweep_erasures(const store_view& state,
                                            const effect_wire::ResponseErasure& responses,
                                            std::span<const member> members, time_point now) {
  if (!has_erasures_ || now < sweep_at_)
    return {.watches = has_erasures_};
  auto duty = next_erasure_duty(actor_service_rows{state}, responses, clock_.guess(members));
  sweep_at_ = now + (duty.sweep || duty.erases_responses ? sweep_pause : sweep_check_pause);
  return duty;
}

std::vector<payload> effects_driver::offer_time_zones(const store_view& state,
                                                      std::span<const member> members, time_point now) {
  if (head_.time_zones().empty() || (now < zones_at_ && head_.time_zones_size() == zones_offered_))
    return {};
  std::vector<payload> commands;
  for (const auto& name : head_.time_zones())
    if (auto own = read_local_time_zone(name, clock_.guess(members));
        own && replaces_time_zone(*own, stored_time_zone(actor_service_rows{state}, name))) {
      effect_wire::Request request;
      *request.mutable_time_zone() = std::move(*own);
      commands.push_back(encode_effects_request(request));
    }
  zones_offered_ = head_.time_zones_size();
  zones_at_ = now + (commands.empty() ? zone_check_pause : patience_min);
  return commands;
}

void effects_driver::stop() {
  head_.Clear();
  read_at_.reset();
  ticking_.rest();
  carrying_.rest();
  courier_.stop();
}

token effects_driver::send(const shard_selector& to, effect_wire::Request request, output& out) {
  request.set_node(setup_.self.value);
  auto& sent = out.requests.emplace_back();
  sent.id = courier_token(setup_.group, ++requests_);
  sent.body = encode_effects_request(request);
  sent.timeout = courier::request_timeout;
  sent.shards = to;
  sent.from_node = true;
  return sent.id;
}

void effects_driver::on(const client_reply& reply, time_point now) {
  if (reply.id != tick_)
    return courier_.on(reply, now);
  tick_ = {};
  tick_pace_.hear(reply, now);
  tick_at_ = now + (reply.code == errc::ok ? tick_pause : tick_pause_after_error);
}

std::optional<duration> effects_driver::until_next_timer(std::span<const member> members) {
  constexpr std::uint64_t day_ms = 86'400'000;
  if (head_.timers() == 0 || head_.awaits_split())
    return std::nullopt;
  const auto due_ms = effect_rows::number_in(head_.first_timer());
  if (due_ms <= head_.now_ms())
    return duration{0};
  // Not from the group's time: if that is ahead, it stands still until the clocks reach it.
  const auto now_ms = clock_.guess(members);
  return std::chrono::milliseconds{std::clamp(due_ms, now_ms, now_ms + day_ms) - now_ms};
}

void effects_driver::run_timers(std::span<const member> members, duration patience, time_point now,
                                output& out) {
  const auto has_letters =
      (head_.inbox_first() < head_.inbox_next() || is_upgrading_workflows(head_)) && !head_.awaits_split();
  const auto wait = has_letters ? duration{0} : until_next_timer(members);
  out.busy = wait && *wait < awake_before_timer;
  if (wait != duration{0}) {
    ticking_.rest();
    if (out.busy)
      out.again_at = now + *wait;
    return;
  }
  const auto has_run = tick_ == token{} && head_.ticks() != ticks_before_;
  out.again_at =
      std::max(has_run ? now : tick_at_, ticking_.begins({setup_.self, members, patience, first_, is_slow_},
                                                         node_id{head_.ticker()}, head_.ticks(), now));
  if (out.again_at > now)
    return;
  effect_wire::Request request;
  request.mutable_tick();
  *request.mutable_pace() = tick_pace_.at(now);
  tick_ = send(setup_.own_shard, std::move(request), out);
  out.begins_with_tick = true;
  ticks_before_ = head_.ticks();
  out.again_at = tick_at_ = now + courier::reply_timeout;
}

void effects_driver::carry_letters(const store_view& rows, std::span<const member> members, duration patience,
                                   time_point now, output& out) {
  if (head_.outbox_first() == head_.outbox_next()) {
    carrying_.rest();
    return courier_.stop();
  }
  out.busy = true;
  // Only the oldest letter counts as progress: this group's courier may reach some targets and not others.
  const auto begins = carrying_.begins({setup_.self, members, patience, first_, is_slow_},
                                       node_id{head_.courier()}, head_.outbox_first(), now);
  if (begins > now) {
    out.again_at = std::min(out.again_at, begins);
    return courier_.stop();
  }
  const auto send_to = [&](const std::string& keyspace, std::uint32_t shard, effect_wire::Request request) {
    const auto require = [&](std::string_view name, std::uint32_t version) {
      auto& required = *request.add_versions();
      required.set_name(std::string{name});
      required.set_version(version);
    };
    // Of all actors, because the target may pass a message's content on to a third. An empty Deliver only asks for the
    // number of shards, and must not wait for a shard that lags.
    if (!request.deliver().letters().empty())
      for (const auto& actor : setup_.versioned_actors)
        if (const auto version = actor_features::version_of(rows, actor); version > 1)
          require(actor, version);
    // A shard may lag behind in its level, and a replica of an older release would execute a question as a message.
    if (std::ranges::any_of(request.deliver().letters(), is_queue_letter))
      require(required_level_name, task_queues_level);
    else if (std::ranges::any_of(request.deliver().letters(), is_extension_letter))
      require(required_level_name, run_control_level);
    else if (std::ranges::any_of(request.deliver().letters(), &effect_wire::Letter::has_ask))
      require(required_level_name, workflows_level);
    return send({keyspace, shard_selector::scope::shard, shard}, std::move(request), out);
  };
  out.again_at = std::min(out.again_at, courier_.deliver(rows, head_, send_to, now));
  const auto numbers = courier_.take_acknowledgements(rows, patience, now);
  if (numbers.empty())
    return;
  effect_wire::Request request;
  request.set_node(setup_.self.value);
  request.mutable_ack()->mutable_numbers()->Add(numbers.begin(), numbers.end());
  out.ack = encode_effects_request(request);
}

}  // namespace quorate
