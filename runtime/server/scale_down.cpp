// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/scale_down.hpp"

#include "actors/bytes.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/founding.hpp"

#include <future>

namespace quorate {

namespace {

/// A key among the bootstrap rows. Its value is the count (4 bytes, little-endian) and the pattern of the names.
constexpr std::string_view node_count_key = "n";
constexpr duration scale_down_poll = std::chrono::milliseconds{200};
constexpr duration surplus_removal_timeout = std::chrono::seconds{10};

std::string name_by_pattern(std::string pattern, std::size_t index) {
  constexpr std::string_view mark = "{i}";
  for (auto at = pattern.find(mark); at != std::string::npos; at = pattern.find(mark))
    pattern.replace(at, mark.size(), std::to_string(index));
  return pattern;
}

}  // namespace

scale_down::scale_down(const cluster_spec& spec, const journal& saved, node_host& host, admin_backend& admin,
                       node_monitor& monitor, node_logger& log)
    : spec_(spec), host_(host), admin_(admin), monitor_(monitor), log_(log) {
  const auto row = saved.view(lasting_role(founding::kind))->get(node_count_key).value_or("");
  byte_reader in{row};
  const auto count = in.little<std::uint32_t>();
  const auto pattern = in.take(in.left());
  if (pattern.empty() && spec.node_pattern.empty())
    return;
  count_before_ = pattern == spec.node_pattern ? count : 0;
  if (count_before_ < spec.nodes.size())
    save_count();
  else if (count_before_ > spec.nodes.size())
    thread_ = std::jthread{[this](const std::stop_token& stop) {
      for (; !stop.stop_requested(); std::this_thread::sleep_for(scale_down_poll))
        if (advance(stop)) {
          monitor_.set_scale_down_blocked("");
          return save_count();
        }
    }};
}

void scale_down::save_count() const {
  std::string row;
  put_little(row, static_cast<std::uint32_t>(spec_.nodes.size()));
  host_.save({{key_prefix_of(lasting_role(founding::kind)) + std::string{node_count_key},
               row + spec_.node_pattern, std::nullopt, false}},
             true);
}

bool scale_down::advance(const std::stop_token& stop) {
  const auto now = host_.figures();
  const auto& record = now.replica.epoch;
  if (!record || !now.peers.majority)
    return false;
  std::string name;
  for (auto index = spec_.nodes.size(); index < count_before_; ++index)
    if (auto one = name_by_pattern(spec_.node_pattern, index);
        member_named(*record, one) != nullptr || observer_named(*record, one) != nullptr)
      name = std::move(one);
  if (name.empty() || !now.replica.member)
    return true;
  ENSURE(spec_.find(name) == nullptr, "a configured node is taken for surplus");
  const auto promise = std::make_shared<std::promise<reconfiguration_reply>>();
  auto result = promise->get_future();
  admin_.reconfigure({{.what = cluster_wish::kind::remove, .node = {{}, name, {}}}, surplus_removal_timeout},
                     [promise](reconfiguration_reply reply) { promise->set_value(std::move(reply)); });
  while (result.wait_for(scale_down_poll) != std::future_status::ready)
    if (stop.stop_requested())
      return false;
  const auto reply = result.get();
  const auto failed = reply.code != errc::ok;
  const auto line = "cluster.nodes.count has fallen to " + std::to_string(spec_.nodes.size()) + ": " + name +
                    (failed             ? " cannot be removed yet: " + reply.message
                     : reply.complete() ? " has been removed"
                                        : " is being removed");
  monitor_.set_scale_down_blocked(failed ? line : "");
  if (std::exchange(logged_, line) != line)
    log_.write(failed ? severity::warning : severity::info, "node", line);
  return false;
}

}  // namespace quorate
