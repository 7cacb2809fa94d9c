// SPDX-License-Identifier: BSD-3-Clause
#include "actors/journal.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"

namespace quorate {

namespace {

// The first key behind all keys that begin with `prefix`; empty where there is none.
std::string behind(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff')
    prefix.pop_back();
  if (!prefix.empty())
    prefix.back() = static_cast<char>(static_cast<std::uint8_t>(prefix.back()) + 1);
  return prefix;
}

/// One space of a journal, its prefix added and taken off again.
class space_view : public journal_view {
public:
  space_view(const journal& source, std::string prefix) : source_(source), prefix_(std::move(prefix)) {}

  void scan(std::string_view from, std::string_view to,
            const std::function<bool(journal_row&&)>& row) const override {
    const auto end = to.empty() ? behind(prefix_) : prefix_ + std::string{to};
    const auto failed = source_.scan(prefix_ + std::string{from}, end, [&](journal_row&& found) {
      found.key.erase(0, prefix_.size());
      return row(std::move(found));
    });
    // A role that starts without something it has saved would break its promises.
    if (failed)
      fatal_storage_error("cannot read a role's saved state: " + failed->message);
  }

private:
  const journal& source_;
  std::string prefix_;
};

}  // namespace

std::string role_address::prefix() const {
  return key_prefix_of(*this);
}

std::string key_prefix_of(const role_address& role) {
  std::string out;
  put_big(out, static_cast<std::uint8_t>(role.role));
  put_big(out, role.group.value);
  put_big(out, role.epoch.value);
  return out;
}

std::optional<std::string> journal_view::get(std::string_view key) const {
  std::optional<std::string> result;
  auto next = std::string{key};
  next.push_back('\0');
  scan(key, next, [&](journal_row&& row) {
    result = std::move(row.value);
    return false;
  });
  return result;
}

std::unique_ptr<journal_view> journal::view(const role_address& space) const {
  return std::make_unique<space_view>(*this, key_prefix_of(space));
}

void batch_references::put(const std::string& key, const std::optional<batch_ref>& batch, changes& out) {
  const auto known = keys_.find(key);
  if (!batch) {
    if (known == keys_.end())
      return;
    const auto old = known->second;
    keys_.erase(known);
    release(old, out);
    return;
  }
  if (known != keys_.end() && known->second == batch->id)
    return;
  // The new one first: its bytes must not be dropped and stored again where both are the same.
  if (++counts_[batch->id] == 1)
    out.store.push_back(*batch);
  if (known == keys_.end()) {
    keys_.emplace(key, batch->id);
    return;
  }
  const auto old = std::exchange(known->second, batch->id);
  release(old, out);
}

void batch_references::erase(const std::string& from, const std::string& to, changes& out) {
  for (auto it = keys_.lower_bound(from); it != keys_.end() && it->first < to;) {
    const auto old = it->second;
    it = keys_.erase(it);
    release(old, out);
  }
}

void batch_references::found(const std::string& key, const batch_id& id) {
  const auto fresh = keys_.emplace(key, id).second;
  ENSURE(fresh, "a key of the journal was found twice");
  ++counts_[id];
}

void batch_references::release(const batch_id& id, changes& out) {
  const auto count = counts_.find(id);
  ENSURE(count != counts_.end(), "batch " + text(id) + " is released more often than it was referred to");
  if (--count->second == 0) {
    counts_.erase(count);
    out.drop.push_back(id);
  }
}
}  // namespace quorate
