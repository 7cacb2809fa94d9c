// SPDX-License-Identifier: BSD-3-Clause
// Which of its own slots a member has used.
#pragma once

#include "actors/role_limits.hpp"
#include "protocols/mencius/lanes.hpp"

#include <optional>

namespace quorate::mencius {

/// Sizes of what is taken at a time, in slots.
struct lane_blocks {
  slot yield = slot{1} << 20;  ///< an idle member skips so far ahead
  slot reach =
      slot{1} << 28;  ///< a slow one does, and a revocation reaches so far: many yields of the others
  slot ceiling = slot{1} << 26;  ///< slots that one save reserves: half of them outlast a slow sync
  std::uint64_t jump = 10'000;   ///< positions: a suggestion further ahead of the pace (a second) raises it

  [[nodiscard]] static lane_blocks of(const role_limits& limits) {
    const lane_blocks own;
    return {limits.of("blocks.yield", own.yield), limits.of("blocks.reach", own.reach),
            limits.of("blocks.ceiling", own.ceiling), limits.of("blocks.jump", own.jump)};
  }
};

/// Keeps count of the slots of the own lane: which is next, what was skipped, and how far the disk allows to
/// go.
/// Invariant: a slot is used once; what is claimed as skipped is never used, and lies below a durable
/// ceiling.
class own_lane {
public:
  own_lane(const lanes& all, lane own, lane_blocks blocks)
      : n_(all.size()), lanes_(all), own_(own), blocks_(blocks) {
    begin_at(0);
  }

  /// This boot begins at the ceiling of the last one: below it anything may have been suggested.
  void begin_at(slot ceiling) {
    begin_ = next_ = unused_from_ = lanes_.at_or_above(own_, ceiling);
    asked_ = durable_ = ceiling;
  }
  [[nodiscard]] slot begin() const { return begin_; }
  [[nodiscard]] slot next() const { return next_; }

  /// Skips the own slots below `s`. \returns false where there are none to skip
  bool skip_to(slot s) {
    if (s <= next_)
      return false;
    next_ = lanes_.at_or_above(own_, s);
    return true;
  }
  /// The ceiling to save, where half of what is reserved has been used.
  [[nodiscard]] std::optional<slot> to_reserve() {
    if (next_ + blocks_.ceiling / 2 < asked_)
      return std::nullopt;
    asked_ = std::max(asked_, next_) + blocks_.ceiling;
    return asked_;
  }
  void reserved(slot ceiling) { durable_ = std::max(durable_, ceiling); }
  [[nodiscard]] bool usable() const { return next_ < durable_; }
  /// Whether this boot has used a slot.
  [[nodiscard]] bool has_used() const { return unused_from_ != begin_; }
  /// Whether it may be one that `use` has returned.
  [[nodiscard]] bool was_used(slot s) const {
    return lanes_.of(s) == own_ && begin_ <= s && s < unused_from_ && s < durable_;
  }

  struct place {
    slot at;
    slot since;  ///< own slots from here on were skipped
  };
  /// \pre usable()
  [[nodiscard]] place use() {
    ENSURE(usable() && lanes_.of(next_) == own_,
           "mencius: a slot above the durable ceiling, or of another lane");
    const place result{next_, unused_from_};
    next_ += n_;
    unused_from_ = next_;
    return result;
  }

  /// The own slots in [from, upto) are skipped for ever; nothing new: none.
  struct claim {
    slot from;
    slot upto;
  };
  [[nodiscard]] std::optional<claim> new_claim() {
    const claim now{unused_from_, std::min(next_, durable_)};
    if (now.upto <= now.from || now.upto <= claimed_)
      return std::nullopt;
    claimed_ = now.upto;
    return now;
  }

  [[nodiscard]] const lane_blocks& blocks() const { return blocks_; }

  void verify() const {
    ENSURE(begin_ <= unused_from_ && unused_from_ <= next_ && lanes_.of(next_) == own_,
           "mencius: the next own slot lies below one that was used, or in another lane");
    ENSURE(durable_ <= asked_, "mencius: a ceiling that was never asked for passes for durable");
    ENSURE(claimed_ <= next_ && claimed_ <= durable_,
           "mencius: more was claimed as skipped than was skipped");
    // In time: whoever comes to the ceiling waits for the disk.
    ENSURE(next_ < asked_,
           "mencius: the next own slot lies above the ceiling, and no other one is being saved");
  }

private:
  friend struct testing::spoil<own_lane>;

  std::size_t n_;
  lanes lanes_;
  lane own_;
  lane_blocks blocks_;
  slot begin_ = 0;
  slot next_ = 0;
  slot unused_from_ = 0;  ///< own slots from here to next_ were skipped
  slot asked_ = 0;        ///< the ceiling that is being saved
  slot durable_ = 0;      ///< the ceiling that is saved
  slot claimed_ = 0;
};

}  // namespace quorate::mencius
