// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/import_source.hpp"

#include "runtime/cli/asking.hpp"
#include "runtime/encoding/base64.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <thread>

namespace quorate::cli {

using nlohmann::json;

namespace {

/// The page size adapts to the values, so that a page has about this many bytes.
constexpr std::size_t source_page_bytes = std::size_t{8} << 20;
constexpr std::size_t source_page_keys_max = 2'000;
/// etcd is silent while it reads a large range or an old part of its history.
constexpr std::chrono::milliseconds source_silence_min = std::chrono::seconds{30};
constexpr std::chrono::milliseconds source_retry_pause{100};
constexpr std::chrono::milliseconds source_probe_timeout = std::chrono::seconds{5};
/// A zero byte, which is both the first key and the end of all keys.
constexpr const char* all_keys_bound = "AA==";

/// Another attempt may succeed.
class transient_source_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

class oversized_source_response : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// The gateway writes 64-bit numbers as strings, and omits zeros.
template <class Integer = std::int64_t>
Integer gateway_number(const json& object, const std::string& name) {
  const auto text = text_of(object, name);
  Integer number = 0;
  if (!text.empty() && std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc{})
    throw std::runtime_error{"the source's field " + name + " is not a number"};
  return number;
}

std::string gateway_bytes(const json& object, const std::string& name) {
  auto bytes = encoding::from_base64(text_of(object, name));
  if (!bytes)
    throw std::runtime_error{"the source's field " + name + " is not base64"};
  return *std::move(bytes);
}

kvs::msg::KeyValue gateway_entry(const json& object) {
  kvs::msg::KeyValue kv;
  kv.set_key(gateway_bytes(object, "key"));
  kv.set_value(gateway_bytes(object, "value"));
  kv.set_create_revision(gateway_number(object, "create_revision"));
  kv.set_mod_revision(gateway_number(object, "mod_revision"));
  kv.set_version(gateway_number(object, "version"));
  kv.set_lease(gateway_number(object, "lease"));
  return kv;
}

std::vector<kvs::msg::Event> gateway_events(const json& result) {
  std::vector<kvs::msg::Event> events;
  for (const auto& one : list_of(result, "events")) {
    auto& event = events.emplace_back();
    event.set_type(text_of(one, "type") == "DELETE" ? kvs::msg::Event::DELETE : kvs::msg::Event::PUT);
    *event.mutable_kv() = gateway_entry(one.at("kv"));
    if (one.contains("prev_kv"))
      event.mutable_prev_kv()->set_lease(gateway_number(one["prev_kv"], "lease"));
  }
  return events;
}

}  // namespace

import_source::import_source(options settings)
    : options_(std::move(settings)), addresses_(http_client::parse_addresses(options_.urls)) {
  using http_client::url_scheme;
  const auto has_tls_files = !options_.tls.ca.empty() || !options_.tls.certificate.empty();
  for (auto& address : addresses_) {
    if (address.scheme == url_scheme::unspecified)
      address.scheme = has_tls_files ? url_scheme::https : url_scheme::http;
    if (address.scheme == url_scheme::https && !tls_)
      tls_ = std::make_shared<const http_client::client_tls>(options_.tls);
  }
}

void import_source::require_available() const {
  auto impatient = options_;
  impatient.timeout = std::min(options_.timeout, source_probe_timeout * static_cast<int>(addresses_.size()));
  static_cast<void>(import_source{std::move(impatient)}.current());
}

std::string import_source::name() const {
  return "the source " + endpoint_text(addresses_[current_]);
}

void import_source::fail(std::int64_t grpc_code, const std::string& message) {
  constexpr std::int64_t deadline_exceeded = 4;
  constexpr std::int64_t resource_exhausted = 8;
  constexpr std::int64_t unavailable = 14;
  const auto mentions = [&](const char* text) { return message.find(text) != std::string::npos; };
  const auto text = name() + " reports: " + message;
  if (mentions("has been compacted"))
    throw history_lost{text};
  if (!token_.empty() && (mentions("invalid auth token") || mentions("revision of auth store is old"))) {
    token_.clear();
    throw transient_source_error{text};
  }
  if (grpc_code == deadline_exceeded || grpc_code == resource_exhausted || grpc_code == unavailable)
    throw transient_source_error{text};
  if (mentions("user name is empty") || mentions("permission denied") || mentions("authentication failed"))
    throw std::runtime_error{text + "; name a user who may read all keys with --from-user and "
                                    "--from-password-file"};
  throw std::runtime_error{text};
}

json import_source::parse(const std::string& body) const {
  auto parsed = json::parse(body, nullptr, false);
  if (!parsed.is_object())
    throw std::runtime_error{name() + " does not answer as etcd's JSON gateway does: check that --from is a "
                                      "client URL of etcd 3.4 or later, without --enable-grpc-gateway=false"};
  return parsed;
}

std::string import_source::send(const std::string& path, const json& body,
                                const http_client::body_sink& sink) {
  using kind = http_client::error::kind;
  const auto& address = addresses_[current_];
  if (!connection_)
    connection_.emplace(address, address.scheme == http_client::url_scheme::https ? tls_ : nullptr);
  http_client::request request{"POST", path, body.dump(), {{"Content-Type", "application/json"}}};
  if (!token_.empty())
    request.fields["Authorization"] = token_;
  const http_client::limits within{.connect = options_.timeout / static_cast<int>(addresses_.size()),
                                   .inactivity = std::max(options_.timeout, source_silence_min)};
  auto result = connection_->send(request, within, sink);
  if (const auto* error = std::get_if<http_client::error>(&result)) {
    const auto text = name() + " cannot be read: " + error->message;
    if (error->cause == kind::protocol && error->message.find("larger than") != std::string::npos)
      throw oversized_source_response{text};
    if (error->cause == kind::tls || error->cause == kind::protocol)
      throw std::runtime_error{text +
                               " (for the source, use --from, --from-cacert, --from-cert and --from-key)"};
    throw transient_source_error{text};
  }
  auto& response = std::get<http_client::response>(result);
  if (response.status == 200)
    return std::move(response.body);
  auto error = json::parse(response.body, nullptr, false);
  if (error.is_object() && error.contains("error") && error["error"].is_object())
    fail(gateway_number(error["error"], "grpc_code"), text_of(error["error"], "message"));
  if (error.is_object() && error.contains("code"))
    fail(gateway_number(error, "code"), text_of(error, "message"));
  const auto text = name() + " returns HTTP status " + std::to_string(response.status);
  if (response.status >= 500)
    throw transient_source_error{text};
  // etcd explains in plain text why it refuses a client certificate.
  if (response.status == 400 && !error.is_object())
    throw std::runtime_error{text + ": " + response.body.substr(0, response.body.find('\n')).substr(0, 200)};
  throw std::runtime_error{text + " for " + path +
                           ": check that --from is a client URL of etcd 3.4 or later"};
}

void import_source::retry(const std::function<void()>& attempt) {
  std::optional<std::chrono::steady_clock::time_point> deadline;
  for (std::size_t failures = 1;; ++failures) {
    try {
      if (token_.empty() && !options_.user.empty()) {
        const json login{{"name", options_.user}, {"password", options_.password}};
        token_ = text_of(parse(send("/v3/auth/authenticate", login, {})), "token");
      }
      return attempt();
    } catch (const transient_source_error&) {
      const auto time = std::chrono::steady_clock::now();
      deadline = deadline.value_or(time + options_.timeout);
      if (time >= *deadline && failures >= addresses_.size())
        throw;
    }
    connection_.reset();
    current_ = (current_ + 1) % addresses_.size();
    std::this_thread::sleep_for(source_retry_pause);
  }
}

json import_source::call(const std::string& path, const json& body) {
  json response;
  retry([&] { response = parse(send(path, body, {})); });
  if (!response.contains("header"))
    throw std::runtime_error{name() + " is not an etcd: its response has no header"};
  return response;
}

import_source::position import_source::current() {
  const auto response = call("/v3/kv/range", {{"key", all_keys_bound}, {"count_only", true}});
  const auto& header = response.at("header");
  return {gateway_number<std::uint64_t>(header, "cluster_id"), gateway_number(header, "revision")};
}

import_source::page import_source::read(const std::string& after, std::int64_t revision) {
  json response;
  while (response.is_null()) {
    try {
      response = call("/v3/kv/range", {{"key", encoding::to_base64(after + '\0')},
                                       {"range_end", all_keys_bound},
                                       {"revision", std::to_string(revision)},
                                       {"limit", std::to_string(page_keys_)}});
    } catch (const oversized_source_response&) {
      if (page_keys_ == 1)
        throw;
      page_keys_ = std::max<std::size_t>(page_keys_ / 16, 1);
    }
  }
  page out;
  std::size_t bytes = 1;
  for (const auto& one : list_of(response, "kvs"))
    bytes += out.entries.emplace_back(gateway_entry(one)).ByteSizeLong();
  out.remaining = gateway_number(response, "count") - std::ssize(out.entries);
  if (out.remaining < 0 || (out.entries.empty() && out.remaining > 0))
    throw std::runtime_error{name() + " returns a wrong number of keys"};
  page_keys_ = std::clamp<std::size_t>(out.entries.size() * source_page_bytes / bytes, 1,
                                       std::min(4 * page_keys_, source_page_keys_max));
  return out;
}

void import_source::watch(std::int64_t from, bool with_previous, const event_handler& handler) {
  const json create{{"key", all_keys_bound},
                    {"range_end", all_keys_bound},
                    {"start_revision", std::to_string(from)},
                    {"prev_kv", with_previous},
                    {"fragment", true}};
  auto has_delivered = false;
  const auto on_message = [&](const json& message) {
    if (message.contains("error"))
      fail(gateway_number(message["error"], "grpc_code"), text_of(message["error"], "message"));
    const auto& result = message.at("result");
    if (gateway_number(result, "compact_revision") > 0)
      throw history_lost{name() + " has compacted revision " + std::to_string(from)};
    if (result.value("canceled", false))
      fail(0, "the watch was canceled: " + text_of(result, "cancel_reason"));
    auto events = gateway_events(result);
    has_delivered = has_delivered || !events.empty();
    return events.empty() || handler(std::move(events), result.value("fragment", false));
  };
  retry([&] {
    std::string line;
    auto is_wanted = true;
    const auto on_data = [&](std::string_view bytes) {
      for (std::size_t end = 0; is_wanted && (end = bytes.find('\n')) != std::string_view::npos;
           line.clear()) {
        is_wanted = on_message(parse(line.append(bytes.substr(0, end))));
        bytes.remove_prefix(end + 1);
      }
      line.append(bytes);
      return is_wanted;
    };
    try {
      send("/v3/watch", {{"create_request", create}}, {.data = on_data});
      if (is_wanted)
        throw transient_source_error{name() + " has closed the watch"};
    } catch (const transient_source_error&) {
      // Only the caller knows from where to continue.
      if (!has_delivered)
        throw;
    }
  });
}

std::vector<std::int64_t> import_source::lease_ids() {
  const auto response = call("/v3/lease/leases", json::object());
  std::vector<std::int64_t> ids;
  for (const auto& lease : list_of(response, "leases"))
    ids.push_back(gateway_number(lease, "ID"));
  return ids;
}

std::int64_t import_source::granted_ttl(std::int64_t id) {
  return gateway_number(call("/v3/lease/timetolive", {{"ID", std::to_string(id)}}), "grantedTTL");
}

}  // namespace quorate::cli
