// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/executor.hpp"

#include "actors/bytes.hpp"
#include "actors/command_headers.hpp"
#include "actors/ensure.hpp"
#include "actors/execution_scope.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/program_features.hpp"
#include "runtime/access/change_identity.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/handler_outlet.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/framework/replicated/requested_message.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/batch_guard.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/replica/record_hooks.hpp"
#include "runtime/shards/cut_state.hpp"
#include "runtime/shards/drain_cancellation.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/shards/map_keys.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace quorate {

namespace {

/// From this feature level on, the chain of state hashes takes batches and values with `hash_in_lanes`.
constexpr std::uint32_t lane_hash_level = 7;

bool has_etcd_flags(const wire::Epoch& record) {
  return std::ranges::any_of(record.members(), [](const auto& one) { return !one.etcd_member().empty(); });
}

/// What a repeated command hears, of which the first answer was lost.
constexpr std::string_view thrown_earlier =
    "the state machine has refused it by an exception, whose text was in the first answer";

static_assert(store_keys::shard_map == map_keys::all && store_keys::epoch == map_keys::epoch);

outcome refusal_after_end(const command_id& id, const wire::Epoch& record) {
  return {id, errc::no_such_keyspace,
          payload{is_sealed(record) ? "the shard has been split; the command was not executed"
                                    : "the keyspace has been dropped; the command was not executed"}};
}

bool is_for_actors(const state_machine& machine, const command_view& c) {
  return machine_extensions::of(machine).needs_time(c);
}

/// Each response keeps their whole buffer alive, so it must stay small.
constexpr std::size_t joined_body_bytes_max = 64;

/// One buffer for all short responses saves an allocation for each, which another thread would have to free.
payload joined_bodies(const commands_run& run) {
  std::string all;
  for (const auto& [answer, thrown] : run.results)
    if (answer.body.size() <= joined_body_bytes_max)
      all += answer.body;
  return payload{std::move(all)};
}

/// Whether the row is a message to another group, an event, or the mark of another group's messages.
bool is_effect_row(std::string_view key) {
  static const std::array tables{key_in_store(effect_rows::outbox), key_in_store(effect_rows::event),
                                 key_in_store(effect_rows::mark)};
  return std::ranges::any_of(tables, [&](const std::string& table) { return key.starts_with(table); });
}

/// Releases up to feature level 9 show `skip_past` the rules of that level, whichever the group has.
std::uint32_t level_for_skipping(const wire::Epoch& record) {
  return std::max<std::uint32_t>(record.level(), 9);
}

}  // namespace

std::string encode(const applied_point& point) {
  std::string out;
  put_little(out, point.next.value, point.epoch.value, point.at.value, point.state_hash);
  return out;
}

std::optional<applied_point> decode_applied_point(std::string_view bytes) {
  byte_reader in{bytes};
  applied_point point;
  point.next = log_index{in.little<std::uint64_t>()};
  point.epoch = epoch_id{in.little<std::uint64_t>()};
  point.at = cursor{in.little<std::uint64_t>()};
  point.state_hash = in.little<std::uint64_t>();
  if (!in.ok() || !in.at_end())
    return std::nullopt;
  return point;
}

status executor::load() {
  point_ = {};
  if (const auto saved = store_.get(store_keys::applied)) {
    const auto point = decode_applied_point(*saved);
    if (!point)
      return failure{errc::corrupt, "the applied log position in the store cannot be read"};
    point_ = *point;
  }
  if (const auto saved = store_.get(store_keys::epoch); saved && !record_.ParseFromString(*saved))
    return failure{errc::corrupt, "the epoch record in the store cannot be read"};
  if (!cut_.ParseFromString(store_.get(store_keys::cut).value_or("")))
    return failure{errc::corrupt, "the record of the last cut in the store cannot be read"};
  programs_.reset();
  if (const auto saved = store_.get(store_keys::programs)) {
    auto programs = std::make_shared<wire::ProgramState>();
    if (!programs->ParseFromString(*saved))
      return failure{errc::corrupt, "the members' programs in the store cannot be read"};
    programs_ = std::move(programs);
  }
  ++record_version_;
  if (auto failed = begin_numbers())
    return failed;
  if (const auto* hooks = program_features::of(machine_))
    if (auto missing = hooks->check_enabled(machine_view{store_}))
      return missing;
  auto rules = access_rules::load(store_, record_.users());
  if (auto* failed = std::get_if<failure>(&rules))
    return std::move(*failed);
  access_ = std::make_shared<access_rules>(std::get<access_rules>(std::move(rules)));
  auto map = shard_map::load(store_);
  if (auto* failed = std::get_if<failure>(&map))
    return std::move(*failed);
  shards_ = std::make_shared<const shard_map>(std::get<shard_map>(std::move(map)));
  if (auto failed = once_.load(store_))
    return failed;
  if (auto failed = erased_.load(store_))
    return failed;
  return sessions_.load(store_);
}

