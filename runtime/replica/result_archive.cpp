// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/result_archive.hpp"

#include "actors/limits.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t archive_bytes_max = std::size_t{16} << 20;
constexpr std::uint64_t results_per_response_max = 1'024;
/// The top two bits of a read's token. The others name the peer and the kind of its response.
constexpr std::uint64_t archive_read = std::uint64_t{1} << 62;

}  // namespace

result_archive::result_archive(const role_limits& memory)
    : share_(memory.share()), bytes_max_(memory.of("replica.records_bytes_max", archive_bytes_max)) {}

void result_archive::add(replay_check::saved_result result, time_point now) {
  bytes_ += result.record.size();
  recent_.push_back({std::move(result), now});
  expire({});
}

void result_archive::expire(time_point before) {
  while (!recent_.empty() && (bytes_ > share_.of(bytes_max_) || recent_.front().added_at < before)) {
    bytes_ -= recent_.front().result.record.size();
    recent_.pop_front();
  }
}

std::deque<result_archive::entry>::const_iterator result_archive::first_from(log_index index) const {
  return std::ranges::lower_bound(recent_, index, {}, [](const entry& one) { return one.result.index; });
}

std::optional<result_archive::response> result_archive::serve(const request& asked, log_index next,
                                                              effects& o) {
  const auto wants_records = asked.kind == wire::ResultExchange::APPLIED;
  if (asked.from >= next) {
    if (wants_records)
      waiting_.insert_or_assign(asked.peer, asked);
    return std::nullopt;
  }
  // Memory lacks the batches without user code, which only an inquiry needs.
  if (auto one = first_from(asked.from);
      wants_records && one != recent_.end() && one->result.index == asked.from) {
    response found{asked, {}};
    for (std::size_t bytes = 0; one != recent_.end() && bytes < limits::chunk_bytes_max &&
                                found.results.size() < results_per_response_max;
         ++one)
      bytes += found.results.emplace_back(one->result).record.size();
    return found;
  }
  const token id{archive_read | std::uint64_t{asked.peer.value} << 1U | (wants_records ? 1U : 0U)};
  if (reading_.try_emplace(id, asked).second)
    o.read(id, replay_check::key_of(asked.from),
           replay_check::key_of(log_index{std::min(next.value, asked.from.value + results_per_response_max)}),
           limits::chunk_bytes_max);
  return std::nullopt;
}

std::vector<result_archive::request> result_archive::take_due(log_index next) {
  std::vector<request> due;
  std::erase_if(waiting_, [&](const auto& one) {
    if (one.second.from < next)
      due.push_back(one.second);
    return one.second.from < next;
  });
  return due;
}

bool result_archive::is_own_read(token id) {
  return id.value / archive_read == 1;
}

std::optional<result_archive::response> result_archive::take_rows(journal_rows rows) {
  const auto asked = reading_.extract(rows.id);
  if (!asked)
    return std::nullopt;
  response found{asked.mapped(), {}};
  std::size_t bytes = 0;
  for (auto& row : rows.rows) {
    auto result = replay_check::read(std::move(row));
    if (!result || bytes >= limits::chunk_bytes_max)
      break;
    if (const auto one = first_from(result->index);
        one != recent_.end() && one->result.index == result->index)
      result = one->result;
    bytes += found.results.emplace_back(std::move(*result)).record.size();
  }
  return found;
}

}  // namespace quorate
