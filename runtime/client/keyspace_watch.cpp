// SPDX-License-Identifier: BSD-3-Clause
// The watch of a whole keyspace, which kv.hpp declares.
#include "runtime/client/kv.hpp"
#include "runtime/client/kv_event_reader.hpp"

#include <mutex>
#include <utility>

namespace quorate {

/// The state of a watch, which its pending queries and open streams keep alive.
class keyspace_watch::streams : public std::enable_shared_from_this<streams> {
public:
  streams(kv_transport through, kvs::msg::Range range, callback told)
      : through_(std::move(through)), range_(std::move(range)), told_(std::move(told)) {}

  void start(keyspace_cursor from) {
    through_.connection().check_may_block();
    const auto is_whole =
        through_.in_keyspace() && through_.place().part().part != shard_selector::scope::shard;
    auto keyspace = is_whole ? through_.place().describe() : keyspace_description{};
    // A cursor that fits needs no shard to respond. If it does not fit, the description may be outdated.
    if (from.empty() || from.fit(keyspace.id, keyspace.shards)) {
      auto newest = through_.newest_cursor(range_);
      if (const auto* wrong = std::get_if<failure>(&newest))
        return end(wrong->code, wrong->message);
      if (from.empty())
        from = std::get<keyspace_cursor>(std::move(newest));
      keyspace = through_.place().describe();
    }
    const std::lock_guard lock{mutex_};
    cursor_ = std::move(from);
    open(keyspace);
  }

  void stop() {
    std::unique_lock lock{mutex_};
    ended_ = true;
    const auto open_streams = std::exchange(open_, {});
    // `unfollow` waits for the stream's callback, which may be waiting for the mutex.
    lock.unlock();
    for (const auto stream : open_streams)
      through_.connection().unfollow(stream);
  }

private:
  /// Replaces all streams with those of the shards of `keyspace`.
  void open(const keyspace_description& keyspace) {
    if (keyspace.code != errc::ok)
      return end(keyspace.code, keyspace.why);
    if (const auto wrong = cursor_.fit(keyspace.id, keyspace.shards))
      return end(wrong->code, wrong->message);
    for (const auto stream : std::exchange(open_, {}))
      through_.connection().unfollow(stream);
    keyspace_ = keyspace;
    told_({}, cursor_);
    for (std::uint32_t shard = 0; shard < keyspace.shards && !ended_; ++shard)
      probe(shard, false);
  }

  /// Wraps a callback so that it runs under the mutex, and only while the watch lasts with today's number of shards.
  template <class Function>
  auto guarded(const Function& function) {
    return [self = shared_from_this(), shards = keyspace_.shards, function](const auto& result) {
      const std::lock_guard lock{self->mutex_};
      if (!self->ended_ && self->keyspace_.shards == shards)
        function(result);
    };
  }

  /// A stream hides unreadable keys and waits for a future revision, so a query has to rule out both before it begins.
  void probe(std::uint32_t shard, bool repeated) {
    const auto check = [this, shard, repeated](const client::answer& result) {
      const auto body = result.body.view();
      kvs::msg::RangeAnswer page;
      if (result.code == errc::no_quorum) {
        if (!repeated)
          through_.connection().warn("a watch is interrupted and keeps trying: " + std::string{body});
        probe(shard, true);
      } else if (result.code != errc::ok) {
        fail(result.code, std::string{body});
      } else if (!page.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
        end(errc::corrupt, "a shard's response cannot be parsed");
      } else if (page.revision() < cursor_.revision(shard)) {
        end(errc::compacted, "Shard " + std::to_string(shard) +
                                 " has not reached the cursor's revision, so the cursor is from "
                                 "another copy of the cluster. Take a new cursor, and read the keys again.");
      } else {
        follow(shard);
      }
    };
    kv_transport{through_.in_shard(keyspace_, shard)}.query(kv_transport::probe_of(range_), guarded(check));
  }

  void follow(std::uint32_t shard) {
    const auto from = static_cast<std::uint64_t>(cursor_.revision(shard)) + 1;
    const auto reader = std::make_shared<kv_event_reader>();
    reader->range = kvs::key_range::of(range_.key(), range_.range_end());
    reader->next = kvs::place{from, 0};
    reader->gathered.shard = shard;
    reader->told = guarded([this](const kv_watch::events& events) {
      if (events.code != errc::ok)
        fail(events.code, events.why);
      else
        deliver(events);
    });
    const auto take = [this, shard, shards = keyspace_.shards, reader](const feed_part& part) {
      reader->take(part);
      // Without this, the cursor of a quiet range would fall behind the shard's history.
      if (!ended_ && reader->next && keyspace_.shards == shards)
        deliver({.revision = static_cast<std::int64_t>(reader->next->main) - 1, .shard = shard});
    };
    open_.push_back(through_.in_shard(keyspace_, shard)
                        .follow(keyspace_.events_of(key_value_service), from, guarded(take)));
  }

  void deliver(const kv_watch::events& events) {
    if (cursor_.advance(events.shard, events.revision))
      told_(events, cursor_);
  }

  /// Goes on with the new shards if the error is due to their number, and otherwise ends the watch.
  void fail(errc code, const std::string& why) {
    through_.place().describe(guarded([this, code, why](const keyspace_description& now) {
      if (now.id == keyspace_.id && now.shards > keyspace_.shards)
        open(now);
      else
        end(code, why);
    }));
  }

  void end(errc code, const std::string& why) {
    stop();
    told_({code, why}, cursor_);
  }

  const kv_transport through_;
  const kvs::msg::Range range_;
  const callback told_;

  std::recursive_mutex mutex_;  ///< guards the fields below; held during `told_`, which may destroy the watch
  keyspace_description keyspace_;
  keyspace_cursor cursor_;
  std::vector<std::uint64_t> open_;  ///< the client's numbers of the streams
  bool ended_ = false;
};

keyspace_watch::keyspace_watch(const kv_transport& through, const kvs::msg::Range& range, callback told,
                               keyspace_cursor from)
    : streams_(std::make_shared<streams>(through, range, std::move(told))) {
  streams_->start(std::move(from));
}

keyspace_watch::~keyspace_watch() {
  streams_->stop();
}

}  // namespace quorate
