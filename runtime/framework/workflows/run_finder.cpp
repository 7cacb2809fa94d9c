// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_finder.hpp"

#include "runtime/framework/effects/run_index.hpp"
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

using workflow_wire::List;
using workflow_wire::Status;

// For each status, one query passes so many rows.
constexpr std::size_t mismatches_max = 4'096;
constexpr std::size_t counted_rows_max = 16'384;

bool is_within(const List::Times& range, std::uint64_t time_ms) {
  return !has_time_range(range) || (time_ms != 0 && time_ms >= range.from_ms() &&
                                    (!range.has_before_ms() || time_ms < range.before_ms()));
}

/// Positions, of which `to` is exclusive.
struct position_range {
  std::string from;
  std::optional<std::string> to;

  void end_at(const std::optional<std::string>& position) {
    if (position && (!to || *position < *to))
      to = position;
  }
};

/// Keeps the lowest positions that it is given.
class first_positions {
public:
  explicit first_positions(std::size_t limit) : limit_(limit) {}

  /// Returns whether it has kept this one.
  bool add(std::string_view position) {
    if (next_ && position >= *next_)
      return false;
    positions_.emplace(position);
    if (positions_.size() > limit_)
      stop_at(*positions_.rbegin());
    return !next_ || position < *next_;
  }
  /// Gives up the positions from this one on.
  void stop_at(std::string position) {
    positions_.erase(positions_.lower_bound(position), positions_.end());
    next_ = std::move(position);
  }
  [[nodiscard]] const std::optional<std::string>& next() const { return next_; }
  [[nodiscard]] found_runs result() const { return {{positions_.begin(), positions_.end()}, next_}; }

private:
  std::size_t limit_;
  std::set<std::string> positions_;
  std::optional<std::string> next_;
};

/// Reads the lists of the wanted statuses for one attribute, and checks the other conditions row by row.
class run_finder {
public:
  run_finder(const handler_call& call, const List& wanted) : call_(call), wanted_(wanted) {
    const auto needs_end = wanted.order() == List::ENDED || has_time_range(wanted.ended());
    const auto needs_no_end = wanted.check() || wanted.task_waited_ms() != 0;
    for (int number = 0; number < workflow_wire::Status_ARRAYSIZE; ++number)
      if (const auto status = static_cast<Status>(number);
          (wanted.statuses().empty() || std::ranges::contains(wanted.statuses(), number)) &&
          !(has_ended(status) ? needs_no_end : needs_end))
        statuses_.push_back(status);
    has_all_keys_ =
        wanted.ranges().empty() || (wanted.ranges(0).from().empty() && wanted.ranges(0).to().empty());
    choose_attribute();
  }

  [[nodiscard]] found_runs find(std::size_t limit) const {
    if (has_all_keys_ || wanted_.order() == List::KEY)
      return find_in_order(limit, SIZE_MAX).value();
    // The runs with these keys may be few, or may be many of the newest. Trying both ways costs about as much as the better.
    for (std::size_t rows_max = 256 + (4 * limit);; rows_max *= 4)
      if (auto found = find_in_order(limit, rows_max).or_else([&] { return sort_keys(limit, rows_max); }))
        return std::move(*found);
  }

  [[nodiscard]] workflow_wire::Listing count() const {
    // By time, `next` could name a key that the user may not read.
    const auto by = has_all_keys_ ? default_run_order(wanted_) : List::KEY;
    position_range range{wanted_.from(), wanted_.has_to() ? std::optional{wanted_.to()} : std::nullopt};
    // The round that has chosen `to` saw fewer rows than this one may.
    const auto rows_max = counted_rows_max * (wanted_.has_to() ? 2 : 1);
    workflow_wire::Listing page;
    page.mutable_counts()->Resize(workflow_wire::Status_ARRAYSIZE, 0);
    for (const auto status : statuses_) {
      std::size_t rows = 0;
      scan(by, status, leading_, range, [&](std::string_view position, run_index::run_times times) {
        if (++rows > rows_max)
          page.set_next(range.to.emplace(position));
        else if (matches(status, run_index::key_at(by, position), times))
          ++(*page.mutable_counts())[status];
        return rows <= rows_max;
      });
    }
    if (page.has_next())
      page.clear_counts();
    return page;
  }

private:
  /// Leads with the attribute that the fewest runs have, as far as a few hundred rows tell.
  void choose_attribute() {
    const auto& attributes = wanted_.attributes();
    leading_ = attributes.empty() ? &workflow_wire::Attribute::default_instance() : &attributes[0];
    if (attributes.size() < 2)
      return;
    std::size_t fewest = 512;
    for (const auto& attribute : attributes) {
      std::size_t rows = 0;
      for (const auto status : statuses_)
        scan(List::KEY, status, &attribute, {}, [&](std::string_view, auto) { return ++rows < fewest; });
      if (rows < fewest) {
        fewest = rows;
        leading_ = &attribute;
      }
    }
  }

