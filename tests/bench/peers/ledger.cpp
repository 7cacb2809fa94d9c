// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/peers/ledger.hpp"

#include <cstring>
#include <utility>

namespace quorate::bench {

ledger::ledger(work_kind kind, std::string prefix, std::size_t keys, std::size_t value_bytes,
               std::uint64_t seed)
    : kind_(kind), prefix_(std::move(prefix)), value_bytes_(value_bytes), random_(seed), keys_(keys) {
  if (kind != work_kind::put)
    return;
  pool_.resize((std::size_t{16} << 20U) + value_bytes);
  for (std::size_t offset = 0; offset + 8 <= pool_.size(); offset += 8) {
    const auto bits = random_();
    std::memcpy(&pool_[offset], &bits, 8);
  }
}

write_request ledger::write_to(std::size_t number) {
  auto& history = keys_.at(number);
  ++history.writes;
  auto name = prefix_ + std::to_string(number);
  if (kind_ == work_kind::workflow || kind_ == work_kind::tasks) {
    customer_ = name;
    return {name + "-" + std::to_string(history.writes), customer_};
  }
  if (kind_ == work_kind::put)
    history.last_value =
        std::string_view{pool_}.substr(random_() % (pool_.size() - value_bytes_), value_bytes_);
  return {std::move(name), history.last_value};
}

std::vector<expected_entry> ledger::expected() const {
  std::vector<expected_entry> entries;
  for (std::size_t number = 0; number < keys_.size(); ++number) {
    const auto& [writes, last_value] = keys_[number];
    if (writes == 0)
      continue;
    const auto name = prefix_ + std::to_string(number);
    if (kind_ == work_kind::workflow)
      for (const auto* suffix : {"a", "b", "c"})
        entries.push_back({name + suffix, std::to_string(writes)});
    else if (kind_ == work_kind::tasks)
      for (std::size_t run = 1; run <= writes; ++run)
        entries.push_back({name + "-" + std::to_string(run), "3"});
    else
      entries.push_back({name, kind_ == work_kind::put ? std::string{last_value} : std::to_string(writes)});
  }
  return entries;
}

}  // namespace quorate::bench
