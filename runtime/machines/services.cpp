// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/services.hpp"

#include "actors/cached_view.hpp"
#include "actors/ensure.hpp"
#include "actors/joined_key.hpp"

#include <algorithm>
#include <string>

namespace quorate {

namespace {

machine_answer unknown(std::string_view bytes) {
  if (bytes.empty())
    return {errc::invalid_command, "A command or query begins with the number of its service."};
  return {errc::invalid_command,
          "This cluster has no service " + std::to_string(static_cast<service_id>(bytes.front())) + "."};
}

/// The rows behind one byte of a view.
template <class Base>
class part_of : public Base {
public:
  part_of(service_id id, const store_view& whole) : id_(static_cast<char>(id)), whole_(whole) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return whole_.get(joined_key{{&id_, 1}, key}.view());
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return whole_.get_many(all(keys));
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    whole_.scan(full(from), end(to),
                [&](std::string_view key, std::string_view value) { return pair(key.substr(1), value); });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    auto found = whole_.last(full(from), full(upto));
    if (found)
      found->first.erase(0, 1);
    return found;
  }

protected:
  void add_id(std::string& key) const { key.insert(key.begin(), id_); }
  [[nodiscard]] std::string full(std::string_view key) const {
    std::string out;
    out.reserve(1 + key.size());
    out.push_back(id_);
    out += key;
    return out;
  }
  /// Of a range; where that is the end of all, the next service begins there.
  [[nodiscard]] std::string end(std::string_view to) const {
    if (!to.empty())
      return full(to);
    return id_ == '\xff' ? std::string{} : std::string(1, static_cast<char>(id_ + 1));
  }
  [[nodiscard]] std::vector<std::string> all(std::span<const std::string> keys) const {
    std::vector<std::string> out;
    out.reserve(keys.size());
    for (const auto& key : keys)
      out.push_back(full(key));
    return out;
  }

private:
  char id_;
  const store_view& whole_;
};

class service_state final : public part_of<machine_state> {
public:
  service_state(service_id id, machine_state& whole) : part_of{id, whole}, whole_(whole) {}
  void put(std::string key, std::string value) override {
    add_id(key);
    whole_.put(std::move(key), std::move(value));
  }
  void erase(std::string key) override { whole_.erase(full(key)); }
  void erase_range(std::string from, std::string to) override { whole_.erase_range(full(from), end(to)); }
  void prefetch(std::vector<std::string> keys) override {
    for (auto& key : keys)
      add_id(key);
    whole_.prefetch(std::move(keys));
  }
  [[nodiscard]] std::uint32_t level() const override { return whole_.level(); }

private:
  machine_state& whole_;
};

service_id id_of(const command_view& c) {
  return static_cast<service_id>(c.body.front());
}

bool service_has_rows(const store_view& part) {
  auto found = false;
  part.scan({}, {}, [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  return found;
}

failure refusal_of_service(service_id id, failure refusal) {
  if (id >= own_services_from)
    refusal.message = "service " + std::to_string(id) + ": " + refusal.message;
  return refusal;
}

}  // namespace

services::services(list machines) : machines_(std::move(machines)) {
  for (const auto& [id, machine] : machines_)
    interfaces_[id] = {id, &admission_hooks::in(*machine), &of(*machine)};
}

bool services::all_for_one(std::span<const command_view> commands) const {
  const auto same = [&](const command_view& c) {
    return !c.body.empty() && c.body.front() == commands.front().body.front();
  };
  return !commands.empty() && std::ranges::all_of(commands, same) &&
         machines_.contains(id_of(commands.front()));
}

void services::apply_own(log_index index, service_id id, std::span<const command_view> commands,
                         machine_state& state, std::vector<machine_answer>& answers) {
  std::vector<command_view> own(commands.begin(), commands.end());
  for (auto& c : own)
    c.body.remove_prefix(1);
  service_state part{id, state};
  const auto& machine = machines_.at(id);
  machine->apply(index, own, part, answers);
  if (answers.size() != own.size())
    throw std::runtime_error{"the service " + std::string{machine->name()} + " has given " +
                             std::to_string(answers.size()) + " answers to " + std::to_string(own.size()) +
                             " commands"};
}

void services::apply(log_index index, std::span<const command_view> commands, machine_state& state,
                     std::vector<machine_answer>& answers) {
  if (answers.empty() && all_for_one(commands)) {
    apply_own(index, id_of(commands.front()), commands, state, answers);
    return;
  }
  const auto first = answers.size();
  answers.resize(first + commands.size());
  std::map<service_id, std::vector<std::size_t>> places;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (commands[i].body.empty() || !machines_.contains(id_of(commands[i])))
      answers[first + i] = unknown(commands[i].body);
    else
      places[id_of(commands[i])].push_back(i);
  }
  std::vector<command_view> own;
  std::vector<machine_answer> made;
  for (const auto& [id, list] : places) {
    own.clear();
    made.clear();
    for (const auto i : list)
      own.push_back(commands[i]);
    apply_own(index, id, own, state, made);
    for (std::size_t i = 0; i < list.size(); ++i)
      answers[first + list[i]] = std::move(made[i]);
  }
}

std::vector<event_rows> services::events() const {
  std::vector<event_rows> out;
  for (const auto& [id, machine] : machines_)
    for (const auto& rows : machine->events()) {
      const std::string own(1, static_cast<char>(id));
      out.push_back({id, own + rows.prefix, rows.expand, rows.expand_if.empty() ? "" : own + rows.expand_if});
      out.back().hide_foreign = rows.hide_foreign;
      out.back().expansion_version = rows.expansion_version.empty() ? "" : own + rows.expansion_version;
    }
  return out;
}

void services::run_in_shard(std::uint32_t shards) {
  for (const auto& [id, machine] : machines_)
    if (auto* aware = dynamic_cast<shard_aware*>(machine.get()))
      aware->run_in_shard(shards);
}

void services::set_shard(std::string_view keyspace, std::uint32_t shard) {
  for (const auto& [id, machine] : machines_)
    if (auto* aware = dynamic_cast<shard_aware*>(machine.get()))
      aware->set_shard(keyspace, shard);
}

status services::check_split(const store_view& state) const {
  for (const auto& [id, machine] : machines_) {
    const part_of<store_view> part{id, state};
    const auto* aware = dynamic_cast<const shard_aware*>(machine.get());
    auto refusal = aware != nullptr ? aware->check_split(part) : shard_aware::check_split(part);
    if (refusal && service_has_rows(part))
      return refusal_of_service(id, std::move(*refusal));
  }
  return {};
}

status services::check_clients_for_split(const store_view& state) const {
  for (const auto& [id, machine] : machines_)
    if (const auto* aware = dynamic_cast<const shard_aware*>(machine.get()))
      if (auto refusal = aware->check_clients_for_split(part_of<store_view>{id, state}))
        return refusal_of_service(id, std::move(*refusal));
  return {};
}

status services::prepare_split(machine_state& state) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    const auto* aware = dynamic_cast<const shard_aware*>(machine.get());
    if (auto refusal = aware != nullptr ? aware->prepare_split(part) : shard_aware::check_split(part)) {
      cancel_split(state);
      return refusal_of_service(id, std::move(*refusal));
    }
  }
  return {};
}

