// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/joining.hpp"

#include "actors/wording.hpp"
#include "runtime/base/http_client/built_in_endpoints.hpp"
#include "runtime/base/http_client/connection.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/recovery/join_access.hpp"
#include "runtime/recovery/peer_survey.hpp"
#include "runtime/replica/forced_start.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <future>
#include <map>
#include <utility>

namespace quorate {

namespace {

using nlohmann::json;
using namespace std::chrono_literals;

constexpr std::size_t answer_bytes_max = std::size_t{4} << 20;

struct answer {
  unsigned status = 0;  ///< 0: there is none
  json body;
  std::string error = {};  ///< why there is none
  bool needs_tls = false;

  [[nodiscard]] std::string text(const char* field) const {
    const auto found = body.is_object() ? body.find(field) : body.end();
    return found != body.end() && found->is_string() ? found->get<std::string>() : std::string{};
  }
};

answer ask(const member_to_ask& member, const http_client::request& request) {
  const auto place = split_endpoint(member.at);
  if (!place)
    return {0, {}, "it is not of the form host:port"};
  http_client::connection connection{{place->first, place->second}, member.streams};
  const auto over_http = [&connection](http_client::request what) {
    http_client::ask_for_built_in(what);
    return connection.send(what, {.connect = 2s,
                                  .deadline = std::chrono::steady_clock::now() + 3s,
                                  .body_bytes_max = answer_bytes_max});
  };
  const auto& access = member.streams.access;
  const auto result = access ? access->send(member.at, request, over_http) : over_http(request);
  if (const auto* failed = std::get_if<http_client::error>(&result))
    return {0, {}, failed->message, failed->cause == http_client::error::kind::tls};
  const auto& response = std::get<http_client::response>(result);
  return {response.status, json::parse(response.body, nullptr, false)};
}

std::optional<wire::Hello> read_welcome(const std::string& digits) {
  const auto bytes = encoding::from_hex(digits);
  wire::Hello out;
  if (!bytes || !out.ParseFromString(*bytes) || out.admitted() == 0)
    return std::nullopt;
  return out;
}

/// Returns 0 unless the object has a disk ID.
disk_id disk_in(const json& node) {
  const auto digits = answer{200, node}.text("disk");
  disk_id disk;
  std::from_chars(digits.data(), digits.data() + digits.size(), disk.value, 16);
  return disk;
}

std::map<std::string, disk_id> voters_up_in(const json& view) {
  const auto says = [](const json& object, const char* field) {
    return object.contains(field) && object[field] == true;
  };
  std::map<std::string, disk_id> up;
  for (const auto& voter : view.value("members", json::array()))
    if (says(voter, "self")
            ? !says(view.value("log", json{}), "quarantined")
            : says(voter, "reachable") && says(voter, "connected") && !says(voter, "quarantined"))
      up[answer{200, voter}.text("name")] = disk_in(voter);
  return up;
}

std::string wish_of(const member& self) {
  json wish{{"name", self.name}, {"disk", hexadecimal(self.disk.value)}};
  if (const auto place = split_endpoint(self.address)) {
    // Members join host and port as they are, so an IPv6 address keeps its brackets.
    wish["host"] = self.address.starts_with('[') ? "[" + place->first + "]" : place->first;
    wish["port"] = place->second;
  }
  if (self.id != node_id{})
    wish["id"] = self.id.value;
  if (!self.http.empty())
    wish["http"] = self.http;
  if (self.purpose == observer_purpose::standby)
    wish["standby"] = true;
  else if (self.purpose == observer_purpose::permanent)
    wish["votes"] = false;
  return wish.dump();
}

/// A member can replace a disk only with one that has asked it, and any member may be told to. `view` is one's GET /cluster.
void ask_other_members(const json& view, const member_streams& streams, const member& self) {
  const auto up = voters_up_in(view);
  std::vector<std::future<void>> requests;
  for (const auto& voter : view.value("members", json::array()))
    if (const answer entry{200, voter}; !voter.contains("self") && up.contains(entry.text("name")))
      requests.push_back(std::async(std::launch::async, [entry, &streams, &self] {
        // From here, the address may lead to another cluster.
        if (const member_to_ask other{entry.text("http"), streams};
            disk_in(ask(other, {"GET", "/cluster"}).body) == disk_in(entry.body))
          ask_again(other, self);
      }));
}

}  // namespace

std::optional<wire::Hello> fetch_welcome(const member_to_ask& member, disk_id disk) {
  const auto found = ask(member, {"GET", "/cluster/welcome?disk=" + hexadecimal(disk.value)});
  auto welcome = found.status == 200 ? read_welcome(found.text("welcome")) : std::nullopt;
  if (welcome && member.streams.access)
    member.streams.access->learn(welcome->epoch());
  return welcome;
}

std::optional<std::string> fetch_schema(const member_to_ask& member) {
  const auto found = ask(member, {"GET", "/schema"});
  return found.status == 200 && found.body.is_object() ? std::optional{found.body.dump()} : std::nullopt;
}

std::optional<wire::Hello> fetch_own_welcome(const member_to_ask& member) {
  const auto disk = disk_in(ask(member, {"GET", "/cluster"}).body);
  return disk == disk_id{} ? std::nullopt : fetch_welcome(member, disk);
}

std::optional<wire::Hello> choose_member(member_to_ask& member) {
  auto all = member.others;
  all.push_back(member.at);
  std::vector<std::future<std::optional<wire::Hello>>> responses;
  responses.reserve(all.size());
  for (const auto& at : all)
    responses.push_back(std::async(std::launch::async, fetch_own_welcome, member_to_ask{at, member.streams}));
  std::optional<wire::Hello> newest;
  std::size_t chosen = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto one = responses[i].get();
    if (!one || (!member.cluster.empty() && one->founding().cluster() != member.cluster))
      continue;
    if (!newest || is_later_history(one->founding(), newest->founding()) ||
        (!is_later_history(newest->founding(), one->founding()) &&
         one->epoch().number() > newest->epoch().number())) {
      newest = std::move(one);
      chosen = i;
    }
  }
  std::rotate(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(chosen), all.end());
  member.at = all.front();
  member.others.assign(all.begin() + 1, all.end());
  return newest;
}