status executor::begin_numbers() {
  if (!is_shard_ || record_.numbers_from() == 0 || record_.start() > 0 || point_.next > log_index{0} ||
      store_.get(store_keys::epoch))
    return std::nullopt;
  store_batch writes;
  writes.put(std::string{store_keys::epoch}, record_.SerializeAsString());
  const machine_view below{store_};
  batch_state state{&below, level_for_skipping(record_)};
  machine_.skip_past(state, record_.numbers_from());
  state.keep(writes, store_keys::machine);
  return store_.write(writes, point_.next);
}

status executor::force(const wire::Epoch& record) {
  store_batch writes;
  writes.put(std::string{store_keys::epoch}, record.SerializeAsString());
  for (const auto of_clients : {store_keys::session, store_keys::outcome})
    writes.erase_range(std::string{of_clients}, store_keys::end_of(of_clients));
  if (programs_)
    writes.erase(std::string{store_keys::programs});
  const machine_view below{store_};
  batch_state state{&below, level_for_skipping(record)};
  if (record.level() >= 4)
    machine_.skip_past(state, record.numbers_from());
  else
    machine_.go_on_from_earlier(state);
  state.keep(writes, store_keys::machine);
  lose_all_shards(*shards_, record, writes);
  if (auto failed = store_.write(writes, point_.next))
    return failed;
  return load();
}

std::optional<std::string> executor::refuse_admin(const command_view& c) const {
  // What nodes propose by themselves has nobody behind it, and clients cannot send such commands.
  const std::array needs{access_need{access_verb::admin}};
  const auto is_client = c.who.name.starts_with(user_prefix) || c.who.name.starts_with(pool_prefix);
  return is_client ? access_->refuse(c.who, needs) : std::nullopt;
}

outcome executor::change_map(const command_view& c, log_index index, store_batch& writes) {
  if (record_.level() < shards_level)
    return {c.id, errc::not_spoken, payload{level_required("A keyspace", shards_level)}};
  if (auto why = refuse_admin(c))
    return {c.id, errc::forbidden, payload{std::move(*why)}};
  auto result = execute_map_command(*shards_, c.body, record_, index, writes);
  if (result.map)
    shards_ = std::move(result.map);
  return {c.id, result.code, payload{std::move(result.body)}};
}

/// A batch while it is executed. The machine's commands are collected in `fresh`, and run together at the end.
struct executor::open_batch {
  open_batch(executor& owner, std::span<const command_view> all)
      : commands(all), index(owner.point_.next), results(all.size()), below(owner.store_),
        runner(owner.machine_, index, &below) {
    fresh.reserve(all.size());
    places.reserve(all.size());
    writes.reserve(all.size() + rows_per_batch);
  }

  static constexpr std::size_t rows_per_batch = 16;  ///< about, beside one for each command

  void add_fresh(std::size_t position) {
    fresh.push_back(commands[position]);
    places.push_back(position);
  }

  std::span<const command_view> commands;
  log_index index;
  store_batch writes;
  std::vector<outcome> results;
  std::vector<command_view> fresh;
  std::vector<std::size_t> places;   ///< of the fresh ones
  std::vector<std::size_t> running;  ///< with the ID of an earlier command of this batch
  std::vector<std::size_t> again;    ///< under an idempotency key of this batch
  std::set<std::string_view> keys;   ///< of the fresh ones
  const machine_view below;
  batch_runner runner;

  shared_programs programs;  ///< before the batch
  std::uint32_t level = 0;   ///< likewise
  std::optional<batch_record> followed;
  std::size_t followed_splits = 0;
  std::optional<record_writer> record;
  std::optional<batch_guard> guard;
};

