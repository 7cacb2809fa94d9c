// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keyspace_watch.hpp"

#include "runtime/base/files/atomic_file.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/server_events.hpp"
#include "runtime/shards/keyspace_cursor.hpp"

#include <nlohmann/json.hpp>
#include <sys/resource.h>
#include <unistd.h>

#include <fstream>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

namespace quorate::cli {

namespace {

constexpr std::chrono::seconds cursor_save_interval{1};
constexpr std::chrono::milliseconds stalled_shard_pause{100};
constexpr unsigned blocked_output_seconds = 3;
constexpr std::size_t cursor_file_bytes_max = 32 * 1024;
constexpr rlim_t descriptors_beside_streams = 32;

/// The keyspace that a watch refers to.
struct watched_keyspace {
  std::string id;
  std::uint32_t shards = 0;

  /// Returns the parameters that name one shard of exactly this keyspace.
  [[nodiscard]] std::string select(std::uint32_t shard, const std::string& prefix) const {
    return parameters({{"prefix", prefix},
                       {"keyspace_id", id},
                       {"shard", std::to_string(shard)},
                       {"shards", std::to_string(shards)}});
  }
};

/// Fits `cursor` to the keyspace, or fills an empty one with the newest revisions.
watched_keyspace place_cursor(const common& c, const std::string& prefix, keyspace_cursor& cursor) {
  auto to = c.cluster();
  // This refusal describes the keyspace. GET /keyspaces/NAME would need the permission `observe`.
  const auto response = to.ask({"GET", c.scoped("/watch")});
  if (error_code_of(response) != "cross_shard")
    throw refused{response};
  auto body = parse_object(response.body);
  // The node may not have heard of a split yet. Another count makes it look the keyspace up.
  if (body.value("shards", UINT32_MAX) < cursor.shards())
    if (const auto again = to.ask({"GET", c.scoped("/watch?shards=" + std::to_string(cursor.shards()))});
        error_code_of(again) == "cross_shard")
      body = parse_object(again.body);
  watched_keyspace keyspace{body.at("keyspace_id").get<std::string>(),
                            body.at("shards").get<std::uint32_t>()};
  const std::uint64_t id = std::strtoull(keyspace.id.c_str(), nullptr, 16);
  if (cursor.empty()) {
    std::vector<std::int64_t> revisions;
    for (std::uint32_t shard = 0; shard < keyspace.shards; ++shard) {
      const auto page =
          to.ask({"GET", c.scoped("/kv" + keyspace.select(shard, prefix) + "&limit=1&keys_only=true")});
      if (page.status == 412)
        return place_cursor(c, prefix, cursor);  // the keyspace has just been split
      if (page.status != 200)
        throw refused{page};
      revisions.push_back(parse_object(page.body).at("revision").get<std::int64_t>());
    }
    cursor = {id, std::move(revisions)};
  }
  if (const auto wrong = cursor.fit(id, keyspace.shards))
    throw refusal(wrong->code == errc::no_such_keyspace ? 404 : 410, wrong->message);
  return keyspace;
}

/// Returns an empty cursor if there is no such file.
keyspace_cursor read_cursor_file(const std::string& path) {
  if (path.empty() || !std::filesystem::exists(path))
    return {};
  std::string text(cursor_file_bytes_max, '\0');
  std::ifstream file{path};
  if (!file || file.read(text.data(), std::ssize(text)).bad())
    throw_system_error(path + " cannot be read");
  text.resize(static_cast<std::size_t>(file.gcount()));
  try {
    return keyspace_cursor::parse(text);
  } catch (const std::invalid_argument& e) {
    throw std::invalid_argument{path + ": " + e.what()};
  }
}

void make_room_for_streams(std::uint32_t shards) {
  rlimit files{};
  const auto needed = shards + descriptors_beside_streams;
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= needed)
    return;
  files.rlim_cur = needed;
  if (::setrlimit(RLIMIT_NOFILE, &files) != 0)
    throw std::runtime_error{"this watch needs " + std::to_string(needed) +
                             " open files; raise the limit with ulimit -n"};
}

/// Prints the changes of each shard from a thread of its own, until one fails or `join` is called.
/// Invariant: the cursor covers only revisions that have been written to the output completely.
class shard_printers {
public:
  shard_printers(common c, watch_options o, keyspace_cursor from)
      : c_(std::move(c)), o_(std::move(o)), cursor_(std::move(from)) {}
  ~shard_printers() { join(); }