peer_report report_of_node(const member_to_ask& member, const std::string& name) {
  peer_report report{name, member.at};
  const auto found = ask(member, {"GET", "/cluster"});
  if (found.status != 200) {
    report.why = found.status == 0 ? found.error : found.text("message");
    if (found.status == 503 && found.body.is_object() && found.body.contains("loading"))
      mark_as_loading(report);
    return report;
  }
  if (!found.body.is_object() || found.text("name") != member.cluster ||
      (!name.empty() && found.text("node") != name)) {
    report.why = "that is the node " + quorate::quoted(found.text("node")) + " of the cluster " +
                 quorate::quoted(found.text("name"));
    return report;
  }
  report.name = found.text("node");
  report.is_loading = found.body.value("loading", json{}) == true;
  if (found.body.value("empty", json{}) == true) {
    report.what = peer_report::finding::empty;
  } else if (const auto welcome = fetch_welcome(member, disk_in(found.body))) {
    report.what = peer_report::finding::running;
    report.lineage = lineage_of(welcome->founding());
    report.record = welcome->epoch();
    report.voters_up = voters_up_in(found.body);
    for (const auto& invited : found.body.value("invited", json::array()))
      if (invited.is_string())
        report.invited.push_back(invited.get<std::string>());
  } else {
    report.what = peer_report::finding::stopped;
  }
  return report;
}

node_probe probe_node(const member_to_ask& member, const std::string& name) {
  const auto report = report_of_node(member, name);
  if (report.what == peer_report::finding::silent)
    return {.why = report.why};
  return {report.what == peer_report::finding::empty ? node_probe::finding::empty
                                                     : node_probe::finding::has_cluster};
}

void ask_again(const member_to_ask& member, const quorate::member& self) {
  static_cast<void>(ask(member, {"POST", "/cluster/nodes?timeout_ms=1", wish_of(self)}));
}

std::variant<wire::Hello, failure> join_cluster(const member_to_ask& member, const std::string& cluster,
                                                const quorate::member& self,
                                                const std::function<bool(duration)>& wait,
                                                const std::function<void(const std::string&)>& tell) {
  const auto wish = wish_of(self);
  auto chosen = member;
  const auto& at = chosen.at;
  std::map<std::string, std::string> told;
  do {
    if (!chosen.others.empty())
      static_cast<void>(choose_member(chosen));
    // Before it is asked for anything: a wish would stay there.
    const auto view = ask(chosen, {"GET", "/cluster"});
    if (const auto name = view.text("name"); !name.empty() && name != cluster)
      return failure{errc::bad_config, "--join: " + at + " belongs to the cluster " + quorate::quoted(name) +
                                           ", but the config file describes " + quorate::quoted(cluster)};
    const auto asked = ask(chosen, {"POST", "/cluster/nodes?timeout_ms=300", wish});
    if (asked.needs_tls)
      return failure{errc::bad_config,
                     "--join: " + at + " speaks HTTPS only; configure cluster.tls as on the members"};
    // Nobody can mend these by waiting.
    if (asked.status == 400 || asked.status == 404 || asked.text("error") == "address_in_use")
      return failure{errc::bad_config, "--join: " + at + " rejected the request: " + asked.text("message")};
    if (auto found = fetch_welcome(chosen, self.disk))
      return *std::move(found);
    if (asked.text("error") == "name_in_use" && view.body.is_object())
      ask_other_members(view.body, chosen.streams, self);
    const auto why = asked.status == 0     ? "no response from " + at + ": " + asked.error
                     : asked.status >= 300 ? at + " responded: " + asked.text("message")
                                           : std::string{};
    if (!why.empty() && std::exchange(told[at], why) != why)
      tell("waiting to join: " + why);
  } while (wait(300ms));
  return failure{errc::shutting_down,
                 "stopped before this node joined the cluster" + (told[at].empty() ? "" : ": " + told[at])};
}

}  // namespace quorate
