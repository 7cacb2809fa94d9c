// SPDX-License-Identifier: BSD-3-Clause
// Turns the rows of the key-value store's history into the events of a watch.
#pragma once

#include "runtime/client/kv.hpp"
#include "runtime/machines/kv/change_outline.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/watching.hpp"

namespace quorate {

/// Calls `told` once for each revision from `next` on that changes a key in `range`, and once for an error, which ends it.
struct kv_event_reader {
  kvs::key_range range;
  std::optional<kvs::place> next;
  kv_watch::callback told;
  kv_watch::events gathered = {};  ///< of the revision that is being read

  void take(const feed_part& part) {
    if (ended)
      return;
    if (part.code != errc::ok)
      return end({part.code, std::string{part.why.view()}});
    auto before = part.begins_before;
    for (const auto& row : part.rows) {
      if (row.follows_skipped)
        kvs::skip_to_row(row.bytes.view(), next);
      const auto wrong = kvs::read_changes(row.bytes.view(), next, [&](const kvs::change& c) {
        if (!before)
          add(c);
      });
      before = false;
      if (wrong)
        return end(*wrong);
    }
  }

private:
  void add(const kvs::change& c) {
    const auto entry = kvs::decode_entry(c.now);
    if (entry && range.contains(c.key)) {
      auto& event = gathered.list.emplace_back();
      event.set_type(entry->deleted ? kvs::msg::Event::DELETE : kvs::msg::Event::PUT);
      *event.mutable_kv() = kvs::past_pair_of(c.key, *entry);
      if (const auto was = kvs::decode_entry(c.before); was && !was->deleted)
        *event.mutable_prev_kv() = kvs::past_pair_of(c.key, *was);
    }
    if (!c.last)
      return;
    gathered.revision = static_cast<std::int64_t>(c.at.main);
    if (!gathered.list.empty())
      told(gathered);
    gathered.list.clear();
  }

  void end(const failure& why) {
    ended = true;
    told({why.code, why.message});
  }

  bool ended = false;
};

}  // namespace quorate