void executor::watch_handlers(program_settings own) {
  own_ = std::move(own);
  watched_ = &machine_extensions::of(machine_);
  has_user_code_ = !watched_->is_built_in();
}

bool executor::shows_only_confirmed() const {
  return (programs_ || has_user_code_) && quorate::shows_only_confirmed(programs_.get(), record_.level());
}

bool executor::calls_user_code(std::span<const command_view> commands) const {
  return watched_ != nullptr && std::ranges::any_of(commands, [this](const command_view& c) {
           return (c.kind == command_kind::machine || c.kind == command_kind::node) &&
                  watched_->calls_user_code(c);
         });
}

bool executor::hands_over_state(std::string_view body) const {
  if (!has_command_of_kind(body, command_kind::change_cluster))
    return false;
  auto after = record_;
  for (const auto& c : decode_commands(body).value_or(std::vector<command_view>{}))
    if (c.kind == command_kind::change_cluster)
      after = execute_change(after, c.body, point_.next).record.value_or(after);
  const auto seat = [](const wire::Member& one) { return std::pair{one.id(), one.disk()}; };
  return is_sealed(after) != is_sealed(record_) ||
         !std::ranges::equal(after.members(), record_.members(), {}, seat, seat);
}

bool executor::calls_handlers(std::span<const command_view> commands) const {
  if (!programs_ || record_.ended() || cut_.phase() == cuts::State::HELD)
    return false;
  const auto& extensions = machine_extensions::of(machine_);
  return std::ranges::any_of(commands, [&](const command_view& c) {
    return (c.kind == command_kind::machine || c.kind == command_kind::node) && !extensions.is_quick(c);
  });
}

bool executor::calls_handlers(std::string_view body) const {
  const auto commands = decode_commands(body);
  return commands && calls_handlers(*commands);
}

std::uint64_t executor::input_of(std::string_view body) const {
  static_assert(programs_level >= lane_hash_level);
  return hash_in_lanes(point_.state_hash, body);
}

std::pair<payload, bool> executor::take_record() {
  return std::exchange(last_record_, {});
}

std::unique_ptr<executor> executor::fork(changing_state& state) const {
  auto other = std::make_unique<executor>(machine_, state, session_limits{}, record_);
  other->sessions_ = sessions_.copy();
  other->once_ = once_;
  other->erased_ = erased_;
  other->access_ = access_;
  other->shards_ = shards_;
  other->is_shard_ = is_shard_;
  other->group_ = group_;
  other->shard_name_ = shard_name_;
  other->point_ = point_;
  other->cut_ = cut_;
  other->programs_ = programs_;
  other->watch_handlers(own_);
  other->trial_ = trial_kind::proposal;
  return other;
}

void executor::begin_record(open_batch& batch) {
  constexpr std::size_t reserved_bytes_max = std::size_t{256} << 10;
  batch.programs = programs_;
  batch.level = record_.level();
  had_effects_ = false;
  awaits_confirmation_ = shows_only_confirmed() && calls_user_code(batch.commands);
  receipts_.clear();
  last_record_ = {std::exchange(followed_, {}), true};
  if (!last_record_.first.empty()) {
    batch.followed = batch_record::parse(last_record_.first.view());
    if (!batch.followed)
      fatal_storage_error("the record of batch " + std::to_string(batch.index.value) + " cannot be read");
    return;
  }
  last_record_.second = false;
  const auto is_trial = trial_ != trial_kind::none;
  if (!programs_ || (!is_trial && !calls_handlers(batch.commands)))
    return;
  if (watched_ != nullptr)
    batch.record.emplace(is_trial ? SIZE_MAX : batch_record_bytes_max,
                         std::min(last_record_bytes_ + last_record_bytes_ / 4, reserved_bytes_max));
  batch.guard.emplace(batch_guard::setup{programs_, group_, batch.index, record_.level(), own_,
                                         watched_ != nullptr ? *watched_ : machine_extensions::of(machine_),
                                         batch.record ? &*batch.record : nullptr, trial_});
}

