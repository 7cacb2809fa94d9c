// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_cuts.hpp"

#include "actors/memory/memory_store.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/snapshot_file.hpp"
#include "runtime/replica/cut_query.hpp"
#include "runtime/shards/cut_coordinator.hpp"
#include "runtime/shards/map_identity.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <mutex>

namespace quorate {

namespace {

constexpr int cut_attempts_max = 3;
/// Each seal of a parent can spoil an attempt.
constexpr int cut_attempts_in_split_max = 30;

/// Responds with the error, and returns false, if the cluster cannot take cuts.
bool supports_cuts(const shared_view& view, const cut_backend::reply_handler& done) {
  if (!view)
    done({{}, errc::not_founded, {}});
  else if (view->record->level() < cuts::level)
    done({{}, errc::not_spoken, payload{level_required("A consistent backup", cuts::level)}});
  return view && view->record->level() >= cuts::level;
}

/// One request for a cut. It lives as long as a reply is outstanding.
class cut_request : public std::enable_shared_from_this<cut_request> {
public:
  cut_request(const node_cuts::parts& node, std::string keyspace, cuts::omissions allowed, duration timeout,
              cut_backend::reply_handler done)
      : node_(node), keyspace_(std::move(keyspace)), allowed_(allowed), deadline_(clock::now() + timeout),
        done_(std::move(done)) {}

  void start() {
    const std::lock_guard lock{mutex_};
    begin_attempt();
    advance();
  }

private:
  using clock = std::chrono::steady_clock;

  void begin_attempt() {
    map_ = node_.view()->map;
    // A slow cluster gets more time, but paused writes stay within their default timeout.
    const std::chrono::seconds hold_max{std::min(++attempt_, cut_attempts_max)};
    cut_ = std::make_unique<cuts::coordinator>(*map_, keyspace_, hold_max, allowed_);
  }

  [[nodiscard]] int attempts_max() const {
    const auto splits = [this](const shard_map& map) {
      return std::ranges::any_of(map.keyspaces(), [&](const auto& one) {
        return (keyspace_.empty() || one.first == keyspace_) && map.is_splitting(one.second);
      });
    };
    return splits(*map_) || splits(*node_.view()->map) ? cut_attempts_in_split_max : cut_attempts_max;
  }

  void on_reply(int attempt, const client_reply& reply) {
    const std::lock_guard lock{mutex_};
    if (attempt != attempt_ || cut_->finished())
      return;
    cut_->on(reply);
    advance();
  }

  void advance() {
    for (send(); cut_->finished(); send()) {
      const auto failed = cut_->failed();
      if (!failed)
        return done_({{}, errc::ok, payload{description()}});
      const auto passes = failed->code == errc::epoch_changed;
      if (!passes || attempt_ >= attempts_max() || clock::now() >= deadline_)
        return done_({{},
                      passes ? errc::no_quorum : failed->code,
                      payload{"No consistent cut was taken: " + failed->message}});
      begin_attempt();
    }
  }

  void send() {
    auto requests = cut_->take_requests();
    if (requests.empty())
      return;
    if (cut_->step() == cuts::Command::HOLD)
      held_at_ = clock::now();
    // A shard that does not respond must leave time for the cut of the others.
    const auto shares =
        allowed_ == cuts::omissions::unavailable && cut_->step() == cuts::Command::PROBE ? 2 : 1;
    // Groups are released even after the deadline.
    for (auto& request : requests)
      request.timeout = std::max<duration>((deadline_ - clock::now()) / shares, std::chrono::seconds{1});
    node_.submit(std::move(requests), std::bind_front(&cut_request::on_reply, shared_from_this(), attempt_));
  }

  void describe_shard(const shards::Shard& row, const cuts::coordinator::part& source,
                      nlohmann::ordered_json& keyspaces) const {
    if (const auto& settings = map_->find(row.keyspace())->settings; row.shard() == 0)
      keyspaces.push_back({{"name", settings.name()},
                           {"id", hexadecimal(identity_of(settings))},
                           {"machine", settings.machine()},
                           {"replicas", settings.replicas()}});
    auto& list = keyspaces.back()["shards"];
    list.push_back({{"group", row.group()}, {"index", source.state.next()}});
    if (!source.missing.empty())
      list.back().update({{"missing", source.missing}, {"gap", source.is_gap}});
    else if (!source.children.empty())
      list.back()["parent"] = source.row->group();
  }

  [[nodiscard]] std::string description() const {
    nlohmann::ordered_json out{
        {"status", "success"},
        {"id", cut_->id()},
        {"cluster", node_.storage.disk->cluster()},
        {"taken_ms", node_.calendar_ms()},
        {"paused_ms", std::chrono::ceil<std::chrono::milliseconds>(clock::now() - held_at_).count()}};
    auto keyspaces = nlohmann::ordered_json::array();
    for (const auto& part : cut_->parts()) {
      if (!part.row)
        out["index"] = part.state.next();
      else if (part.children.empty())
        describe_shard(*part.row, part, keyspaces);
      for (const auto& child : part.children)
        describe_shard(*child, part, keyspaces);
    }
    out["keyspaces"] = std::move(keyspaces);
    return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }

