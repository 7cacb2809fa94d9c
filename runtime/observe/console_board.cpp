// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/console_board.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace quorate {

namespace {

constexpr std::int64_t one_event_ms = 1'000;

std::string json_string(std::string_view text) {
  return nlohmann::json(text.substr(0, console_board::text_bytes_max))
      .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string rounded(double value) {
  return nlohmann::json(std::round(value * 100) / 100).dump();
}

template <class List>
void trim(List& list, std::size_t most) {
  while (list.size() > most)
    list.pop_front();
}

}  // namespace

void console_board::sample(std::int64_t now_ms, const std::map<std::string, wire::Figures>& nodes) {
  std::string text = R"(,"writes":{)";
  double p50 = 0;
  double p99 = 0;
  double gap = 0;
  double refused = 0;
  double reads = 0;
  double etcd_requests = 0;
  for (const auto& [name, f] : nodes) {
    text += (text.back() == '{' ? "" : ",") + json_string(name) + ":" + rounded(f.writes());
    p50 = std::max<double>(p50, f.p50_ms());
    p99 = std::max<double>(p99, f.p99_ms());
    gap = std::max<double>(gap, f.gap_ms());
    refused += f.refused();
    reads += f.reads();
    etcd_requests += f.etcd_requests();
  }
  text += R"(},"p50_ms":)" + rounded(p50) + R"(,"p99_ms":)" + rounded(p99) + R"(,"gap_ms":)" + rounded(gap) +
          R"(,"refused":)" + rounded(refused) + R"(,"reads":)" + rounded(reads) + R"(,"etcd_requests":)" +
          rounded(etcd_requests);
  const std::lock_guard lock{mutex_};
  samples_.push_back({++seq_, now_ms, std::move(text)});
  trim(samples_, samples_max);
}

void console_board::know(std::map<node_id, std::string> names) {
  const std::lock_guard lock{mutex_};
  names_ = std::move(names);
}

void console_board::happened(std::int64_t now_ms, std::string_view what, node_id about,
                             std::string_view text) {
  const std::lock_guard lock{mutex_};
  const auto known = names_.find(about);
  const auto node = about == node_id{}      ? self_
                    : known == names_.end() ? "#" + std::to_string(about.value)
                                            : known->second;
  const auto same = std::find_if(events_.rbegin(), events_.rend(),
                                 [&](const event& e) { return e.what == what && e.node == node; });
  if (same != events_.rend() && now_ms - same->at_ms < one_event_ms && text.empty()) {
    ++same->count;
    same->seq = ++seq_;
    return;
  }
  event e;
  e.seq = ++seq_;
  e.at_ms = now_ms;
  e.what = what;
  e.node = node;
  e.json = R"(,"what":)" + json_string(what) + R"(,"node":)" + json_string(node) + R"(,"text":)" +
           json_string(text);
  events_.push_back(std::move(e));
  trim(events_, events_max);
}

void console_board::logged(std::int64_t now_ms, std::string_view level, std::string_view text) {
  auto json = R"(,"level":)" + json_string(level) + R"(,"text":)" + json_string(text);
  const std::lock_guard lock{mutex_};
  lines_.push_back({++seq_, now_ms, std::move(json)});
  trim(lines_, lines_max);
}

std::string console_board::news(std::uint64_t since) const {
  const std::lock_guard lock{mutex_};
  auto out = R"("seq":)" + std::to_string(seq_);
  const auto append = [&](std::string_view name, const auto& list, auto more) {
    out.append(",\"").append(name).append("\":[");
    for (const auto& e : list)
      if (e.seq > since) {
        out += (out.back() == '[' ? "" : ",") + (R"({"t":)" + std::to_string(e.at_ms)) + e.json;
        more(e);
        out += '}';
      }
    out += ']';
  };
  append("samples", samples_, [](const entry&) {});
  append("events", events_, [&](const event& e) { out += R"(,"n":)" + std::to_string(e.count); });
  append("log", lines_, [](const entry&) {});
  return out;
}

}  // namespace quorate