void services::cancel_split(machine_state& state) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    if (const auto* aware = dynamic_cast<const shard_aware*>(machine.get()))
      aware->cancel_split(part);
  }
}

void services::inherit(machine_state& state, std::uint32_t earlier_shards) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    // A service with rows has accepted already. Another check could depend on this member's program.
    if (const auto* aware = dynamic_cast<const shard_aware*>(machine.get());
        aware != nullptr && (service_has_rows(part) || !aware->check_split(part)))
      aware->inherit(part, earlier_shards);
  }
}

bool services::needs_pruning(const store_view& state) const {
  return std::ranges::any_of(machines_, [&](const auto& service) {
    const auto* aware = dynamic_cast<const shard_aware*>(service.second.get());
    return aware != nullptr && aware->needs_pruning(part_of<store_view>{service.first, state});
  });
}

void services::prune(machine_state& state) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    if (const auto* aware = dynamic_cast<const shard_aware*>(machine.get());
        aware != nullptr && aware->needs_pruning(part))
      aware->prune(part);
  }
}

void services::go_on_from_earlier(machine_state& state) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    machine->go_on_from_earlier(part);
  }
}

void services::skip_past(machine_state& state, std::uint64_t floor) const {
  for (const auto& [id, machine] : machines_) {
    service_state part{id, state};
    machine->skip_past(part, floor);
  }
}

bool services::frees_space(const command_view& command) const {
  const auto found = command.body.empty() ? machines_.end() : machines_.find(id_of(command));
  if (found == machines_.end())
    return false;
  auto own = command;
  own.body.remove_prefix(1);
  return found->second->frees_space(own);
}