void executor::end_record(open_batch& batch) {
  if (batch.followed && programs_)
    programs_ = with_suspensions(programs_, batch.followed->crashes, batch.level);
  else if (batch.guard)
    programs_ = with_suspensions(programs_, batch.guard->crashed(), batch.level);
  batch.guard.reset();
  if (programs_ != batch.programs)
    batch.writes.put(std::string{store_keys::programs}, programs_->SerializeAsString());
  if (!batch.record)
    return;
  last_record_.first = batch.record->finish();
  last_record_bytes_ = last_record_.first.size();
}

void executor::take_split_step(open_batch& batch, const command_view& c, wire::Split& split) {
  if (!batch.followed)
    run_split_hooks(machine_, batch.runner, batch.fresh, record_, c.body, split);
  else if (batch.followed_splits < batch.followed->splits.size())
    static_cast<void>(split.ParseFromString(batch.followed->splits[batch.followed_splits++]));
  if (batch.record)
    batch.record->add_split(split.SerializeAsString());
}

outcome executor::change_cluster(open_batch& batch, const command_view& c) {
  const auto index = batch.index;
  auto& writes = batch.writes;
  if (auto why = refuse_admin(c))
    return {c.id, errc::forbidden, payload{std::move(*why)}};
  auto result = execute_change(record_, c.body, index);
  if (result.record) {
    if (auto wrong = check_drain_stands(*shards_, c.body, record_, *result.record))
      return {c.id, wrong->code, payload{std::move(wrong->message)}};
    if (auto wrong = check_holders_stay(*shards_, record_, *result.record))
      return {c.id, wrong->code, payload{std::move(wrong->message)}};
    if (auto map = forget_departed_nodes(*shards_, *result.record, index, writes))
      shards_ = std::move(map);
    // A cluster shows itself to be in etcd mode when its first member publishes its flags, before any is ready.
    if (record_.level() >= etcd_users_level && !has_etcd_flags(record_) && has_etcd_flags(*result.record)) {
      auto rules = std::make_shared<access_rules>(*access_);
      rules->adopt_etcd_users(writes);
      access_ = std::move(rules);
    }
    if (result.record->split().step() != record_.split().step())
      take_split_step(batch, c, *result.record->mutable_split());
    record_ = std::move(*result.record);
    if (programs_)
      programs_ = in_epoch(programs_, record_);
    ++record_version_;
    writes.put(std::string{store_keys::epoch}, record_.SerializeAsString());
  }
  return {c.id, result.code, payload{std::move(result.body)}};
}

outcome executor::change_access(const command_view& c, log_index index, std::size_t position,
                                store_batch& writes) {
  // Others may be looking at the rules as they are.
  auto next = std::make_shared<access_rules>(*access_);
  store_batch own;
  auto result = next->change(c.who, c.body, index, index.value * limits::batch_commands_max + position + 1,
                             own, record_.level());
  // Whole or not at all, in the store as in memory: else who starts again would know other rules.
  if (result.code == errc::ok) {
    access_ = std::move(next);
    for (const auto& op : own.ops()) {
      ENSURE(op.what != store_batch::op::kind::erase_range, "a change of users writes single rows");
      if (op.what == store_batch::op::kind::put)
        writes.put(op.key, op.value);
      else
        writes.erase(op.key);
    }
  }
  return {c.id, result.code, payload{std::move(result.body)}};
}

outcome executor::change_access_once(const command_view& c, log_index index, std::size_t position,
                                     store_batch& writes) {
  const auto identity = identity_of_change(c.body, record_.level());
  if (!identity || (access_->judged() && !access_->still(c.who)))
    return change_access(c, index, position, writes);
  auto stable = c;
  stable.key = "access";
  stable.body = identity->stable_bytes;
  // Before authorization, which the first execution may have changed: a deleted token has no owner any more.
  if (const auto known = once_.find(store_, c.idempotency))
    return known->again(c, idempotency_table::hash_of(stable));
  // A full table must not stand in the way of a revocation.
  if (auto refusal = once_.refuse_new(store_, c);
      refusal && (refusal->code != errc::overloaded || (access_->judged() && !access_->is_admin(c.who))))
    return std::move(*refusal);
  auto result = change_access(c, index, position, writes);
  if (result.code == errc::forbidden)
    return result;
  idempotency_table::record first{idempotency_table::hash_of(stable),
                                  {result.code, std::string{result.body.view()}, false}};
  if (result.code == errc::ok && !identity->repeat_error.empty())
    first.first = {errc::idempotency_mismatch, identity->repeat_error, false};
  once_.add(c.idempotency, std::move(first), record_.level(), store_, writes);
  return result;
}

