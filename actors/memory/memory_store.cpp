// SPDX-License-Identifier: BSD-3-Clause
#include "actors/memory/memory_store.hpp"

#include "actors/ensure.hpp"

namespace quorate {

namespace {

using pair_map = memory_pairs::map;

std::optional<std::string> get_from(const pair_map& pairs, std::string_view key) {
  const auto it = pairs.find(key);
  return it == pairs.end() ? std::nullopt : std::optional{it->second};
}

void scan_of(const pair_map& pairs, std::string_view from, std::string_view to,
             const std::function<bool(std::string_view, std::string_view)>& pair) {
  for (auto it = pairs.lower_bound(from); it != pairs.end() && (to.empty() || it->first < to); ++it)
    if (!pair(it->first, it->second))
      return;
}

std::optional<std::pair<std::string, std::string>> last_of(const pair_map& pairs, std::string_view from,
                                                           std::string_view upto) {
  auto it = pairs.upper_bound(upto);
  if (it == pairs.begin())
    return std::nullopt;
  --it;
  return it->first < from ? std::nullopt : std::optional<std::pair<std::string, std::string>>{*it};
}

/// A moment of some pairs, shared with them until they change.
class memory_view : public store_view {
public:
  explicit memory_view(std::shared_ptr<const pair_map> pairs) : pairs_(std::move(pairs)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return get_from(*pairs_, key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    scan_of(*pairs_, from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return last_of(*pairs_, from, upto);
  }

private:
  std::shared_ptr<const pair_map> pairs_;
};

/// See store::begin_other.
class memory_other : public other_state {
public:
  explicit memory_other(std::shared_ptr<memory_pairs> pairs) : pairs_(std::move(pairs)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return get_from(*pairs_->now(), key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    const auto now = pairs_->now();
    scan_of(*now, from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return last_of(*pairs_->now(), from, upto);
  }
  [[nodiscard]] std::shared_ptr<const store_view> view() const override { return pairs_->view(); }
  [[nodiscard]] status write(const store_batch& changes, log_index) override { return fill(changes); }
  [[nodiscard]] status fill(const store_batch& changes) override {
    pairs_->apply(changes);
    return std::nullopt;
  }
  [[nodiscard]] status settle() override { return std::nullopt; }

private:
  std::shared_ptr<memory_pairs> pairs_;
};

}  // namespace

void memory_pairs::own() {
  if (pairs_.use_count() > 1) {
    pairs_ = std::make_shared<map>(*pairs_);
    return;
  }
  // The last view may have been let go by another thread. Counting up and down again puts its reads before
  // our writes; looking at the count does not.
  auto counted = pairs_;
  counted.reset();
}

void memory_pairs::apply(const store_batch& changes) {
  own();
  for (const auto& op : changes.ops()) {
    switch (op.what) {
    case store_batch::op::kind::put:
      pairs_->insert_or_assign(op.key, op.value);
      break;
    case store_batch::op::kind::erase:
      pairs_->erase(op.key);
      break;
    case store_batch::op::kind::erase_range:
      if (op.key < op.value)
        pairs_->erase(pairs_->lower_bound(op.key), pairs_->lower_bound(op.value));
      break;
    }
  }
}

std::shared_ptr<const store_view> memory_pairs::view() const {
  return std::make_shared<memory_view>(pairs_);
}

std::optional<std::string> memory_store::get(std::string_view key) const {
  return get_from(*current_.now(), key);
}

void memory_store::scan(std::string_view from, std::string_view to,
                        const std::function<bool(std::string_view, std::string_view)>& pair) const {
  // A moment of its own, so that `pair` may write.
  const auto now = current_.now();
  scan_of(*now, from, to, pair);
}

std::optional<std::pair<std::string, std::string>> memory_store::last(std::string_view from,
                                                                      std::string_view upto) const {
  return last_of(*current_.now(), from, upto);
}

status memory_store::write(const store_batch& changes, log_index index) {
  current_.apply(changes);
  current_index_ = index;
  return std::nullopt;
}

void memory_store::start_flush() {
  flush_wanted_ = true;
  if (flush_at_once_)
    flush();
}

store::begun memory_store::begin_other() {
  other_ = std::make_shared<memory_pairs>();
  return std::make_shared<memory_other>(other_);
}

status memory_store::take_other(log_index index) {
  ENSURE(other_, "another state is taken over, and there is none");
  current_.reset(other_->now());
  other_.reset();
  current_index_ = index;
  flush();
  return std::nullopt;
}

status memory_store::keep_copy(const std::string& name) {
  if (!copies_.emplace(name, *current_.now()).second)
    return failure{errc::io_failed, name + " already exists"};
  return std::nullopt;
}

void memory_store::flush() {
  flushed_ = current_.now();
  flushed_index_ = current_index_;
  flush_wanted_ = false;
}

void memory_store::crash() {
  // Shared with what was flushed: copied before anything is written.
  current_.reset(flushed_);
  current_index_ = flushed_index_;
  other_.reset();
  flush_wanted_ = false;
}

}  // namespace quorate
