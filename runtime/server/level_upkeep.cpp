// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/level_upkeep.hpp"

#include "actors/bytes.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"

#include <caf/config_value.hpp>

#include <algorithm>
#include <cstdlib>

namespace quorate {

namespace {

/// A key among the bootstrap rows. Its value is a level (4 bytes) and two times in milliseconds since 1970 (8 each), little-endian.
constexpr std::string_view level_supported_key = "lv";
constexpr duration level_poll_interval = std::chrono::seconds{1};
constexpr duration level_report_lifetime = std::chrono::seconds{10};
constexpr duration worker_silence_max = actor_figures::outdated_worker::silence_max;
constexpr std::uint64_t sighting_save_interval_ms = 60'000;

}  // namespace

std::expected<std::optional<duration>, failure> read_level_delay() {
  constexpr duration longest = std::chrono::days{365};
  const auto* variable = std::getenv("QUORATE_LEVEL_DELAY");
  const std::string text = variable == nullptr || *variable == '\0' ? "24h" : variable;
  if (text == "never")
    return std::nullopt;
  // CAF's units end with hours.
  const auto is_in_days = text.ends_with('d');
  const auto parsed = caf::config_value::parse(is_in_days ? text.substr(0, text.size() - 1) + 'h' : text);
  const auto factor = is_in_days ? 24 : 1;
  const auto* delay = parsed ? caf::get_if<caf::timespan>(&*parsed) : nullptr;
  if (delay == nullptr || *delay < duration{0} || *delay > longest / factor)
    return std::unexpected{failure{
        errc::bad_config, "QUORATE_LEVEL_DELAY is " + quorate::quoted(text) +
                              "; it must be never, or a time of up to a year such as 0s, 30min or 3d"}};
  return *delay * factor;
}

level_upkeep::level_upkeep(parts node, const journal& saved, std::shared_ptr<job_thread> thread)
    : node_(std::move(node)) {
  const auto row = saved.view(lasting_role(founding::kind))->get(level_supported_key).value_or("");
  byte_reader in{row};
  supported_ = in.little<std::uint32_t>();
  since_ms_ = in.little<std::uint64_t>();
  outdated_ms_ = saved_outdated_ms_ = in.little<std::uint64_t>();
  job_.emplace(std::move(thread), level_poll_interval, [this](const std::stop_token&) { return advance(); });
}

void level_upkeep::save_times() {
  std::string row;
  put_little(row, supported_, since_ms_, outdated_ms_);
  node_.host.save({{key_prefix_of(lasting_role(founding::kind)) + std::string{level_supported_key}, row,
                    std::nullopt, false}},
                  true);
  saved_outdated_ms_ = outdated_ms_;
}

std::string level_upkeep::watch_outdated_workers() {
  const auto now_ms = node_.now_ms();
  auto before = std::exchange(sightings_, node_.monitor.outdated_worker_sightings());
  // A group's time can be ahead of this clock, and this clock can be set back.
  outdated_ms_ = std::min(outdated_ms_, now_ms);
  for (const auto& [names, seen_ms] : sightings_)
    if (before[names] != seen_ms)
      outdated_ms_ = std::max(outdated_ms_, std::min(seen_ms, now_ms));
  if (outdated_ms_ >= saved_outdated_ms_ + sighting_save_interval_ms)
    save_times();
  if (sightings_.empty() || std::chrono::milliseconds{now_ms - outdated_ms_} >= worker_silence_max)
    return {};
  const auto& [workflow, consumer] =
      std::ranges::max_element(sightings_, {}, &outdated_workers::sightings::value_type::second)->first;
  return "a worker of the consumer " + quorate::quoted(consumer) + " of the workflow " + workflow +
         " cannot use task queues";
}

duration level_upkeep::wait_for_workers(std::uint64_t now_ms) const {
  duration wait{0};
  if (outdated_ms_ != 0)
    wait = std::max(*node_.delay, worker_silence_max) -
           std::chrono::milliseconds{now_ms - std::min(now_ms, outdated_ms_)};
  // After a restart or an outage, the workers have yet to show what they are.
  const duration served = std::chrono::steady_clock::now() - *serves_since_;
  if (served < worker_silence_max && node_.monitor.may_have_task_consumers())
    wait = std::max(wait, worker_silence_max - served);
  return wait;
}

std::uint32_t level_upkeep::own_wait_s(std::uint32_t present, std::uint32_t next) {
  const auto now_ms = node_.now_ms();
  if (const auto supported = next > present ? next : 0; supported != supported_ || now_ms < since_ms_) {
    supported_ = supported;
    since_ms_ = now_ms;
    save_times();
  }
  if (!node_.delay)
    return level_schedule::held;
  // This node may not have executed the report of the last upgraded node yet.
  if (present < level_schedule::rollback_level)
    return 0;
  const duration waited = std::chrono::milliseconds{supported_ != 0 ? now_ms - since_ms_ : 0};
  auto wait = std::max(*node_.delay - waited, duration{0});
  if (present < task_queues_level)
    wait = std::max(wait, wait_for_workers(now_ms));
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::seconds>(wait).count());
}

duration level_upkeep::advance() {
  const auto now = node_.host.figures();
  const auto& record = now.replica.epoch;
  // During a replay, the record is an old one.
  if (!record || now.replica.catching_up || !now.peers.majority) {
    serves_since_.reset();
    node_.monitor.set_level_outlook(std::nullopt, {});
    return level_poll_interval;
  }
  if (record->level() >= level_newest) {
    node_.monitor.set_level_outlook(std::nullopt, {});
    return std::chrono::hours{24};
  }
  if (!serves_since_)
    serves_since_ = std::chrono::steady_clock::now();
  const auto outdated_worker = record->level() + 1 == task_queues_level ? watch_outdated_workers() : "";
  std::map<node_id, std::uint32_t> waits_s;
  for (const auto& [id, peer] : now.peers.peers)
    if (peer.reachable && peer.figures && peer.figures->has_level_wait_s() &&
        peer.figures_age < level_report_lifetime)
      waits_s[id] = peer.figures->level_wait_s();
  waits_s[node_.self] = own_wait_s(record->level(), level_schedule::next_level(*record));
  // Only a member hears all nodes.
  auto outlook = now.replica.member ? level_schedule::outlook_of(*record, waits_s, level_newest)
                                    : level_schedule::outlook{};
  if (outlook.wait_s && !outdated_worker.empty())
    outlook = {outlook.level, std::nullopt, outdated_worker};
  node_.monitor.set_level_outlook(waits_s[node_.self], outlook);
  if (!outlook.is_due() || !now.replica.changes.empty())
    return level_poll_interval;
  if (std::exchange(announced_, outlook.level) != outlook.level)
    node_.log.write(severity::info, "node",
                    "all nodes support feature level " + std::to_string(outlook.level) + "; raising it");
  node_.admin.reconfigure({{.what = cluster_wish::kind::level, .level = outlook.level}, level_poll_interval},
                          [](const reconfiguration_reply&) {});
  return 2 * level_poll_interval;
}

}  // namespace quorate