std::optional<std::string> executor::refuse(const command_view& c) const {
  if (!access_->judged())
    return std::nullopt;
  if (c.kind == command_kind::open_session)
    // An edge's own has no sender: whoever sends through it is judged each time.
    return c.who.direct ? access_->refuse(c.who, {}) : std::nullopt;
  // Members of an older release reject such a command without checking permissions, and the outcomes must
  // agree.
  if (record_.level() < program_features_level)
    if (const auto* hooks = program_features::of(machine_); hooks != nullptr && hooks->uses_features(c))
      return access_->refuse(c.who, {});
  return access_->refuse(c.who, needs_of_command(machine_, c, record_.level()), requested_message(c.body));
}

void executor::name_shard(const shards::Shard& row) {
  group_ = group_id{row.group()};
  shard_name_ = "shard " + std::to_string(row.shard()) + " of the keyspace \"" + row.keyspace() + "\"";
}

void executor::replay(std::string_view body, epoch_id epoch, cursor at,
                      const std::optional<batch_digest>& first) {
  expected_ = first;
  static_cast<void>(apply(body, epoch, at, false));
  expected_.reset();
}

std::vector<outcome> executor::apply(std::string_view body, epoch_id epoch, cursor at, bool awaited) {
  auto commands = decode_commands(body);
  ENSURE(commands, "batch " + std::to_string(point_.next.value) + " cannot be read");
  if (cut_.phase() == cuts::State::HELD)
    std::erase_if(*commands, [](const command_view& c) { return cuts::is_paused(c.kind); });
  cut_commands_.clear();
  handler_failures_.clear();
  const auto index = point_.next;
  const auto record_version_before = record_version_;
  const execution_scope scope{execution_scope::kind::command, machine_.name(), {group_, index, shard_name_}};

  open_batch batch{*this, *commands};
  begin_record(batch);
  auto& writes = batch.writes;
  // From the first batch on it is in every snapshot.
  if (index == log_index{0} && record_.members_size() > 0)
    writes.put(std::string{store_keys::epoch}, record_.SerializeAsString());
  // Level 1 is release 22c6551, whose hashes do not cover this row.
  const auto unhashed = record_.level() == 1 ? writes.ops().size() : 0;
  if (index == log_index{0} && record_.users())
    access_->begin(writes);
  for (std::size_t i = 0; i < commands->size(); ++i)
    take_command(batch, i);
  // A step of a split restricts the enabled features, so those that this batch enables must see its writes.
  const auto has_split_step =
      batch.followed ? batch.followed->has_hook_writes : batch.runner.has_hook_writes();
  if (has_split_step && !batch.followed)
    enable_common_features(machine_, record_, batch.runner.run(batch.fresh, record_.level()));
  if (!batch.fresh.empty() || has_split_step)
    run_machine(batch, awaited);
  answer_duplicates(batch);
  for (std::size_t i = 0; i < commands->size(); ++i)
    if (const auto& who = (*commands)[i].who; who.direct && !who.name.empty())
      batch.results[i].only_for = who.name;
  sessions_.save(index, writes);
  once_.save(store_, writes);
  save_cut(batch);
  end_record(batch);
  if (!has_split_step && (index == log_index{0} || record_version_ != record_version_before)) {
    batch_state state{&batch.below, record_.level()};
    enable_common_features(machine_, record_, state);
    state.keep(writes, store_keys::machine);
  }

  const auto hash_long = record_.level() >= lane_hash_level ? hash_in_lanes : hash_bytes;
  const auto input = hash_long(point_.state_hash, body);
  auto hash = input;
  for (const auto& op : std::span{writes.ops()}.subspan(unhashed))
    hash = hash_long(hash_bytes(hash, op.key), op.value);
  digest_ = {input, hash};
  if (expected_ && digest_.contradicts(*expected_))
    throw replay_mismatch{scope.summary()};
  point_ = {index.next(), epoch, at, hash};
  writes.put(std::string{store_keys::applied}, encode(point_));
  if (const auto failed = store_.write(writes, point_.next))
    fatal_storage_error(failed->message);
  once_.end_batch();
  return std::move(batch.results);
}