std::vector<machine_clock> services::clocks(const store_view& state) const {
  std::vector<machine_clock> out;
  for (const auto& [id, machine] : machines_)
    for (auto clock : machine->clocks(part_of<store_view>{id, state})) {
      clock.service = id;
      out.push_back(clock);
    }
  return out;
}

std::vector<std::pair<std::string, double>> services::figures(const store_view& state) const {
  std::vector<std::pair<std::string, double>> out;
  for (const auto& [id, machine] : machines_)
    std::ranges::move(machine->figures(part_of<store_view>{id, state}), std::back_inserter(out));
  return out;
}

std::string services::move_clock(const machine_clock& from, std::uint64_t ms, node_id by) const {
  const auto found = machines_.find(from.service);
  if (found == machines_.end())
    return {};
  return std::string(1, static_cast<char>(from.service)) + found->second->move_clock(from, ms, by);
}

namespace {

std::vector<access_need> of_service(service_id id, std::vector<access_need> needs) {
  for (auto& need : needs)
    need.service = id;
  return needs;
}

}  // namespace

std::vector<access_need> services::needs(const command_view& command) const {
  const auto found = command.body.empty() ? machines_.end() : machines_.find(id_of(command));
  // What is for nobody is refused by `apply`.
  if (found == machines_.end())
    return {};
  auto own = command;
  own.body.remove_prefix(1);
  return of_service(found->first, found->second->needs(own));
}

std::vector<access_need> services::needs_to_ask(std::string_view request) const {
  const auto found =
      request.empty() ? machines_.end() : machines_.find(static_cast<service_id>(request.front()));
  if (found == machines_.end())
    return {};
  return of_service(found->first, found->second->needs_to_ask(request.substr(1)));
}

std::vector<access_need> services::needs_in_state(const command_view& command,
                                                  const store_view& state) const {
  const auto found = command.body.empty() ? machines_.end() : machines_.find(id_of(command));
  if (found == machines_.end())
    return {};
  auto own = command;
  own.body.remove_prefix(1);
  return of_service(found->first,
                    found->second->needs_in_state(own, part_of<store_view>{found->first, state}));
}

services::addressed_command services::addressed(const command_view& command) const {
  auto own = unwrapped(command);
  const auto found = own.body.empty() ? interfaces_.end() : interfaces_.find(id_of(own));
  if (found == interfaces_.end())
    return {};
  own.body.remove_prefix(1);
  return {found->second, own};
}

status services::check_on_arrival(const command_view& command) const {
  const auto to = addressed(command);
  return to.hooks != nullptr ? to.hooks->check_on_arrival(to.own) : std::nullopt;
}

std::optional<std::vector<access_need>> services::revised_needs(const command_view& command,
                                                                std::uint32_t level) const {
  const auto to = addressed(command);
  auto needs = to.hooks != nullptr ? to.hooks->revised_needs(to.own, level) : std::nullopt;
  return needs ? std::optional{of_service(to.service, std::move(*needs))} : std::nullopt;
}

std::optional<std::vector<access_need>> services::revised_needs_in_state(const command_view& command,
                                                                         const store_view& state,
                                                                         std::uint32_t level) const {
  const auto to = addressed(command);
  if (to.hooks == nullptr)
    return std::nullopt;
  auto needs = to.hooks->revised_needs_in_state(to.own, part_of<store_view>{to.service, state}, level);
  return needs ? std::optional{of_service(to.service, std::move(*needs))} : std::nullopt;
}

std::optional<machine_answer> services::answer_instead_of_denial(std::string_view request,
                                                                 const principal_view& who,
                                                                 const permission_test& may,
                                                                 const store_view& state) const {
  const auto found =
      request.empty() ? machines_.end() : machines_.find(static_cast<service_id>(request.front()));
  if (found == machines_.end())
    return std::nullopt;
  const auto may_in_service = [&](std::vector<access_need> needs) {
    return may(of_service(found->first, std::move(needs)));
  };
  return admission_hooks::in(*found->second)
      .answer_instead_of_denial(request.substr(1), who, may_in_service,
                                part_of<store_view>{found->first, state});
}

audit_subject services::subject_of(const command_view& command, const store_view& state) const {
  const auto to = addressed(command);
  if (to.hooks == nullptr)
    return {};
  auto subject = to.hooks->subject_of(to.own, part_of<store_view>{to.service, state});
  subject.keys = of_service(to.service, std::move(subject.keys));
  return subject;
}

const partial_access* services::hooks_of(service_id service) const {
  const auto found = machines_.find(service);
  return found == machines_.end() ? nullptr : dynamic_cast<const partial_access*>(found->second.get());
}