  const node_cuts::parts& node_;
  std::string keyspace_;
  cuts::omissions allowed_;
  clock::time_point deadline_;
  cut_backend::reply_handler done_;
  std::mutex mutex_;
  int attempt_ = 0;
  shared_map map_;
  std::unique_ptr<cuts::coordinator> cut_;
  clock::time_point held_at_;
};

/// A cursor is the file's running checksum and the next key.
std::string page_with_cursor(std::uint32_t sum, std::optional<std::string_view> next,
                             std::string_view bytes) {
  std::string out;
  put_little(out, static_cast<std::uint32_t>(next ? sizeof sum + next->size() : 0));
  if (next) {
    put_little(out, sum);
    out += *next;
  }
  out += bytes;
  return out;
}

}  // namespace

void node_cuts::create(const std::string& keyspace, cuts::omissions allowed, duration timeout,
                       reply_handler done) {
  if (supports_cuts(parts_.view(), done))
    std::make_shared<cut_request>(parts_, keyspace, allowed, timeout, std::move(done))->start();
}

void node_cuts::renew(std::uint64_t id, duration timeout, reply_handler done) {
  cuts::Command command;
  command.set_step(cuts::Command::RENEW);
  command.set_id(id);
  broadcast(command, timeout, std::move(done));
}

void node_cuts::end(std::uint64_t id, std::optional<std::uint64_t> saved_bytes, duration timeout,
                    reply_handler done) {
  cuts::Command command;
  command.set_step(cuts::Command::END);
  command.set_id(id);
  if (saved_bytes) {
    command.mutable_saved()->set_ms(parts_.calendar_ms());
    command.mutable_saved()->set_bytes(*saved_bytes);
  }
  broadcast(command, timeout, std::move(done));
}

void node_cuts::broadcast(const cuts::Command& command, duration timeout, reply_handler done) {
  const auto view = parts_.view();
  if (!supports_cuts(view, done))
    return;
  std::vector requests{cuts::request_for(nullptr, command)};
  // A parent keeps the views that it took before its seal.
  for (const auto* rows : {&view->map->rows(), &view->map->parents()})
    for (const auto& row : *rows)
      requests.emplace_back(cuts::request_for(row, command)).id = token{row->group()};
  for (auto& request : requests)
    request.timeout = timeout;
  parts_.submit(std::move(requests), [id = command.id(), done = std::move(done)](const client_reply& reply) {
    if (reply.id != token{0})
      return;
    if (reply.code != errc::ok)
      return done(reply);
    if (cuts::State state; !state.ParseFromString(std::string{reply.body.view()}) || id > state.issued())
      return done({{}, errc::compacted, payload{"this cluster has no cut " + std::to_string(id)}});
    done({{}, errc::ok, payload{R"({"status":"success"})"}});
  });
}

std::optional<cut_backend::page_read> node_cuts::read(std::uint64_t id, const shard_row& row,
                                                      std::string_view cursor) const {
  if (cursor.empty())
    return page_read{cuts::page_query{id, {}, keys_of_snapshot_head()}.request_for(row),
                     std::bind_front(&node_cuts::first_page, this, id, row)};
  byte_reader in{cursor};
  const auto sum_before = in.little<std::uint32_t>();
  if (!in.ok())
    return std::nullopt;
  return page_read{cuts::page_query{id, std::string{in.take(in.left())}}.request_for(row),
                   [sum_before](std::string_view body) {
                     const auto page = cuts::page::of(body);
                     auto sum = sum_before;
                     std::string bytes;
                     put_snapshot_rows(bytes, page.rows, page.next.empty(), sum);
                     return page_with_cursor(sum, page.next.empty() ? std::nullopt : std::optional{page.next},
                                             bytes);
                   }};
}

std::variant<std::string, failure> node_cuts::first_page(std::uint64_t id, const shard_row& row,
                                                         std::string_view body) const {
  wire::SnapshotRows rows;
  store_batch batch;
  if (rows.ParseFromString(std::string{cuts::page::of(body).rows}))
    for (int i = 0; i < std::min(rows.keys_size(), rows.values_size()); ++i)
      batch.put(rows.keys(i), rows.values(i));
  const auto state = std::make_shared<memory_store>();
  if (auto failed = state->write(batch, log_index{0}))
    return std::move(*failed);
  wire::SnapshotHead head;
  head.set_current(true);
  head.set_cut(id);
  if (row) {
    const auto map = parts_.view()->map;
    if (!map->find(group_id{row->group()}))
      return failure{errc::compacted, "the shard has been dropped, split or restored; take a new cut"};
    const auto& settings = map->find(row->keyspace())->settings;
    head.set_keyspace_id(identity_of(settings));
    head.set_auto_shards(settings.auto_shards());
  }
  // This runs on a port's thread, and the head of group 0 needs the journal.
  const auto describe = [this, row, begun = std::move(head), state] {
    auto whole = begun;
    const auto is_complete = row ? describe_shard_backup(parts_.storage, *row, state->view(), whole)
                                 : describe_backup(parts_.storage, parts_.machine, state->view(), whole);
    return is_complete ? std::optional{std::move(whole)} : std::nullopt;
  };
  const auto described = disk_.read(describe);
  if (!described)
    return failure{errc::not_caught_up, "this node's disk does not respond; try another node"};
  if (!*described)
    return failure{errc::corrupt,
                   "the view of cut " + std::to_string(id) + " has no log position or no epoch"};
  std::string bytes;
  const auto sum = put_snapshot_head(bytes, **described);
  return page_with_cursor(sum, "", bytes);
}

}  // namespace quorate