void executor::take_command(open_batch& batch, std::size_t position) {
  const auto& c = batch.commands[position];
  auto& result = batch.results[position];
  result.id = c.id;
  if (c.kind == command_kind::open_session)
    result = open_session(c, batch.index, position);
  else if (c.kind == command_kind::change_cluster)
    result = change_cluster(batch, c);
  else if (c.kind == command_kind::cut)
    result = take_cut_command(c, batch.index);
  else if (c.kind == command_kind::program)
    programs_ = after_program_command(programs_, c.body, record_);
  else if (c.kind == command_kind::key_expiry)
    take_expiry_step(batch, c);
  else if (c.kind == command_kind::node && record_.ended())
    result = refusal_after_end(c.id, record_);
  else if (c.kind == command_kind::node)
    batch.add_fresh(position);
  else if (is_shard_ && c.kind != command_kind::machine)
    result = {c.id, errc::invalid_command, payload{"a shard has no users and no shard map"}};
  // Not even the session's window moves for somebody else.
  else if (checks_owners() && sessions_.is_others(c.id.session, c.who))
    result.code = errc::session_expired;
  else
    take_session_command(batch, position);
}

void executor::take_expiry_step(open_batch& batch, const command_view& c) {
  // The children of a split copy the keys at any time after its seal.
  if (record_.level() < timed_keys_level || record_.ended())
    return;
  if (c.body == response_erasure::step)
    erased_.take_step(store_, batch.index, sessions_, batch.writes);
  else
    once_.take_step(c.body);
}

std::optional<outcome> executor::repeat_of(const command_view& c) const {
  auto known = once_.find(store_, c.idempotency);
  if (!known)
    return std::nullopt;
  response_erasure::hide(store_, *known);
  return known->again(c, retry_hash(c));
}

void executor::hide_exception(const open_batch& batch, const command_view& c, outcome& result) {
  if (!c.who.is_checked || c.who.is_admin || record_.level() < timed_keys_level ||
      !is_for_actors(machine_, c) || failure_texts::is_of_crash(result.body.view()))
    return;
  const auto reference = std::to_string(group_.value) + '-' + std::to_string(batch.index.value);
  handler_failures_.push_back("a command has failed, with the reference " + reference + ": " +
                              std::string{result.body.view()});
  result.body = payload{failure_texts::hidden(reference)};
}

outcome executor::open_session(const command_view& c, log_index index, std::size_t position) {
  if (record_.ended())
    return refusal_after_end(c.id, record_);
  if (auto why = refuse(c))
    return {c.id, errc::forbidden, payload{std::move(*why)}};
  std::string id;
  put_little(id, sessions_.open(index, position, record_.sessions_from(), sessions::owner_of(c.who)).value);
  return {c.id, errc::ok, payload{std::move(id)}};
}

outcome executor::take_cut_command(const command_view& c, log_index index) {
  cuts::Command step;
  if (record_.level() < cuts::level || !step.ParseFromString(std::string{c.body}))
    return {c.id, errc::invalid_command, {}};
  cut_.set_group(group_.value);
  cut_.set_has_children(record_.split().first_child() != 0);
  cuts::execute(cut_, cut_commands_.emplace_back(std::move(step)), index);
  return {c.id, errc::ok, payload{cut_.SerializeAsString()}};
}

void executor::save_cut(open_batch& batch) {
  if (cut_commands_.empty())
    return;
  // The rest of the batch may have changed the map, and belongs to the view.
  if (cuts::is_held_from(cut_, batch.index.next()))
    cut_.set_layout(cuts::layout_of(*shards_));
  batch.writes.put(std::string{store_keys::cut}, cut_.SerializeAsString());
}

