// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/import_source.hpp"

#include "runtime/cli/asking.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/encoding/base64.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <thread>
#include <utility>

namespace quorate::cli {

using nlohmann::json;

namespace {

/// The limit of a request adapts to the values, so that its response has about this many bytes.
constexpr std::size_t source_page_bytes = std::size_t{4} << 20;
/// Large values may follow small ones, and etcd holds several copies of a response, so only this limit bounds
/// its memory.
constexpr std::size_t source_page_keys_max = 64;
constexpr std::size_t source_response_bytes_max = std::size_t{32} << 20;
/// `read` joins responses up to these sizes, so that the cluster gets few steps.
constexpr std::size_t source_read_bytes = std::size_t{1} << 20;
constexpr std::size_t source_read_keys = 4'096;
/// etcd is silent while it reads a large range or an old part of its history.
constexpr std::chrono::milliseconds source_silence_min = std::chrono::seconds{30};
constexpr std::chrono::milliseconds source_retry_pause{100};
constexpr std::chrono::milliseconds source_probe_timeout = std::chrono::seconds{5};
constexpr std::int64_t grpc_cancelled = 1;
/// A zero byte, which is both the first key and the end of all keys.
constexpr const char* all_keys_bound = "AA==";

/// Another attempt may succeed.
class transient_source_error : public std::runtime_error {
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
  const auto has_tls_files =
      !options_.tls.ca.empty() || !options_.tls.certificate.empty() || !options_.tls.crl.empty();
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
  try {
    static_cast<void>(import_source{std::move(impatient)}.current());
  } catch (const transient_source_error& e) {
    // A store that an import has closed names this command, and stays closed.
    if (std::string_view{e.what()}.contains("import-etcd"))
      throw;
    import_source patient{options_};
    patient.has_responded_ = has_responded_;
    static_cast<void>(patient.current());
  }
}

std::string import_source::name() const {
  return "the source " + endpoint_text(addresses_[current_]);
}

void import_source::fail(std::int64_t grpc_code, const std::string& message) {
  // CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, ABORTED, INTERNAL and UNAVAILABLE: a member
  // that stops or is overloaded gives any of them, depending on where the request is.
  constexpr std::array<std::int64_t, 7> transient_codes{grpc_cancelled, 2, 4, 8, 10, 13, 14};
  const auto mentions = [&](const char* text) { return message.contains(text); };
  const auto text = name() + " reports: " + message;
  if (mentions("has been compacted"))
    throw history_lost{text};
  if (!token_.empty() && (mentions("invalid auth token") || mentions("revision of auth store is old"))) {
    token_.clear();
    throw transient_source_error{text};
  }
  if (mentions("user name is empty") || mentions("permission denied") || mentions("authentication failed"))
    throw std::runtime_error{text + "; name a user who may read all keys with --from-user and "
                                    "--from-password-file"};
  if (std::ranges::find(transient_codes, grpc_code) != transient_codes.end())
    throw transient_source_error{text};
  throw std::runtime_error{text};
}

// Streams nest the error, and the name of its code depends on the version of the gateway.
void import_source::fail(const json& response) {
  const auto& error =
      response.contains("error") && response["error"].is_object() ? response["error"] : response;
  fail(gateway_number(error, error.contains("grpc_code") ? "grpc_code" : "code"),
       text_of(error, error.contains("message") ? "message" : "error"));
}

json import_source::parse(const std::string& body) const {
  auto parsed = json::parse(body, nullptr, false);
  if (!parsed.is_object() && has_responded_)
    throw transient_source_error{name() + " has sent an incomplete response"};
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
                                   .inactivity = std::max(options_.timeout, source_silence_min),
                                   .body_bytes_max = path == "/v3/kv/range"
                                                         ? source_response_bytes_max
                                                         : http_client::limits{}.body_bytes_max};
  auto result = connection_->send(request, within, sink);
  if (const auto* error = std::get_if<http_client::error>(&result)) {
    const auto text = name() + " cannot be read: " + error->message;
    if (!has_responded_ && (error->cause == kind::tls || error->cause == kind::protocol))
      throw std::runtime_error{text +
                               " (for the source, use --from, --from-cacert, --from-cert and --from-key)"};
    throw transient_source_error{text};
  }
  auto& response = std::get<http_client::response>(result);
  if (response.status == 200)
    return std::move(response.body);
  auto error = json::parse(response.body, nullptr, false);
  if (error.is_object() &&
      (error.contains("code") || (error.contains("error") && error["error"].is_object())))
    fail(error);
  const auto text = name() + " returns HTTP status " + std::to_string(response.status);
  if (response.status >= 500 || response.status == 408 || response.status == 429)
    throw transient_source_error{text};
  // etcd explains in plain text why it refuses a client certificate.
  if (response.status == 400 && !error.is_object())
    throw std::runtime_error{text + ": " + response.body.substr(0, response.body.find('\n')).substr(0, 200)};
  throw std::runtime_error{text + " for " + path +
                           ": check that --from is a client URL of etcd 3.4 or later"};
}

void import_source::retry(const std::function<void()>& attempt, const std::function<bool()>& reduce) {
  std::optional<std::chrono::steady_clock::time_point> failing_since;
  auto has_warned = false;
  for (std::size_t failures = 1;; ++failures) {
    try {
      if (token_.empty() && !options_.user.empty()) {
        const json login{{"name", options_.user}, {"password", options_.password}};
        token_ = text_of(parse(send("/v3/auth/authenticate", login, {})), "token");
      }
      return attempt();
    } catch (const transient_source_error& e) {
      const auto time = std::chrono::steady_clock::now();
      if ((reduce && reduce()) || !failing_since)
        failing_since = time;
      const auto patience = has_responded_ ? std::max(options_.timeout, import_outage_min) : options_.timeout;
      if (time - *failing_since >= patience && failures >= addresses_.size())
        throw;
      if (has_responded_ && time - *failing_since >= source_probe_timeout && !std::exchange(has_warned, true))
        print_note(std::string{e.what()} + "; still trying");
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
  has_responded_ = true;
  return response;
}

import_source::position import_source::current() {
  const auto response = call("/v3/kv/range", {{"key", all_keys_bound}, {"count_only", true}});
  const auto& header = response.at("header");
  return {gateway_number<std::uint64_t>(header, "cluster_id"), gateway_number(header, "revision")};
}

import_source::page import_source::read(const std::string& after, std::int64_t revision) {
  // A scan that an error has interrupted has passed keys that the caller lacks.
  auto previous = std::exchange(scan_, std::nullopt);
  auto progress = previous && previous->last_key == after && previous->revision == revision
                      ? *std::move(previous)
                      : scan{after, revision, import_window{after + '\0'}};
  page out;
  for (std::size_t bytes = 0;
       progress.remaining != 0 && bytes < source_read_bytes && out.entries.size() < source_read_keys;)
    bytes += read_window(progress, out);
  if (out.remaining > 0) {
    progress.last_key = out.entries.back().key();
    scan_ = std::move(progress);
  }
  return out;
}

std::size_t import_source::read_window(scan& progress, page& out) {
  const auto end = progress.window.end();
  json response;
  const auto request_page = [&] {
    response = parse(send("/v3/kv/range",
                          {{"key", encoding::to_base64(progress.window.from())},
                           {"range_end", end.empty() ? all_keys_bound : encoding::to_base64(end)},
                           {"revision", std::to_string(progress.revision)},
                           {"limit", std::to_string(page_keys_)}},
                          {}));
    if (!response.contains("header"))
      throw transient_source_error{name() + " has sent a response without a header"};
  };
  // A page that is too large fails in many ways: with an error, a timeout or a member that is out of memory.
  retry(request_page,
        [&] { return std::exchange(page_keys_, std::max<std::size_t>(page_keys_ / 4, 1)) > 1; });

  const auto& listed = list_of(response, "kvs");
  std::size_t bytes = 0;
  for (const auto& one : listed)
    bytes += out.entries.emplace_back(gateway_entry(one)).ByteSizeLong();
  const auto count = gateway_number(response, "count");
  const auto received = std::ssize(listed);
  out.remaining = progress.remaining.value_or(count) - received;
  progress.remaining = out.remaining;
  if (count < received || count - received > out.remaining || (received == 0 && count > 0) ||
      (end.empty() && count - received != out.remaining))
    throw std::runtime_error{name() + " returns a wrong number of keys"};
  if (count > received)
    progress.window.pass_page((out.entries.end() - received)->key(), out.entries.back().key(), count);
  else if (out.remaining > 0)
    progress.window.pass_window(received > 0 ? std::string_view{out.entries.back().key()} : "");
  if (bytes > 0)
    page_keys_ = std::clamp<std::size_t>(listed.size() * source_page_bytes / bytes, 1,
                                         std::min(2 * page_keys_, source_page_keys_max));
  return bytes;
}

void import_source::watch(std::int64_t from, bool with_previous, const event_handler& handler) {
  const json create{{"key", all_keys_bound},
                    {"range_end", all_keys_bound},
                    {"start_revision", std::to_string(from)},
                    {"prev_kv", with_previous},
                    {"fragment", true}};
  auto has_delivered = false;
  const auto on_message = [&](const json& message) {
    if (!message.contains("result"))
      fail(message);
    const auto& result = message.at("result");
    if (gateway_number(result, "compact_revision") > 0)
      throw history_lost{name() + " has compacted revision " + std::to_string(from)};
    if (result.value("canceled", false))
      fail(grpc_cancelled, "the watch was canceled: " + text_of(result, "cancel_reason"));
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