  void start(const watched_keyspace& keyspace) {
    make_room_for_streams(keyspace.shards);
    for (std::uint32_t shard = 0; shard < keyspace.shards; ++shard)
      threads_.emplace_back([this, keyspace, shard] {
        try {
          follow(keyspace, shard);
        } catch (...) {
          const std::lock_guard lock{mutex_};
          failure_ = failure_ ? failure_ : std::current_exception();
          stop_.set();
        }
      });
  }
  /// Returns the first failure of a thread.
  std::exception_ptr join() {
    stop_.set();
    for (auto& thread : std::exchange(threads_, {}))
      thread.join();
    return failure_;
  }
  /// Readable once a thread has failed.
  [[nodiscard]] int descriptor() const { return stop_.descriptor(); }
  [[nodiscard]] keyspace_cursor cursor() {
    const std::lock_guard lock{mutex_};
    return cursor_;
  }

private:
  void follow(const watched_keyspace& keyspace, std::uint32_t shard) {
    auto to = c_.cluster();
    to.cancel_on(stop_.descriptor());
    const auto target =
        c_.scoped("/watch" + keyspace.select(shard, o_.prefix) + (o_.previous ? "&previous=true" : ""));
    // The parts of a large revision are held back, because a cursor cannot point between them.
    auto events = nlohmann::json::array();
    const auto on_event = [&](const std::string& data, const std::string& last_id) {
      auto part = data.empty() ? nlohmann::json::object() : parse_object(data);
      for (auto& event : part["events"])
        events.push_back(std::move(event));
      if (!data.empty() && !part.value("more", false))
        print_revision(shard, part.at("revision"), std::exchange(events, nlohmann::json::array()));
      const std::lock_guard lock{mutex_};
      cursor_.advance(shard, std::stoll(last_id));
      stalled_.erase(shard);
    };
    do {
      try {
        follow_events(
            to, target, [&] { events.clear(); }, on_event, std::to_string(cursor().revision(shard)));
      } catch (const unreachable& e) {
        const std::lock_guard lock{mutex_};
        const auto is_new = stalled_.insert(shard).second;
        if (stalled_.size() == keyspace.shards)
          throw;
        if (is_new)
          print_note("the watch of shard " + std::to_string(shard) +
                     " is interrupted and keeps trying: " + e.what());
      }
    } while (!wait_readable({stop_.descriptor()}, stalled_shard_pause));
  }

  void print_revision(std::uint32_t shard, const nlohmann::json& revision, nlohmann::json events) {
    const std::lock_guard lock{output_mutex_};
    if (wait_readable({stop_.descriptor()}, {}))
      throw cancelled{};
    if (c_.raw)
      print_object({{"shard", shard}, {"revision", revision}, {"events", std::move(events)}});
    else
      print_changes(events);
    flush_output();
  }

  const common c_;
  const watch_options o_;
  wakeup stop_;
  std::vector<std::thread> threads_;
  std::mutex output_mutex_;  ///< apart from `mutex_`, so that the cursor can be saved while the output blocks

  std::mutex mutex_;  ///< guards the fields below
  keyspace_cursor cursor_;
  std::set<std::uint32_t> stalled_;  ///< the shards that no node serves
  std::exception_ptr failure_;
};

}  // namespace

void print_cursor(const common& c, const std::string& prefix) {
  keyspace_cursor cursor;
  place_cursor(c, prefix, cursor);
  print(cursor.text() + "\n");
}

int watch_keyspace(const common& c, const watch_options& o, const std::string& cursor_file) {
  keyspace_cursor saved;
  const auto save = [&](const keyspace_cursor& position) {
    if (cursor_file.empty() || std::exchange(saved, position) == position)
      return;
    atomic_file file{cursor_file, 0644};
    file.write(position.text() + "\n");
    file.commit();
  };
  for (auto cursor = read_cursor_file(cursor_file);;) {
    const auto keyspace = place_cursor(c, o.prefix, cursor);
    save(cursor);
    std::optional<caught_signals> signals;
    if (!cursor_file.empty())
      signals.emplace();
    shard_printers printers{c, o, cursor};
    printers.start(keyspace);
    for (auto ends = false; !ends; save(printers.cursor()))
      ends =
          wait_readable({printers.descriptor(), signals ? signals->descriptor() : -1}, cursor_save_interval);
    const auto signal = signals ? signals->take() : 0;
    // A thread that waits for the output's reader cannot be joined.
    if (signal != 0)
      ::alarm(blocked_output_seconds);
    const auto failure = printers.join();
    cursor = printers.cursor();
    save(cursor);
    if (signal != 0)
      return 128 + signal;
    try {
      if (failure)
        std::rethrow_exception(failure);
    } catch (const refused_stream& e) {
      // 412: the keyspace has another number of shards now.
      if (e.status != 412)
        throw;
    }
  }
}

}  // namespace quorate::cli