void executor::take_session_command(open_batch& batch, std::size_t position) {
  const auto& c = batch.commands[position];
  auto& result = batch.results[position];
  switch (sessions_.check(c, batch.index)) {
  case sessions::verdict::execute:
    if (auto decided = c.kind == command_kind::shard_map ? change_map(c, batch.index, batch.writes)
                       : c.kind == command_kind::access  ? take_access_command(batch, position)
                                                         : take_machine_command(batch, position)) {
      result = std::move(*decided);
      remember(result, batch.index);
    }
    break;
  case sessions::verdict::running:
    batch.running.push_back(position);
    break;
  case sessions::verdict::repeat:
    result = sessions_.find(c.id)->again(c.id);
    break;
  case sessions::verdict::refuse:
    result.code = errc::session_expired;
    break;
  }
}

std::optional<outcome> executor::take_access_command(open_batch& batch, std::size_t position) {
  const auto& c = batch.commands[position];
  if (record_.level() < strict_access_level || c.idempotency.empty())
    return change_access(c, batch.index, position, batch.writes);
  if (!batch.keys.contains(idempotency_table::without_mark(c.idempotency)))
    return change_access_once(c, batch.index, position, batch.writes);
  batch.again.push_back(position);
  return std::nullopt;
}

std::optional<outcome> executor::take_machine_command(open_batch& batch, std::size_t position) {
  const auto& c = batch.commands[position];
  if ((c.done_below & chained_bit) != 0 && !sessions_.has_predecessor(c.id))
    return outcome{c.id, errc::out_of_order, {}};
  // Remembered like any other outcome: a repeat is told the same, whatever has changed since.
  const auto is_admin = access_->judged() && access_->is_admin(c.who);
  const auto is_judged = access_->judged() && !is_admin;
  if (auto why = is_judged ? deny(batch, position, false) : std::nullopt)
    return outcome{c.id, errc::forbidden, payload{std::move(*why)}};
  if (!c.idempotency.empty()) {
    if (auto first = repeat_of(c))
      return first;
    if (batch.keys.contains(idempotency_table::without_mark(c.idempotency))) {
      batch.again.push_back(position);
      return std::nullopt;
    }
  }
  if (record_.ended())
    return refusal_after_end(c.id, record_);
  if (is_judged && record_.level() >= strict_access_level)
    if (auto why = deny(batch, position, true))
      return outcome{c.id, errc::forbidden, payload{std::move(*why)}};
  if (!c.idempotency.empty()) {
    if (auto refusal = once_.refuse_new(store_, c))
      return refusal;
    batch.keys.insert(idempotency_table::without_mark(c.idempotency));
  }
  batch.add_fresh(position);
  auto& who = batch.fresh.back().who;
  who.is_admin = is_admin || (is_shard_ && who.generation == admin_generation);
  who.is_checked =
      is_shard_ ? !who.name.empty() && who.generation != unchecked_generation : access_->judged();
  if (who.generation == unchecked_generation || who.generation == admin_generation)
    who.generation = 0;
  if (!checks_owners())
    who = {};
  return std::nullopt;
}

std::optional<std::string> executor::deny(open_batch& batch, std::size_t position, bool is_in_state) {
  if (batch.followed)
    return batch.followed->denial_of(position, is_in_state);
  const auto& c = batch.commands[position];
  const std::function<const store_view*()> state_so_far = [&] {
    return &batch.runner.run(batch.fresh, record_.level());
  };
  auto why = is_in_state
                 ? access_->refuse_in_state(c.who, needs_in_state(machine_, c, state_so_far, record_.level()))
                 : refuse(c);
  if (why && batch.record)
    batch.record->add_denial(position, is_in_state, *why);
  return why;
}

void executor::keep_machine_writes(open_batch& batch) {
  const auto before = batch.writes.ops().size();
  if (batch.followed)
    batch.writes.append(std::move(batch.followed->writes));
  else
    batch.runner.run(batch.fresh, record_.level()).keep(batch.writes, store_keys::machine);
  if (!batch.followed && !batch.guard)
    return;
  const auto own = std::span{batch.writes.ops()}.subspan(before);
  had_effects_ = machine_extensions::of(machine_).runs_actors() &&
                 std::ranges::any_of(own, [](const store_batch::op& op) {
                   return op.what == store_batch::op::kind::put && is_effect_row(op.key);
                 });
  if (!batch.record)
    return;
  batch.record->add_writes(own);
  if (batch.runner.has_hook_writes())
    batch.record->add_hook_writes();
}

