// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_log.hpp"

#include "actors/limits.hpp"
#include "protocols/quorum.hpp"

#include <charconv>

namespace quorate::testing {

namespace {

constexpr std::string_view command_marker = "<command ";

void find_commands(std::string_view value, const std::optional<batch_ref>& batch,
                   std::vector<std::uint64_t>& numbers) {
  for (auto bytes : {value, batch ? batch->body.view() : std::string_view{}})
    for (auto at = bytes.find(command_marker); at != std::string_view::npos;
         at = bytes.find(command_marker)) {
      bytes.remove_prefix(at + command_marker.size());
      std::from_chars(bytes.data(), bytes.data() + bytes.size(), numbers.emplace_back(UINT64_MAX));
    }
}

std::string_view changed_field(const command& sent, const command_view& found) {
  const principal who{std::string{found.who.name}, found.who.generation, found.who.token, found.who.direct};
  const std::initializer_list<std::pair<std::string_view, bool>> fields{
      {"id", sent.id == found.id},
      {"done_below", sent.done_below == found.done_below},
      {"kind", sent.kind == found.kind},
      {"key", sent.key == found.key},
      {"body", sent.body.view() == found.body},
      {"idempotency", sent.idempotency == found.idempotency},
      {"who", sent.who == who},
      {"time_ms", sent.time_ms == found.time_ms}};
  for (const auto& [name, is_equal] : fields)
    if (!is_equal)
      return name;
  return {};
}

std::string delivery_text(const delivered& one) {
  return "batch " + text(one.value.id) + " of " + std::to_string(one.value.body.size()) +
         " bytes at cursor " + std::to_string(one.at.value);
}

}  // namespace

command contract_log::make_command(prng& random, std::size_t padding) {
  const auto number = commands_.size();
  command fresh;
  fresh.id = {session_id{random.between(1, 3) << 33}, sequence{number}};
  fresh.body =
      payload{std::string{command_marker} + std::to_string(number) + ">" + std::string(padding, '\0')};
  fresh.done_below = random.below((waiting_.empty() ? number : waiting_.begin()->first) + 1);
  if (random.chance(50)) {
    fresh.kind = random.chance(50) ? command_kind::access : command_kind::machine;
    fresh.key = "\xff key";
    fresh.idempotency = std::to_string(number);
    fresh.who = {"user/alice", random.next(), random.next(), random.chance(50)};
    fresh.time_ms = random.next();
  }
  commands_.push_back({fresh});
  return fresh;
}

void contract_log::proposed(node_id at, const command& wanted) {
  commands_.at(wanted.id.number.value).is_withdrawn = false;
  waiting_[wanted.id.number.value] = at;
}

void contract_log::withdrawn(node_id at, const command_id& id) {
  auto& known = commands_.at(id.number.value);
  if (known.is_ordered)
    result_.fail("refusal", text(at) + " withdraws command " + text(id) + ", which is already ordered");
  known.is_withdrawn = true;
  waiting_.erase(id.number.value);
}

void contract_log::crashed(node_id at) {
  std::erase_if(waiting_, [&](const auto& one) { return one.second == at; });
}

void contract_log::check_id(node_id at, const batch_id& id, const payload& body) {
  if (batches_.emplace(id, body).first->second != body)
    result_.fail("batch ids",
                 text(at) + " has other bytes under the ID " + text(id) + " than an earlier batch");
}

std::vector<std::uint64_t> contract_log::written(node_id at, const std::vector<journal_op>& ops) {
  std::vector<std::uint64_t> numbers;
  for (const auto& op : ops) {
    if (op.batch)
      check_id(at, op.batch->id, op.batch->body);
    find_commands(op.value, op.batch, numbers);
  }
  std::erase_if(numbers, [&](auto number) { return number >= commands_.size(); });
  for (const auto number : numbers)
    commands_[number].is_written = true;
  return numbers;
}

void contract_log::synced(node_id at, const std::vector<std::uint64_t>& numbers) {
  for (const auto number : numbers)
    commands_[number].durable_on.insert(at);
}

bool contract_log::is_saved_in(const journal& disk, std::uint64_t number) {
  std::vector<std::uint64_t> numbers;
  disk.scan({}, {}, [&](const journal_row& row) {
    find_commands(row.value, row.batch, numbers);
    return true;
  });
  return std::ranges::count(numbers, number) > 0;
}

cursor contract_log::cursor_after(std::size_t batches) const {
  return batches == 0 ? cursor{0} : entries_.at(batches - 1).at;
}

void contract_log::take(node_id at, std::size_t index, const delivered& next) {
  if (next.at <= cursor_after(index))
    result_.fail("delivery", text(at) + " delivers " + delivery_text(next) +
                                 ", but its replica is already at cursor " +
                                 std::to_string(cursor_after(index).value));
  if (index == size())
    return append(at, next);
  const auto& first = entries_[index];
  if (first.at != next.at || first.value.id != next.value.id || first.value.body != next.value.body)
    result_.fail("delivery", text(at) + " delivers " + delivery_text(next) + ", but the log continues with " +
                                 delivery_text(first));
}

void contract_log::append(node_id at, const delivered& next) {
  entries_.push_back(next);
  const auto commands = decode_commands(next.value.body.view());
  if (!commands)
    return result_.fail("batches",
                        text(at) + " delivers " + delivery_text(next) + ", which cannot be decoded");
  check_id(at, next.value.id, next.value.body);
  std::size_t bytes = 0;
  for (const auto& found : *commands) {
    order(at, found);
    bytes += found.key.size() + found.body.size();
  }
  if (commands->size() > 1 && bytes > limits::batch_bytes_max)
    result_.fail("batches",
                 text(at) + " delivers " + delivery_text(next) + ", which is too large for several commands");
}

void contract_log::order(node_id at, const command_view& found) {
  const auto fail = [&](std::string_view rule, const std::string& why) {
    result_.fail(rule, text(at) + " delivers command " + text(found.id) + why);
  };
  if (found.id.number.value >= commands_.size())
    return fail("batches", ", which nobody proposed");
  auto& known = commands_[found.id.number.value];
  if (const auto field = changed_field(known.what, found); !field.empty())
    fail("batches", " with another " + std::string{field});
  if (known.is_withdrawn)
    fail("refusal", ", which was withdrawn");
  if (known.is_written && majority{members_}.reached(members_ - known.durable_on.size()))
    fail("durability", ", which only " + std::to_string(known.durable_on.size()) + " of " +
                           std::to_string(members_) + " members have synced");
  known.is_ordered = true;
  waiting_.erase(found.id.number.value);
}

}  // namespace quorate::testing
