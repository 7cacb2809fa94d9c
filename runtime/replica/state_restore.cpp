// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/state_restore.hpp"

#include "runtime/access/rows.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate::state_restore {

namespace {

/// Follows the index in the placeholder's row. Older versions read only the index.
constexpr std::string_view dropped_mark = "dropped";

std::optional<wire::Epoch> parse_epoch(const std::optional<std::string>& row) {
  wire::Epoch epoch;
  return row && epoch.ParseFromString(*row) ? std::optional{std::move(epoch)} : std::nullopt;
}

std::optional<std::string> find_row(const rows& all, std::string_view key) {
  const auto found = all.find(key);
  return found == all.end() ? std::nullopt : std::optional{found->second};
}

}  // namespace

log_index lowest_usable_index(const journal_view& replica_journal) {
  // The protocol may have forgotten everything below what the replica has announced as durable.
  const auto mark = replica_journal.get(replica_rows::mark);
  log_index announced{mark ? byte_reader{*mark}.big<std::uint64_t>() : 0};
  if (const auto forced = parse_epoch(replica_journal.get(replica_rows::forced)))
    announced = std::max(announced, log_index{forced->start()});
  std::optional<log_index> first;
  replica_journal.scan(log_rows::prefix, log_rows::end, [&](journal_row&& row) {
    first = log_rows::index_of(row);
    return false;
  });
  const auto log_reaches_it =
      first && (*first >= announced || replica_journal.get(log_rows::key(log_index{announced.value - 1})));
  return log_reaches_it ? *first : announced;
}

std::vector<std::pair<std::string, std::string>> salvaged_ranges() {
  const auto only = [](std::string_view key) { return std::pair{std::string{key}, std::string{key} + '\0'}; };
  return {only(store_keys::applied),
          only(store_keys::epoch),
          only(store_keys::placeholder),
          {std::string{access_rows::all}, std::string{access_rows::past}}};
}

wire::Epoch newest_epoch(const std::optional<rows>& salvaged, const journal_view& replica_journal,
                         const wire::Hello& bootstrap) {
  wire::Epoch newest;
  *newest.mutable_members() = bootstrap.founding().members();
  newest.set_users(bootstrap.founding().users());
  newest.set_protocol(bootstrap.founding().protocol());
  // Of two records of one epoch the later one here wins: only the state has the observers that were added since.
  const auto consider = [&](const std::optional<wire::Epoch>& epoch) {
    if (epoch && epoch->members_size() > 0 && epoch->number() >= newest.number())
      newest = *epoch;
  };
  consider(bootstrap.epoch());
  consider(parse_epoch(replica_journal.get(replica_rows::forced)));
  replica_journal.scan(replica_rows::own_epoch, store_keys::end_of(replica_rows::own_epoch),
                       [&](journal_row&& row) {
                         consider(parse_epoch(row.value.substr(std::min(row.value.size(), sizeof(cursor)))));
                         return true;
                       });
  if (salvaged)
    consider(parse_epoch(find_row(*salvaged, store_keys::epoch)));
  return newest;
}

store_batch placeholder(log_index lowest, const wire::Epoch& epoch, const std::optional<rows>& salvaged) {
  store_batch out;
  out.put(std::string{store_keys::placeholder}, ordered_key(lowest.value));
  out.put(std::string{store_keys::epoch}, epoch.SerializeAsString());
  for (const auto& [key, value] : salvaged.value_or(rows{}))
    if (key.starts_with(store_keys::access))
      out.put(key, value);
  return out;
}

store_batch dropping(const store_view& state, log_index next, const wire::Epoch& epoch) {
  rows access;
  state.scan(access_rows::all, access_rows::past,
             [&](std::string_view key, std::string_view value) { return access.emplace(key, value).second; });
  store_batch out;
  out.erase_range({}, "\xff");  // every key begins with a letter
  const auto kept = placeholder(next, epoch, std::optional{std::move(access)});
  for (const auto& op : kept.ops())
    out.put(op.key, op.key == store_keys::placeholder ? op.value + std::string{dropped_mark} : op.value);
  return out;
}

bool was_dropped(const store_view& state) {
  return state.get(store_keys::placeholder).value_or("").ends_with(dropped_mark);
}

std::optional<log_index> awaited_index(const store_view& state) {
  const auto row = state.get(store_keys::placeholder);
  return row ? std::optional{log_index{byte_reader{*row}.big<std::uint64_t>()}} : std::nullopt;
}

bool has_lost_writes(const rows& salvaged, log_index lowest) {
  const auto point = decode_applied_point(find_row(salvaged, store_keys::applied).value_or(""));
  return !salvaged.contains(store_keys::placeholder) && point.value_or(applied_point{}).next < lowest;
}

}  // namespace quorate::state_restore
