// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/held_lock.hpp"

#include "runtime/cli/etcd_lock.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/server_events.hpp"
#include "runtime/machines/kv/lock_keys.hpp"

#include <nlohmann/json.hpp>

#include <ctime>

namespace quorate::cli {

namespace {

using std::chrono::milliseconds;

/// How often a waiting client reads the key if the watch reports nothing.
constexpr milliseconds lock_poll_interval{1'000};
constexpr milliseconds lock_retry_pause{100};
/// Other programs may release a lock by deleting its key, and keep their lease.
constexpr milliseconds predecessor_wait_max{10'000};

reply ask_expecting(endpoints& to, const request& what, std::initializer_list<unsigned> expected) {
  auto response = to.ask(what);
  if (response.status == 503 || response.status == 429)
    throw unreachable{refused{response}.what()};
  if (std::ranges::find(expected, response.status) == expected.end())
    throw refused{response};
  return response;
}

}  // namespace

milliseconds boot_time() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return milliseconds{now.tv_sec * 1'000 + now.tv_nsec / 1'000'000};
}

held_lock::held_lock(const common& c, lock_options options)
    : settings_(c), options_(std::move(options)), key_(options_.name) {}

held_lock::~held_lock() {
  stopping_.set();
  for (auto* thread : {&watcher_, &renewer_})
    if (thread->joinable())
      thread->join();
  const auto left =
      standing_.lost.empty() && !token_.empty() ? standing_.valid_until - boot_time() : options_.ttl;
  if (lease_.empty() || left <= milliseconds{0})
    return;
  try {
    endpoints to{settings_.nodes, std::min(left, milliseconds{settings_.timeout_ms}), settings_.who,
                 settings_.pin};
    static_cast<void>(to.ask({"DELETE", lease_target(lease_)}));
  } catch (const std::exception&) {
    // The lease expires by itself.
    return;
  }
}

std::string held_lock::key_target(const std::string& query) const {
  return settings_.scoped(kv(key_) + query);
}

std::string held_lock::lease_target(const std::string& id) const {
  const auto path = id.empty() ? std::string{"/leases"} : "/leases/" + percent_encoded(id);
  return settings_.scoped(path + parameters({{"key", settings_.keyspace.empty() ? "" : key_}}));
}

void held_lock::acquire(int cancel_descriptor) {
  auto to = settings_.cluster();
  to.cancel_on(cancel_descriptor);
  if (!watcher_.joinable())
    watcher_ = std::thread{[this] { keep_watching(); }};
  const auto deadline = options_.wait ? boot_time() + *options_.wait : milliseconds::max();
  progress_line progress;
  std::string outage;
  // Once the cluster has responded, an outage only prolongs the wait.
  for (auto reached = false;; reached = true) {
    key_changed_.clear();
    try {
      if (options_.etcd ? try_to_lead_queue(to) : try_to_take(to))
        break;
      outage.clear();
      progress.show("waiting for the holder of " + options_.name);
    } catch (const unreachable& e) {
      if (!reached)
        throw unreachable{"the lock was not acquired: " + std::string{e.what()}};
      progress.clear();
      if (std::exchange(outage, e.what()).empty())
        print_note("still waiting for " + options_.name + ": " + outage);
    }
    const auto left = deadline - boot_time();
    if (left <= milliseconds{0})
      throw std::runtime_error{options_.name + " was not acquired within --wait: " +
                               (outage.empty() ? "another client holds it" : outage)};
    // A client in etcd's queue has a lease to renew.
    const auto pause = std::min({left, lock_poll_interval, options_.etcd ? options_.ttl / 4 : left});
    wait_readable({key_changed_.descriptor(), cancel_descriptor}, pause);
  }
  renewer_ = std::thread{[this] { keep_renewing(); }};
}

bool held_lock::renew_or_grant(endpoints& to) {
  const auto began = boot_time();
  const auto renewed =
      !lease_.empty() &&
      ask_expecting(to, {"PUT", lease_target(lease_), {}, {}, false, repetition::harmless}, {200, 404})
              .status == 200;
  if (!renewed) {
    const request grant{"POST", lease_target({}),
                        R"({"ttl_ms":)" + std::to_string(options_.ttl.count()) + "}"};
    lease_ = text_of(parse_object(ask_expecting(to, grant, {200}).body), "id");
  }
  renewed_at_ = began;
  return renewed;
}

bool held_lock::try_to_lead_queue(endpoints& to) {
  for (auto attempts = 0; attempts < 3; ++attempts) {
    if ((lease_.empty() || boot_time() - renewed_at_ >= options_.ttl / 8) && !renew_or_grant(to)) {
      key_ = etcd_lock_key(options_.name, lease_);
      is_queued_ = false;
    }
    // A client whose key was deleted, alone or with its lease, joins the queue again.
    if (is_queued_)
      is_queued_ = ask_expecting(to, {"GET", key_target()}, {200, 404}).status == 200;
    if (!is_queued_) {
      const request create{"PUT", key_target("?lease=" + lease_), options_.value, {{"If-None-Match", "*"}}};
      is_queued_ = ask_expecting(to, create, {200, 404, 412}).status != 404;
    }
    if (!is_queued_) {
      lease_.clear();
      continue;
    }
    const auto holder = read_etcd_lock_holder(to, options_.name);
    if (holder.key != key_ || holder.lease != lease_)
      return false;
    if (boot_time() - renewed_at_ < options_.ttl / 4) {
      token_ = holder.create_revision;
      publish({renewed_at_ + options_.ttl, {}});
      return true;
    }
  }
  throw unreachable{"the cluster responds too slowly for this --ttl"};
}

bool held_lock::try_to_take(endpoints& to) {
  // The key can be this client's already, after a write whose outcome was unknown or whose response was slow.
  for (auto attempts = 0; attempts < 3; ++attempts) {
    const auto found = ask_expecting(to, {"GET", key_target()}, {200, 404});
    if (found.status == 200 && (lease_.empty() || found.field("x-quorate-lease") != lease_)) {
      predecessor_lease_ = found.field("x-quorate-lease");
      predecessor_seen_ = boot_time();
      return false;
    }
    // If only the key was deleted, its holder is still stopping its program, and revokes the lease afterwards.
    if (!predecessor_lease_.empty() && boot_time() - predecessor_seen_ < predecessor_wait_max &&
        to.ask({"GET", lease_target(predecessor_lease_)}).status == 200)
      return false;
    const auto began = boot_time();
    const auto renewed = renew_or_grant(to);
    auto token = found.field("x-quorate-create-revision");
    if (found.status == 404 || !renewed) {
      const auto created = ask_expecting(
          to,
          {"PUT",
           key_target("?lease=" + lease_),
           options_.value,
           {{"If-None-Match", "*"}, {"Content-Type", std::string{kvs::lock_keys::content_type}}}},
          {200, 404, 412});
      if (created.status == 412)
        return false;
      if (created.status == 404)
        continue;
      token = text_of(parse_object(created.body), "revision");
    }
    if (boot_time() - began < options_.ttl / 4) {
      token_ = token;
      publish({began + options_.ttl, {}});
      return true;
    }
  }
  throw unreachable{"the cluster responds too slowly for this --ttl"};
}

std::string held_lock::check_key(endpoints& to) const {
  const auto found = to.ask({"GET", key_target()});
  if (found.status == 404)
    return error_code_of(found) == "no_such_keyspace" ? "its keyspace was dropped"
                                                      : "its key was deleted, or its lease has ended";
  if (found.status != 200)
    throw refused{found};
  const auto same =
      found.field("x-quorate-create-revision") == token_ && found.field("x-quorate-lease") == lease_;
  return same ? "" : "another client has written its key";
}

void held_lock::keep_renewing() {
  auto valid_until = standing_.valid_until;
  const auto due = [&] { return valid_until - options_.ttl * 3 / 4; };
  // Half of the TTL passes between a renewal becoming due and the program being stopped: time to try every
  // node.
  std::optional<endpoints> to;
  for (auto pause = milliseconds{0}; !wait_readable({stopping_.descriptor()}, pause);) {
    wait_readable({stopping_.descriptor(), key_changed_.descriptor()}, due() - boot_time());
    try {
      if (!to) {
        to.emplace(settings_.nodes, std::min(options_.ttl / 2, milliseconds{settings_.timeout_ms}),
                   settings_.who, settings_.pin);
        to->cancel_on(stopping_.descriptor());
      }
      key_changed_.clear();
      const auto began = boot_time();
      const auto renewing = began >= due();
      if (renewing) {
        const auto renewal = to->ask({"PUT", lease_target(lease_), {}, {}, false, repetition::harmless});
        if (renewal.status == 404)
          return publish({{},
                          error_code_of(renewal) == "no_such_keyspace"
                              ? "its keyspace was dropped"
                              : "its lease was revoked or has expired"});
        if (renewal.status != 200)
          throw refused{renewal};
      }
      if (auto cause = check_key(*to); !cause.empty())
        return publish({{}, std::move(cause)});
      if (renewing)
        publish({valid_until = began + options_.ttl, {}});
      pause = milliseconds{0};
    } catch (const std::exception&) {
      // The lock stays valid until its deadline, so the next attempt may still save it.
      key_changed_.set();
      pause = lock_retry_pause;
    }
  }
}

void held_lock::keep_watching() {
  for (auto pause = milliseconds{0}; !wait_readable({stopping_.descriptor()}, pause);) {
    try {
      auto from = settings_.cluster();
      from.cancel_on(stopping_.descriptor());
      // The key may have changed before the stream began.
      auto first = true;
      follow_events(
          from,
          settings_.scoped("/watch" + parameters({{options_.etcd ? "prefix" : "key",
                                                   options_.name + (options_.etcd ? "/" : "")}})),
          [&] { first = true; },
          [&](const std::string& data, std::string&) {
            if (std::exchange(first, false) || !data.empty())
              key_changed_.set();
          });
    } catch (const std::exception&) {
      pause = lock_poll_interval;
    }
  }
}

void held_lock::publish(standing now) {
  const std::lock_guard lock{mutex_};
  standing_ = std::move(now);
  updated_.set();
}

held_lock::standing held_lock::current() const {
  const std::lock_guard lock{mutex_};
  updated_.clear();
  return standing_;
}

}  // namespace quorate::cli
