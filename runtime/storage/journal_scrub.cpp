// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/journal_scrub.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// Lets the writer commit between two steps of a repair.
constexpr duration repair_pause_min = std::chrono::milliseconds{20};

}  // namespace

duration journal_scrub::round() {
  const auto files = journal_.outlines();
  for (const auto& file : files)
    note(file, segment_file::check_presence(file));
  const auto verified = damaged_.empty() ? verify_contents(files) : 0;
  auto of_directory = journal_.check_directory();
  if (of_directory && of_directory->code != errc::corrupt)
    of_directory.reset();
  update_report(of_directory, report_.obstacle);
  if (report_.damage.empty())
    return round_every * static_cast<duration::rep>(std::max<std::size_t>(1, verified / round_bytes));

  const auto step = repair_step();
  const auto time_for = [](std::uint64_t bytes) {
    return duration{bytes * std::nano::den / repair_bytes_per_second};
  };
  if (const auto* failed = std::get_if<failure>(&step)) {
    update_report(of_directory, failed->message);
    return std::max(round_every, time_for(files.front().size));
  }
  update_report(std::nullopt, {});
  return std::max(repair_pause_min, time_for(std::get<std::uint64_t>(step)));
}

std::size_t journal_scrub::verify_contents(const std::vector<segment_file::outline>& files) {
  std::size_t verified = 0;
  for (const auto& file : files) {
    if (file.of.number < generation_)
      continue;
    if (std::exchange(generation_, file.of.number) != file.of.number)
      position_ = {};
    const auto from = position_.at;
    const auto result = journal_.verify(file, position_, round_bytes - verified);
    verified += position_.at - from;
    note(file, result);
    if (result || position_.at >= file.end) {
      ++generation_;
      position_ = {};
    }
    if (verified >= round_bytes)
      return verified;
  }
  generation_ = 0;
  return verified;
}

void journal_scrub::note(const segment_file::outline& file, const status& result) {
  // Other failures, such as a lack of descriptors, say nothing about the file. The next pass tries again.
  if (result && result->code == errc::corrupt)
    damaged_.try_emplace(file.of.number, damaged_file{result->message});
}

std::variant<std::uint64_t, failure> journal_scrub::repair_step() {
  if (auto failed = journal_.repair_directory())
    return std::move(*failed);
  std::set<std::uint64_t> generations;
  for (auto& [generation, file] : damaged_) {
    if (!file.has_all_batches) {
      auto read = journal_.check_batches(generation);
      file.has_all_batches = !std::holds_alternative<failure>(read);
      return read;
    }
    generations.insert(generation);
  }
  return journal_.replace_oldest(generations);
}

void journal_scrub::update_report(const status& of_directory, const std::string& obstacle) {
  // This also drops what was found in a file that the writer had reused or removed meanwhile.
  damaged_.erase(damaged_.begin(), damaged_.lower_bound(journal_.oldest_generation()));
  const auto damage = !damaged_.empty() ? damaged_.begin()->second.what
                      : of_directory    ? of_directory->message
                                        : std::string{};
  if (damage.empty()) {
    if (!report_.damage.empty()) {
      log_(severity::warning, "the journal is intact again; check the disk, and what else changes its files");
      report_ = {.repairs = report_.repairs + 1};
    }
    return;
  }
  if (report_.damage.empty())
    log_(severity::warning, damage + "; writing its data again");
  if (!obstacle.empty() && report_.obstacle.empty())
    log_(severity::error, "the journal cannot be repaired: " + obstacle +
                              "; this node keeps serving, but cannot start again. Take a backup, and replace "
                              "this node while the others run");
  report_ = {damage, obstacle, report_.repairs};
}

}  // namespace quorate
