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

std::string key_prefix_of(const role_address& role) {
  std::string out;
  put_big(out, static_cast<std::uint8_t>(role.role));
  put_big(out, role.group.value);
  put_big(out, role.epoch.value);
  return out;
}

group_id group_of_key(std::string_view key) {
  return group_id{key.size() < key_prefix_bytes ? 0 : byte_reader{key.substr(1)}.big<std::uint32_t>()};
}

std::vector<journal_op> erasure_of_group(group_id group) {
  ENSURE(group != group_id{0}, "group 0 cannot be erased");
  std::vector<journal_op> ops;
  for (const auto role : {role_kind::replica, role_kind::proposer, role_kind::acceptor, role_kind::learner,
                          role_kind::sync, role_kind::reader, role_kind::feed, role_kind::timekeeper}) {
    auto all_epochs = key_prefix_of({group, epoch_id{0}, role});
    all_epochs.resize(key_prefix_bytes - sizeof(epoch_id::rep));
    ops.push_back({all_epochs, behind(all_epochs), std::nullopt, true});
  }
  return ops;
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
  const group_batch_id id{group_of_key(key), batch->id};
  if (known != keys_.end() && known->second == id)
    return;
  // The new one first: its bytes must not be dropped and stored again where both are the same.
  if (++counts_[id] == 1)
    out.store.push_back(*batch);
  if (known == keys_.end()) {
    keys_.emplace(key, id);
    return;
  }
  const auto old = std::exchange(known->second, id);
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
  const group_batch_id in_group{group_of_key(key), id};
  const auto fresh = keys_.emplace(key, in_group).second;
  ENSURE(fresh, "a key of the journal was found twice");
  ++counts_[in_group];
}

void batch_references::release(const group_batch_id& id, changes& out) {
  const auto count = counts_.find(id);
  ENSURE(count != counts_.end(),
         "batch " + text(id.batch) + " is released more often than it was referred to");
  if (--count->second == 0) {
    counts_.erase(count);
    out.drop.push_back(id.batch);
  }
}
}  // namespace quorate