std::optional<std::vector<access_need>> services::alternative_needs_to_ask(std::string_view request,
                                                                           const principal_view& who,
                                                                           const store_view& state) const {
  const auto id = request.empty() ? service_id{0} : static_cast<service_id>(request.front());
  const auto* hooks = request.empty() ? nullptr : hooks_of(id);
  if (hooks == nullptr)
    return std::nullopt;
  auto needs = hooks->alternative_needs_to_ask(request.substr(1), who, part_of<store_view>{id, state});
  return needs ? std::optional{of_service(id, std::move(*needs))} : std::nullopt;
}

partial_access::event_redactor services::redactor_of(service_id service) const {
  const auto* hooks = hooks_of(service);
  return hooks == nullptr ? nullptr : hooks->redactor_of(0);
}

machine_answer services::query(std::string_view request, const store_view& view) const {
  const auto found =
      request.empty() ? machines_.end() : machines_.find(static_cast<service_id>(request.front()));
  if (found == machines_.end())
    return unknown(request);
  const part_of<store_view> part{found->first, view};
  auto* caches = cached_view::cache_of<std::map<service_id, std::any>>(view);
  return found->second->query(request.substr(1),
                              cached_view{part, caches != nullptr ? &(*caches)[found->first] : nullptr});
}

std::optional<event_window> services::retained_events(service_id service, const store_view& state) const {
  return interfaces_.at(service).extensions->retained_events(service, part_of<store_view>{service, state});
}

bool services::awaits_conversion(service_id service, const store_view& state, std::uint32_t level) const {
  return interfaces_.at(service).extensions->awaits_conversion(service, part_of<store_view>{service, state},
                                                               level);
}

bool services::is_built_in() const {
  return std::ranges::all_of(machines_, [](const auto& one) { return of(*one.second).is_built_in(); });
}

bool services::calls_user_code(const command_view& command) const {
  const auto to = addressed(command);
  return to.hooks != nullptr && to.extensions->calls_user_code(to.own);
}

bool services::is_quick(const command_view& command) const {
  const auto to = addressed(command);
  return to.hooks == nullptr || to.extensions->is_quick(to.own);
}

std::optional<std::string> services::user_query_type(std::string_view request) const {
  const auto found =
      request.empty() ? machines_.end() : machines_.find(static_cast<service_id>(request.front()));
  auto type = found == machines_.end()
                  ? std::nullopt
                  : interfaces_.at(found->first).extensions->user_query_type(request.substr(1));
  if (type)
    type->push_back(request.front());
  return type;
}

bool services::may_interrupt_query(std::string_view request) const {
  const auto found =
      request.empty() ? machines_.end() : machines_.find(static_cast<service_id>(request.front()));
  return found != machines_.end() &&
         interfaces_.at(found->first).extensions->may_interrupt_query(request.substr(1));
}

std::optional<std::uint64_t> services::clock_horizon(service_id service, const store_view& state) const {
  return interfaces_.at(service).extensions->clock_horizon(service, part_of<store_view>{service, state});
}

std::optional<std::uint64_t> services::next_deadline(service_id service, const store_view& state,
                                                     std::uint32_t level) const {
  return interfaces_.at(service).extensions->next_deadline(service, part_of<store_view>{service, state},
                                                           level);
}

std::string services::skip_clock(const machine_clock& from, std::uint64_t to_ms, std::uint64_t rest_until_ms,
                                 node_id by) const {
  return std::string(1, static_cast<char>(from.service)) +
         of(*machines_.at(from.service)).skip_clock(from, to_ms, rest_until_ms, by);
}

std::string services::move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                             std::uint64_t lead_ms, node_id by) const {
  return std::string(1, static_cast<char>(from.service)) +
         of(*machines_.at(from.service)).move_clock_and_horizon(from, ms, lead_ms, by);
}

namespace {

struct owned_part final : part_of<store_view> {
  owned_part(service_id id, std::shared_ptr<const store_view> whole)
      : part_of{id, *whole}, owner(std::move(whole)) {}
  std::shared_ptr<const store_view> owner;
};

}  // namespace

std::unique_ptr<machine_state> state_of_service(machine_state& whole, service_id id) {
  return std::make_unique<service_state>(id, whole);
}

std::shared_ptr<const store_view> view_of_service(std::shared_ptr<const store_view> whole, service_id id) {
  return std::make_shared<owned_part>(id, std::move(whole));
}

}  // namespace quorate
