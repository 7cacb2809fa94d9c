// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/peer_survey.hpp"

#include "actors/limits.hpp"

#include <algorithm>
#include <future>

namespace quorate {

void mark_as_loading(peer_report& peer) {
  peer.is_loading = true;
  if (peer.name.empty())
    peer.name = peer.address;
}

peer_survey::peer_survey(const cluster_spec& spec, const std::string& self, member_to_ask targets)
    : how_(std::move(targets)) {
  if (!how_.at.empty())
    nodes_.emplace_back(how_.at, "");
  for (const auto& address : how_.others)
    nodes_.emplace_back(address, "");
  targets_ = nodes_.size();
  for (const auto votes : {true, false})
    for (const auto& node : spec.nodes)
      if (node.name != self && node.votes == votes)
        nodes_.emplace_back(client_address_of(node), node.name);
}

void peer_survey::remember_loading(std::vector<peer_report>& peers) {
  constexpr std::chrono::seconds remembered_for{15};
  const auto now = std::chrono::steady_clock::now();
  for (auto& peer : peers) {
    auto& until = loading_until_[peer.address];
    if (peer.is_loading)
      until = now + remembered_for;
    else if (peer.what != peer_report::finding::silent)
      until = {};
    else if (now < until)
      mark_as_loading(peer);
  }
}

std::vector<peer_report> peer_survey::of_first(std::size_t count) const {
  constexpr std::size_t configured_at_once = 16;
  static_assert(configured_at_once >= limits::members_max);
  const auto is_empty = [](const peer_report& peer) { return peer.what == peer_report::finding::empty; };
  std::vector<peer_report> reports;
  for (std::size_t next = 0; next < count && std::ranges::all_of(reports, is_empty);) {
    std::vector<std::future<peer_report>> responses;
    for (auto i = next; i < std::min(count, next + targets_ + configured_at_once); ++i)
      responses.push_back(std::async(std::launch::async, report_of_node,
                                     member_to_ask{nodes_[i].first, how_.streams, {}, how_.cluster},
                                     nodes_[i].second));
    for (auto& response : responses) {
      auto report = response.get();
      report.is_join_target = next++ < targets_;
      // A target is usually a configured node too.
      if (std::ranges::count(reports, report.address, &peer_report::address) == 0 ||
          (report.what == peer_report::finding::silent && !report.is_loading))
        reports.push_back(std::move(report));
    }
  }
  return reports;
}

}  // namespace quorate
