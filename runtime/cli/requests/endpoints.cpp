// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/requests/endpoints.hpp"

#include "actors/idempotency_key.hpp"
#include "runtime/base/http_client/built_in_endpoints.hpp"
#include "runtime/encoding/hex.hpp"

#include <nlohmann/json.hpp>

#include <poll.h>

#include <algorithm>
#include <optional>
#include <random>
#include <set>

namespace quorate::cli {

namespace {

using http_client::url_scheme;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds pause_between_rounds{100};
/// A node sends at least a comment every 15 seconds.
constexpr milliseconds stream_silence_max{20'000};
/// A stream that ends sooner counts as a failed attempt.
constexpr milliseconds stream_established_after{1'000};

/// A node acknowledges a revocation only when all nodes have it, or after the default of `timeouts.rules`.
constexpr milliseconds revocation_wait{11'000};

std::string automatic_key() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return idempotency_key::automatic(static_cast<std::uint64_t>(now / milliseconds{1}), random_key());
}

bool uses_tls(const http_client::address& node, const credentials& who) {
  return node.scheme == url_scheme::https ||
         (node.scheme == url_scheme::unspecified && (!who.ca.empty() || !who.certificate.empty()));
}

bool has_error_code(const http_client::response& r, const std::string& code) {
  return r.body.find(R"("error":")" + code) != std::string::npos;
}

/// Whether a write may have been executed despite this error. A proxy's 503 makes no promise.
bool leaves_outcome_unknown(const http_client::response& r) {
  return r.status == 500 || r.status == 502 || r.status == 504 || (r.status == 503 && !has_error_code(r, ""));
}

bool is_from_other_cluster(const http_client::response& r) {
  return r.status == 421 && has_error_code(r, "wrong_cluster");
}

/// Whether another node, or the same one later, may serve the request.
bool is_transient(const http_client::response& r) {
  return r.status == 429 || (r.status >= 502 && r.status <= 504) || is_from_other_cluster(r);
}

/// Whether a rejection also holds for an earlier attempt whose outcome is unknown. That is so if the state
/// machine gave it under the same idempotency key. Below feature level 4, /access ignores the key.
bool covers_earlier_attempts(const request& sent, unsigned status) {
  return sent.fields.contains("Idempotency-Key") && !sent.target.starts_with("/access") &&
         (status == 400 || status == 404 || status == 409 || status == 410 || status == 412 || status == 416);
}

std::string summary_of(const http_client::response& r) {
  // A successful response may be large.
  if (r.status >= 400) {
    const auto body = nlohmann::json::parse(r.body, nullptr, false);
    if (const auto message = body.find("message"); message != body.end() && message->is_string())
      return message->get<std::string>();
  }
  return "HTTP status " + std::to_string(r.status);
}

}  // namespace

std::string random_key() {
  std::random_device random;
  std::string bytes;
  for (int i = 0; i < 16; ++i)
    bytes += static_cast<char>(random());
  return encoding::to_hex(bytes);
}

std::string endpoint_text(const http_client::address& node) {
  const auto* scheme = node.scheme == url_scheme::https ? "https://" : "http://";
  return node.scheme == url_scheme::unspecified ? node.text() : scheme + node.text();
}

void credentials::add(const http_client::credentials& more) {
  const auto take = [](std::string& field, const std::string& value) {
    field = value.empty() ? field : value;
  };
  take(ca, more.ca);
  take(certificate, more.certificate);
  take(key, more.key);
  take(crl, more.crl);
  take(authorization, more.authorization());
}

void credentials::read(const std::string& file) {
  add(http_client::read_curl_config(file));
}

/// The last failure of each node.
class endpoints::failures {
public:
  explicit failures(const endpoints& owner) : owner_(owner) {}

  void add(const std::string& reason) { reasons_[owner_.current_] = reason; }
  void add(const http_client::error& error) {
    // The deadline cuts the last attempt short, which says nothing about the node.
    if (error.cause != http_client::error::kind::timeout || !reasons_.contains(owner_.current_))
      add(error.message);
    if (error.cause == http_client::error::kind::tls || error.cause == http_client::error::kind::protocol)
      permanent_.insert(owner_.current_);
  }
  /// Removes each node's promise that the request will not be executed, which holds for one attempt only.
  void omit_promises() {
    constexpr std::string_view promise = "will not be executed";
    for (auto& [node, reason] : reasons_)
      if (const auto at = reason.find(promise); at != std::string::npos)
        if (const auto begin = reason.rfind("; ", at); begin != std::string::npos)
          reason.erase(begin, at + promise.size() - begin);
  }
  [[nodiscard]] bool all_permanent() const { return permanent_.size() == owner_.size(); }

  [[nodiscard]] std::string text(bool retried = true) const {
    auto out = all_permanent() || !retried
                   ? "the request failed"
                   : "no node responded within " + std::to_string(owner_.timeout_.count()) + " ms";
    std::map<std::string, std::string> nodes_by_reason;
    for (const auto& [node, reason] : reasons_) {
      auto& names = nodes_by_reason[reason];
      names.append(names.empty() ? "" : ", ").append(owner_.nodes_[node].text());
    }
    for (const auto& [reason, names] : nodes_by_reason)
      out.append("; ").append(names).append(": ").append(reason);
    return out;
  }

private:
  const endpoints& owner_;
  std::map<std::size_t, std::string> reasons_;
  std::set<std::size_t> permanent_;
};

endpoints::endpoints(const std::string& list, milliseconds timeout, credentials who,
                     std::shared_ptr<cluster_pin> pin)
    : nodes_(http_client::parse_addresses(list)), timeout_(timeout), who_(std::move(who)),
      pin_(std::move(pin)) {
  for (const auto& node : nodes_) {
    if (uses_tls(node, who_) && !tls_)
      tls_ = std::make_shared<const http_client::client_tls>(http_client::credentials{
          .ca = who_.ca, .certificate = who_.certificate, .key = who_.key, .crl = who_.crl});
    if (!uses_tls(node, who_) && !who_.authorization.empty() && !node.is_local())
      throw std::invalid_argument{"refusing to send a password or token to " + node.text() +
                                  " without TLS: specify the cluster's CA with -K (a file with cacert = …)"};
  }
  // Spreads many concurrent invocations over the nodes.
  current_ = std::random_device{}() % nodes_.size();
}

endpoints::endpoints(request_sender sender) : sender_(std::move(sender)) {}

endpoints::~endpoints() = default;
endpoints::endpoints(endpoints&&) noexcept = default;

std::string endpoints::current() const {
  return endpoint_text(nodes_[current_]);
}

milliseconds endpoints::for_one() const {
  return std::max(timeout_ / static_cast<int>(std::max<std::size_t>(2, nodes_.size())), milliseconds{1});
}

http_client::result endpoints::attempt(const request& what, http_client::limits within,
                                       const http_client::body_sink& sink) {
  auto& node = nodes_[current_];
  within.connect = nodes_.size() == 1 ? timeout_ : for_one();
  within.cancel_descriptor = cancel_descriptor_;
  for (;;) {
    const auto secure = uses_tls(node, who_);
    if (!open_)
      open_ = std::make_unique<http_client::connection>(node, secure ? tls_ : nullptr);
    http_client::request out{what.method, what.target, what.body, what.fields};
    http_client::ask_for_built_in(out);
    if (!who_.authorization.empty() && (secure || !who_.optional_on_loopback))
      out.fields["Authorization"] = who_.authorization;
    out.fields.insert(trace_headers_.begin(), trace_headers_.end());
    out.fields["User-Agent"] = "quorate";
    if (const auto identity = pin_ ? pin_->identity() : ""; pin_)
      out.fields["X-Quorate-Cluster"] = identity.empty() ? "*" : identity;
    // A stream may never return.
    const auto is_accepted = [&](const http_client::response& head) {
      const auto identity = head.field("x-quorate-cluster");
      return !pin_ || identity.empty() || pin_->accept(node.text(), identity);
    };
    auto watched = sink;
    if (sink.begin)
      watched.begin = [&](const http_client::response& head, http_client::limits& limits) {
        static_cast<void>(is_accepted(head));
        sink.begin(head, limits);
      };
    auto result = open_->send(out, within, watched);
    if (const auto* got = std::get_if<http_client::response>(&result);
        got != nullptr && is_accepted(*got) && is_from_other_cluster(*got) && pin_ &&
        pin_->identity() != out.fields["X-Quorate-Cluster"])
      continue;
    const auto* error = std::get_if<http_client::error>(&result);
    if (error != nullptr && error->cause == http_client::error::kind::cancelled)
      throw cancelled{};
    if (error == nullptr || !error->is_plain_http || !who_.optional_on_loopback ||
        node.scheme != url_scheme::unspecified || !node.is_local())
      return result;
    node.scheme = url_scheme::http;
    open_.reset();
  }
}

void endpoints::use_next() {
  open_.reset();
  current_ = (current_ + 1) % nodes_.size();
}

void endpoints::advance(std::size_t attempts) {
  use_next();
  pollfd cancel{cancel_descriptor_, POLLIN, 0};
  if (attempts % nodes_.size() == 0 && ::poll(&cancel, 1, pause_between_rounds.count()) > 0)
    throw cancelled{};
}

reply endpoints::ask(const request& what) {
  return sender_ ? sender_(what) : download(what, {});
}

reply endpoints::download(const request& what, const http_client::body_sink& sink) {
  const auto is_write = what.method != "GET";
  const auto extra = is_write && what.target.starts_with("/access/") ? revocation_wait : milliseconds{0};
  const auto deadline = steady_clock::now() + timeout_ + extra;
  // An attempt that the deadline cuts short at once would only turn a rejection into an unknown outcome.
  const auto last_start = deadline - extra - timeout_ / 10;
  auto sent = what;
  const auto has_own_key = is_write && sent.repeat == repetition::with_key &&
                           sent.fields.emplace("Idempotency-Key", automatic_key()).second;
  // A frozen node still accepts connections, so each gets only its share of the time.
  const auto patient = nodes_.size() == 1 || what.long_answer || what.repeat == repetition::never;
  const http_client::limits within{.inactivity = (patient ? timeout_ : for_one()) + extra,
                                   .deadline = what.long_answer ? steady_clock::time_point::max() : deadline};
  failures failed{*this};
  std::optional<reply> rejection;
  auto outcome_unknown = false;
  for (std::size_t attempts = 1;; ++attempts) {
    auto result = attempt(sent, within, sink);
    if (const auto* error = std::get_if<http_client::error>(&result)) {
      failed.add(*error);
      outcome_unknown = outcome_unknown || (is_write && error->outcome_unknown);
    } else if (auto& got = std::get<http_client::response>(result);
               got.status == 400 && has_error_code(got, "not_spoken") &&
               got.body.find("idempotency key") != std::string::npos &&
               sent.fields.erase("Idempotency-Key") > 0) {
      // Feature level 1 has no idempotency keys, and has rejected all attempts so far.
      sent.repeat = repetition::never;
      outcome_unknown = false;
      continue;
    } else if (has_own_key && !outcome_unknown && got.status == 422 &&
               has_error_code(got, "idempotency_expired")) {
      sent.fields["Idempotency-Key"] = idempotency_key::automatic(0, random_key());
      continue;
    } else {
      outcome_unknown = outcome_unknown || (is_write && leaves_outcome_unknown(got));
      failed.add(summary_of(got));
      const auto status = got.status;
      const auto may_pass = is_transient(got);
      rejection = reply{status, std::move(got.body), std::move(got.fields)};
      if (status < 400 || covers_earlier_attempts(sent, status) || (!may_pass && !outcome_unknown))
        return *std::move(rejection);
      if (!may_pass)
        throw unanswered{"the request may have been executed; the last response was: " +
                         summary_of({status, rejection->body, {}})};
    }
    if (failed.all_permanent() || sent.repeat == repetition::no_retry ||
        (outcome_unknown && sent.repeat == repetition::never))
      break;
    advance(attempts);
    if (steady_clock::now() >= last_start && (!what.long_answer || attempts >= nodes_.size()))
      break;
  }
  if (outcome_unknown)
    failed.omit_promises();
  const auto reasons = failed.text(steady_clock::now() >= last_start);
  if (outcome_unknown)
    throw unanswered{reasons + "; the request may have been executed"};
  if (rejection && rejection->status != 504)
    return *std::move(rejection);
  if (failed.all_permanent())
    throw unusable_endpoints{reasons};
  throw unreachable{reasons};
}

void endpoints::follow(const std::function<request()>& again,
                       const std::function<bool(const std::string&)>& line) {
  auto deadline = steady_clock::now() + timeout_;
  failures failed{*this};
  for (std::size_t attempts = 1;; ++attempts) {
    auto began = steady_clock::time_point::max();
    auto wanted = true;
    std::string partial;
    const auto begin = [&](const http_client::response&, http_client::limits& within) {
      began = steady_clock::now();
      within.inactivity = stream_silence_max;
    };
    const auto split = [&](std::string_view bytes) {
      for (std::size_t end = 0; wanted && (end = bytes.find('\n')) != std::string_view::npos;
           partial.clear()) {
        partial.append(bytes.substr(0, end));
        bytes.remove_prefix(end + 1);
        if (partial.ends_with('\r'))
          partial.pop_back();
        wanted = line(partial);
      }
      partial.append(bytes);
      return wanted;
    };
    try {
      const auto result = attempt(again(), {.inactivity = for_one()}, {begin, split});
      if (!wanted)
        return;
      if (const auto* error = std::get_if<http_client::error>(&result))
        failed.add(*error);
      else if (const auto& got = std::get<http_client::response>(result); got.status / 100 == 2)
        failed.add("the stream was closed");
      else if (is_transient(got))
        failed.add(summary_of(got));
      else
        throw refused_stream{got.status, got.body};
    } catch (const stream_interrupted& e) {
      failed.add(e.what());
    }
    const auto now = steady_clock::now();
    if (began < now - stream_established_after)
      deadline = now + timeout_;
    if (now >= deadline || failed.all_permanent())
      throw unreachable{failed.text()};
    advance(attempts);
  }
}

}  // namespace quorate::cli