void executor::run_machine(open_batch& batch, bool awaited) {
  const auto& fresh = batch.fresh;
  if (!batch.followed) {
    batch_notes notes{awaited};
    batch.runner.run(fresh, std::max(record_.level(), 1U));
    notes.write();
  }
  auto& run = batch.followed ? batch.followed->run : batch.runner.results();
  // A record has another number of results only if this replica's state is damaged. The hashes then show that.
  run.results.resize(fresh.size(), {{errc::corrupt, {}}});
  if (batch.record)
    batch.record->add_results(run);
  thrown_ += run.thrown;
  std::size_t shown_bytes = 0;
  const auto bodies = awaited ? joined_bodies(run) : payload{};
  byte_reader next_body{bodies.view()};
  for (std::size_t i = 0; i < fresh.size(); ++i) {
    auto& [answer, thrown] = run.results[i];
    auto& result = batch.results[batch.places[i]];
    result.code = answer.code;
    if (awaited && answer.body.size() <= joined_body_bytes_max)
      result.body = bodies.slice(next_body.take(answer.body.size()));
    else if (awaited || thrown)
      result.body = payload{answer.body};
    if (thrown)
      hide_exception(batch, fresh[i], result);
    if (fresh[i].kind == command_kind::node && is_for_actors(machine_, fresh[i])) {
      if (effect_wire::TurnReport report; report.ParseFromString(answer.shown))
        std::ranges::copy(report.failures(), std::back_inserter(handler_failures_));
      if (programs_ && !answer.body.empty())
        receipts_.push_back(batch.places[i]);
    }
    const auto shown = answer.more || !answer.shown.empty();
    shown_bytes += answer.shown.size();
    if (awaited && shown && !answer.more && shown_bytes <= limits::shown_of_batch_max)
      result.shown = payload{std::move(answer.shown)};
    else
      result.shown_before = shown;
    if (fresh[i].kind == command_kind::node)
      continue;
    // An exception's text may be the standard library's, which differs between builds: the state must not.
    if (thrown && !(programs_ && failure_texts::is_of_crash(answer.body)))
      answer.body = thrown_earlier;
    if (!fresh[i].idempotency.empty() && is_final(fresh[i], answer, thrown)) {
      const auto has_subject =
          record_.level() >= timed_keys_level && !answer.body.empty() && is_for_actors(machine_, fresh[i]);
      once_.add(fresh[i].idempotency,
                {retry_hash(fresh[i]),
                 {answer.code, answer.body, shown},
                 std::string{has_subject ? fresh[i].key : ""},
                 batch.index},
                record_.level(), store_, batch.writes);
    }
    sessions_.record(result.id, batch.index, {answer.code, std::move(answer.body), shown});
  }
  keep_machine_writes(batch);
}

std::uint64_t executor::retry_hash(command_view c) const {
  const auto body = record_.level() >= envelope_options_level
                        ? machine_extensions::of(machine_).without_trace(c, 0)
                        : std::nullopt;
  if (body)
    c.body = *body;
  return idempotency_table::hash_of(c);
}

bool executor::is_final(const command_view& c, const machine_answer& answer, bool thrown) const {
  // No handler has run, and the command may be valid after an upgrade.
  if (answer.code == errc::invalid_command && !thrown && record_.level() >= actor_lifecycle_level)
    return !is_for_actors(machine_, c);
  // The instance's successor may repeat the command.
  const auto is_fenced = record_.level() >= fences_level && answer.code == errc::precondition_failed &&
                         answer.body == stale_instance_text;
  return answer.code != errc::overloaded && !is_fenced;
}

void executor::answer_duplicates(open_batch& batch) {
  for (const auto i : batch.again) {
    const auto& c = batch.commands[i];
    if (auto first = repeat_of(c))
      batch.results[i] = std::move(*first);
    else
      batch.results[i].code = errc::overloaded;
    remember(batch.results[i], batch.index);
  }
  for (const auto i : batch.running) {
    auto& result = batch.results[i];
    // Twice in one batch: both get the one outcome.
    if (const auto* known = sessions_.find(result.id))
      result = known->again(result.id);
    else
      result.code = errc::session_expired;
  }
}

void executor::remember(const outcome& result, log_index index) {
  sessions_.record(result.id, index, {result.code, std::string{result.body.view()}, result.shown_before});
}

}  // namespace quorate
