// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/audit_log.hpp"

#include "runtime/access/roles.hpp"
#include "runtime/encoding/controls.hpp"
#include "runtime/encoding/utc_time.hpp"
#include "runtime/observe/audit_writer.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <ctime>

namespace quorate {

namespace {

constexpr std::chrono::minutes alike_for{1};
constexpr std::size_t kinds_max = 1'024;  // of refusals that are remembered
// Anybody can cause a rejection, so its line lists only so much.
constexpr std::size_t rejected_keys_max = 16;
constexpr std::size_t rejected_action_bytes_max = 512;

std::string time_now() {
  return encoding::format_utc(
      "{:%FT%TZ}", std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now()));
}

/// A refusal says who was kept out; everything else has to be there line by line.
bool is_refusal(const audit_entry& entry) {
  return entry.outcome != "ok" && entry.outcome != "begun";
}

/// Rejections of one kind are counted together.
std::string rejection_kind(const audit_entry& entry) {
  // A throttled client chooses the user name, and could make each attempt a kind of its own.
  const auto principal = entry.outcome == "too_many_attempts" ? std::string{} : entry.principal;
  return principal + "\n" + entry.address + "\n" + entry.outcome;
}

audit_entry abridged(const audit_entry& entry) {
  auto out = entry;
  out.keys.resize(std::min(out.keys.size(), rejected_keys_max));
  out.action.resize(std::min(out.action.size(), rejected_action_bytes_max));
  return out;
}

/// JSON holds only UTF-8, so other keys go percent-encoded into a field of another name.
void set_key_field(nlohmann::ordered_json& object, const std::string& name, const std::string& key) {
  using handler = nlohmann::json::error_handler_t;
  const nlohmann::json text = key;
  if (text.dump(-1, ' ', false, handler::ignore) == text.dump(-1, ' ', false, handler::replace)) {
    object[name] = key;
    return;
  }
  std::string encoded;
  for (const char c : key) {
    char escape[4];
    std::snprintf(escape, sizeof escape, "%%%02X", static_cast<unsigned char>(c));
    encoded += c > ' ' && c < '\x7f' && c != '%' ? std::string(1, c) : escape;
  }
  object[name + "_encoded"] = encoded;
}

nlohmann::ordered_json audited_keys(const std::vector<access_need>& needs) {
  auto list = nlohmann::ordered_json::array();
  for (const auto& need : needs) {
    if ((need.what != access_verb::read && need.what != access_verb::write) || is_for_any(need))
      continue;
    nlohmann::ordered_json item{{"verb", need.what == access_verb::read ? "read" : "write"},
                                {"service", need.service}};
    if (!need.keyspace.empty())
      item["keyspace"] = need.keyspace;
    if (need.to == need.from + '\0') {
      set_key_field(item, "key", need.from);
    } else {
      set_key_field(item, "from", need.from);
      if (!need.to.empty())
        set_key_field(item, "to", need.to);
    }
    list.push_back(std::move(item));
  }
  return list;
}

}  // namespace

audit_log::audit_log(std::string path, std::string node, limits most)
    : node_(std::move(node)), most_(most),
      writer_(std::make_unique<audit_writer>(std::move(path), most.file_bytes_max, most.files_max)) {}

audit_log::~audit_log() {
  end_periods(std::chrono::steady_clock::time_point::max());
}

bool audit_log::append(const audit_entry& entry) {
  nlohmann::ordered_json line;
  line["time"] = time_now();
  line["node"] = node_;
  line["principal"] = entry.principal;
  line["via"] = entry.via;
  line["address"] = entry.address;
  line["action"] = entry.action;
  line["outcome"] = entry.outcome;
  if (auto keys = audited_keys(entry.keys); !keys.empty())
    line["keys"] = std::move(keys);
  if (!entry.reason.empty())
    line["reason"] = entry.reason;
  if (entry.count > 1)
    line["count"] = entry.count;
  const auto text = line.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  // A request whose beginning is not recorded in time is not executed.
  return writer_->write(encoding::escape_json_controls(text) + "\n", entry.outcome == "begun"
                                                                         ? audit_writer::if_late::withdraw
                                                                         : audit_writer::if_late::keep);
}

bool audit_log::write(const audit_entry& entry) {
  if (!is_refusal(entry))
    return append(entry);
  const std::lock_guard lock{mutex_};
  const auto now = std::chrono::steady_clock::now();
  const auto kind = rejection_kind(entry);
  if (const auto known = alike_.find(kind); known != alike_.end() && known->second.since + alike_for < now)
    end_periods(now - alike_for);
  else if (known == alike_.end() && alike_.size() >= kinds_max)
    end_periods(std::chrono::steady_clock::time_point::max());
  auto& like = alike_.try_emplace(kind, refusals{now}).first->second;
  if (++like.count <= most_.alike_max)
    return append(abridged(entry));
  if (like.count == most_.alike_max + 1)
    like.suppressed = abridged(entry);
  return true;
}

void audit_log::flush(std::chrono::steady_clock::time_point now) {
  const std::lock_guard lock{mutex_};
  end_periods(now - alike_for);
  if (const auto dropped = writer_->take_dropped(); dropped > 0)
    static_cast<void>(append({.action = "write audit log", .outcome = "dropped", .count = dropped}));
}

void audit_log::end_periods(std::chrono::steady_clock::time_point before) {
  for (auto one = alike_.begin(); one != alike_.end();) {
    auto& period = one->second;
    if (period.since >= before) {
      ++one;
      continue;
    }
    if (period.count > most_.alike_max) {
      period.suppressed.count = period.count - most_.alike_max;
      static_cast<void>(append(period.suppressed));
    }
    one = alike_.erase(one);
  }
}

}  // namespace quorate