  /// Returns nothing after `other_keys_max` rows outside the ranges.
  [[nodiscard]] std::optional<found_runs> find_in_order(std::size_t limit, std::size_t other_keys_max) const {
    const auto by = wanted_.order();
    first_positions first{limit};
    std::size_t other_keys = 0;
    for (const auto status : statuses_) {
      std::size_t mismatches = 0;
      scan(by, status, leading_, {wanted_.from(), first.next()},
           [&](std::string_view position, run_index::run_times times) {
             const auto key = run_index::key_at(by, position);
             if (!has_key(key))
               return ++other_keys <= other_keys_max;
             if (first.next() && position >= *first.next())
               return false;
             if (matches(status, key, times))
               return first.add(position);
             if (++mismatches > mismatches_max)
               first.stop_at(std::string{position});
             return mismatches <= mismatches_max;
           });
      if (other_keys > other_keys_max)
        return std::nullopt;
    }
    return first.result();
  }

  /// Reads all rows in the ranges, and orders them by time. Returns nothing if they are more than `rows_max`.
  [[nodiscard]] std::optional<found_runs> sort_keys(std::size_t limit, std::size_t rows_max) const {
    first_positions first{limit};
    std::size_t rows = 0;
    for (const auto status : statuses_)
      scan(List::KEY, status, leading_, {}, [&](std::string_view key, run_index::run_times times) {
        if (const auto position = run_index::position(wanted_.order(), times, key);
            position >= wanted_.from() && matches(status, key, times))
          first.add(position);
        return ++rows <= rows_max;
      });
    return rows <= rows_max ? std::optional{first.result()} : std::nullopt;
  }

  /// Visits the rows of one list in `range` until `visit` returns false. It leaves out the keys or the times that are not
  /// wanted, whichever the list is ordered by.
  template <class Visit>
  void scan(List::Order by, Status status, const workflow_wire::Attribute* attribute,
            const position_range& range, const Visit& visit) const {
    const auto prefix =
        run_index::list_prefix(call_.actor, by, status, attribute->name(), attribute->value());
    auto goes_on = true;
    const auto scan_part = [&](const std::string& from, const std::optional<std::string>& to) {
      auto part = position_range{std::max(from, range.from), range.to};
      part.end_at(to);
      if (!goes_on || (part.to && *part.to <= part.from))
        return;
      const auto end = part.to ? prefix + *part.to
                               : store_keys::end_of(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
      call_.rows.scan(prefix + part.from, end, [&](std::string_view row, std::string_view value) {
        if (!call_.is_foreign || !call_.is_foreign(row))
          goes_on = visit(row.substr(prefix.size()), run_index::times_in(value));
        return goes_on;
      });
    };
    if (by != List::KEY) {
      const auto& times = by == List::STARTED ? wanted_.started() : wanted_.ended();
      const auto below = [&](std::uint64_t time_ms) {
        return run_index::position(by, {time_ms - 1, time_ms - 1}, {});
      };
      if (!times.has_before_ms() || times.before_ms() != 0)
        scan_part(times.has_before_ms() ? below(times.before_ms()) : "",
                  times.from_ms() != 0 ? std::optional{below(times.from_ms())} : std::nullopt);
    } else if (has_all_keys_) {
      scan_part({}, std::nullopt);
    } else {
      for (const auto& keys : wanted_.ranges())
        scan_part(keys.from(), keys.to().empty() ? std::nullopt : std::optional{keys.to()});
    }
  }

  [[nodiscard]] bool has_key(std::string_view key) const {
    return has_all_keys_ || std::ranges::any_of(wanted_.ranges(), [&](const auto& keys) {
             return key >= keys.from() && (keys.to().empty() || key < keys.to());
           });
  }

  [[nodiscard]] bool matches(Status status, std::string_view key, run_index::run_times times) const {
    const auto has = [&](const workflow_wire::Attribute& attribute) {
      return &attribute == leading_ ||
             call_.rows.get(
                 run_index::list_prefix(call_.actor, List::KEY, status, attribute.name(), attribute.value())
                     .append(key));
    };
    return is_within(wanted_.started(), times.started_ms) && is_within(wanted_.ended(), times.ended_ms) &&
           std::ranges::all_of(wanted_.attributes(), has);
  }

  const handler_call& call_;
  const List& wanted_;
  std::vector<Status> statuses_;
  bool has_all_keys_ = false;
  const workflow_wire::Attribute* leading_ = nullptr;  ///< of `wanted_`, or an empty one
};

}  // namespace

found_runs find_runs(const handler_call& call, const List& wanted, std::size_t limit) {
  return run_finder{call, wanted}.find(limit);
}

workflow_wire::Listing count_runs(const handler_call& call, const List& wanted) {
  return run_finder{call, wanted}.count();
}

}  // namespace quorate
