// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_response.hpp"

#include "runtime/etcd/api/wire.hpp"

namespace quorate::etcd {

namespace {

// All field numbers here are below 16, so a tag has one byte.
std::size_t size_of_number_field(std::uint64_t value) {
  return value == 0 ? 0 : 1 + varint_size(value);
}

std::size_t size_of_bytes_field(std::size_t size) {
  return 1 + varint_size(size) + size;
}

std::size_t size_of_entry(std::string_view key, const kvs::entry& entry) {
  const auto common = size_of_bytes_field(key.size()) + size_of_number_field(entry.mod.main);
  if (entry.deleted)
    return common;
  return common + size_of_number_field(entry.create) + size_of_number_field(entry.version) +
         (entry.value.empty() ? 0 : size_of_bytes_field(entry.value.size())) +
         size_of_number_field(entry.lease);
}

/// A change with the sizes of its messages.
struct sized_event {
  sized_event(const kvs::change& change, bool with_previous)
      : now(kvs::decode_entry(change.now).value_or(kvs::entry{})), now_size(size_of_entry(change.key, now)) {
    if (with_previous && !change.before.empty())
      if (const auto entry = kvs::decode_entry(change.before); entry && !entry->deleted) {
        before = *entry;
        before_size = size_of_entry(change.key, before);
      }
  }

  [[nodiscard]] std::size_t size() const {
    return size_of_number_field(now.deleted ? 1 : 0) + size_of_bytes_field(now_size) +
           (before_size == 0 ? 0 : size_of_bytes_field(before_size));
  }

  kvs::entry now;
  std::size_t now_size;
  kvs::entry before;
  std::size_t before_size = 0;  ///< 0: there is no prev_kv
};

}  // namespace

void append_watch_fields(std::string& out, const watch_response& response, bool fragment) {
  append_number(out, 2, response.id);
  append_number(out, 3, response.created);
  append_number(out, 4, response.canceled);
  append_number(out, 5, response.compact_revision);
  if (!response.cancel_reason.empty())
    append_bytes(out, 6, response.cancel_reason);
  append_number(out, 7, fragment);
}

void append_entry_fields(std::string& out, std::string_view key, const kvs::entry& entry) {
  append_bytes(out, 1, key);
  if (entry.deleted)
    return append_number(out, 3, entry.mod.main);
  append_number(out, 2, entry.create);
  append_number(out, 3, entry.mod.main);
  append_number(out, 4, entry.version);
  if (!entry.value.empty())
    append_bytes(out, 5, entry.value);
  append_number(out, 6, entry.lease);
}

void append_watch_event(std::string& out, const kvs::change& change, bool with_previous) {
  const sized_event event{change, with_previous};
  append_length(out, 11, event.size());
  append_number(out, 1, event.now.deleted);
  append_length(out, 2, event.now_size);
  append_entry_fields(out, change.key, event.now);
  if (event.before_size == 0)
    return;
  append_length(out, 3, event.before_size);
  append_entry_fields(out, change.key, event.before);
}

std::size_t watch_event_size(const kvs::change& change, bool with_previous) {
  return size_of_bytes_field(sized_event{change, with_previous}.size());
}

}  // namespace quorate::etcd
