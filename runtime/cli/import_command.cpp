// SPDX-License-Identifier: BSD-3-Clause
// `quorate import-etcd`: migrates a live etcd with its revisions.
#include "runtime/cli/command.hpp"
#include "runtime/cli/import_source.hpp"
#include "runtime/cli/import_target.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/password_input.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

namespace quorate::cli {

namespace {

using import_state = kvs::msg::ImportState;

constexpr int import_restarts_max = 3;
constexpr std::chrono::milliseconds import_poll_interval{500};
/// Between lines of progress, where they cannot overwrite each other.
constexpr std::chrono::seconds import_report_interval{10};

bool is_unfinished(const import_state& state) {
  return state.phase() == import_state::COPYING || state.phase() == import_state::FOLLOWING;
}

nlohmann::json import_summary(const import_state& state) {
  const auto* phase = state.phase() == import_state::COPYING     ? "copying"
                      : state.phase() == import_state::FOLLOWING ? "following"
                      : state.phase() == import_state::FINISHED  ? "finished"
                                                                 : "none";
  return {{"phase", phase}, {"revision", state.revision()}, {"keys", state.keys()}};
}

/// Throws unless the event, which has its previous entry, can be the end of a lease.
void require_expiry(const kvs::msg::Event& event) {
  if (event.type() != kvs::msg::Event::DELETE || event.prev_kv().lease() == 0)
    throw std::runtime_error{"the source is still being written (key '" + event.kv().key().substr(0, 200) +
                             "'); stop its writers, then repeat --finish"};
}

/// Drives an import from whichever state the cluster has stored.
class etcd_import {
public:
  etcd_import(import_source& source, import_target& target, const invocation& args)
      : source_(source), target_(target), follows_(args.has("--follow")), finishes_(args.has("--finish")),
        as_json_(args.as_json()) {}

  void run() {
    const auto source = source_.current();
    const auto is_same_source = state().source() == source.cluster;
    if (is_unfinished(state()) && !is_same_source)
      throw std::runtime_error{"the cluster holds an unfinished import from another etcd; check --from, or "
                               "discard that import with --abandon"};
    if (finishes_ && is_same_source && state().phase() == import_state::FINISHED)
      return note("this import was finished earlier; nothing was copied or verified now" +
                  (source.revision > state().revision()
                       ? ". The source has changed since revision " + std::to_string(state().revision()) +
                             ", and this cluster lacks those changes"
                       : ""));
    auto must_begin = !is_unfinished(state());
    if (!must_begin)
      note("resuming the import at revision " + std::to_string(state().revision()));
    for (auto overtaken = 0;;) {
      try {
        if (std::exchange(must_begin, false))
          begin(source.cluster);
        return advance();
      } catch (const import_overtaken&) {
        // Such as a process with --finish beside one with --follow.
        if (state().phase() == import_state::FINISHED)
          return;
        if (!is_unfinished(state()) || state().source() != source.cluster)
          throw std::runtime_error{"another process has abandoned the import"};
        if (finishes_ && ++overtaken > import_restarts_max)
          throw std::runtime_error{"another process keeps advancing the import; stop it and the source's "
                                   "writers, then repeat --finish"};
        std::this_thread::sleep_for(import_poll_interval);
      } catch (const history_lost& e) {
        must_begin = restart_after(e);
      } catch (const refused& e) {
        if (e.error != "compacted")
          throw;
        must_begin = restart_after(e);
      }
    }
  }

private:
  [[nodiscard]] const import_state& state() const { return target_.state(); }

  /// Closes the store, and opens it again if the source's keys then cannot be read.
  void begin(std::uint64_t source_cluster) {
    const auto is_first_attempt = !is_unfinished(state());
    target_.begin(source_cluster, source_.current().revision);
    if (!is_first_attempt)
      return;
    try {
      source_.require_available();
    } catch (const std::runtime_error& e) {
      target_.abandon();
      throw std::runtime_error{"nothing was imported; check that --from is not this cluster itself (" +
                               std::string{e.what()} + ")"};
    }
  }

  bool restart_after(const std::exception& cause) {
    if (++restarts_ > import_restarts_max)
      throw std::runtime_error{
          std::string{cause.what()} +
          "; this happened repeatedly, so suspend the source's compaction and try again"};
    note(std::string{cause.what()} + "; copying all keys again");
    return true;
  }

  void advance() {
    if (state().phase() == import_state::COPYING)
      copy();
    catch_up(false);
    if (finishes_)
      return finish();
    note("caught up with revision " + std::to_string(state().revision()) +
         "; stop the source's writers, then run this command with --finish");
    while (follows_) {
      restarts_ = 0;
      report("following", "following: revision " + std::to_string(state().revision()));
      std::this_thread::sleep_for(import_poll_interval);
      target_.refresh();
      if (state().phase() != import_state::FOLLOWING)
        throw import_overtaken{};
      catch_up(false);
    }
  }

  void copy() {
    for (auto after = state().last_key(); state().phase() == import_state::COPYING;) {
      const auto page = source_.read(after, state().revision());
      target_.copy(page.entries, page.remaining == 0);
      report_keys("copying", state().keys(), page.remaining);
      if (!page.entries.empty())
        after = page.entries.back().key();
    }
  }

  /// Replays the changes up to the source's current revision. With `expiries_only`, any other change is an error.
  void catch_up(bool expiries_only) {
    const auto goal = source_.current().revision;
    if (goal < state().revision())
      throw std::runtime_error{
          "the source is at revision " + std::to_string(goal) +
          ", behind the import; it was restored or replaced, so import into a new cluster"};
    const auto is_behind = [&] { return state().revision() < goal || state().open_events() > 0; };
    while (is_behind()) {
      // The watch repeats the events of an incomplete revision.
      std::size_t repeated = state().open_events();
      std::vector<kvs::msg::Event> pending;
      const auto on_events = [&](std::vector<kvs::msg::Event>&& events, bool is_fragment) {
        for (auto& event : events) {
          if (expiries_only)
            require_expiry(event);
          event.clear_prev_kv();
          if (repeated > 0)
            --repeated;
          else
            pending.push_back(std::move(event));
        }
        replay(pending, is_fragment);
        report("catching_up", "catching up: revision " + std::to_string(state().revision()) + " of " +
                                  std::to_string(std::max(goal, state().revision())));
        return is_behind();
      };
      source_.watch(state().revision() + (repeated > 0 ? 0 : 1), expiries_only, on_events);
    }
  }

  /// Of a fragment, the last event stays pending: only the next one shows whether it ends its revision.
  void replay(std::vector<kvs::msg::Event>& pending, bool is_fragment) {
    const auto count = pending.size() - (is_fragment && !pending.empty() ? 1 : 0);
    if (count == 0)
      return;
    const auto has_more =
        is_fragment && pending[count].kv().mod_revision() == pending[count - 1].kv().mod_revision();
    target_.replay(std::span{pending}.first(count), has_more);
    pending.erase(pending.begin(), pending.begin() + static_cast<std::ptrdiff_t>(count));
  }

  void finish() {
    auto ids = verify();
    for (const auto id : source_.lease_ids())
      ids.insert(id);
    std::vector<kvs::msg::LeaseGrant> leases;
    for (const auto id : ids) {
      auto& lease = leases.emplace_back();
      lease.set_id(id);
      // A lease that has just ended may still have keys here, which must expire too.
      lease.set_ttl(std::max<std::int64_t>(source_.granted_ttl(id), 1));
      report("leases",
             "copying leases: " + std::to_string(leases.size()) + " of " + std::to_string(ids.size()));
    }
    target_.grant(leases);
    // Leases keep expiring at the source after its writers have stopped.
    catch_up(true);
    target_.finish();
    note("all keys are verified, and the store is open at revision " + std::to_string(state().revision()));
  }

  /// Fails early if the source was written after `revision`. Returns the revision up to which it was not.
  [[nodiscard]] std::int64_t require_quiet_source(std::int64_t revision) {
    if (source_.current().revision > revision)
      source_.watch(revision + 1, true, [&](std::vector<kvs::msg::Event>&& events, bool) {
        std::ranges::for_each(events, require_expiry);
        revision = events.back().kv().mod_revision();
        return false;
      });
    return revision;
  }

  /// Compares every key with the source. Returns the IDs of their leases.
  [[nodiscard]] std::set<std::int64_t> verify() {
    std::set<std::int64_t> leases;
    std::int64_t verified = 0;
    auto quiet_until = state().revision();
    for (std::string after;;) {
      const auto page = source_.read(after, state().revision());
      target_.compare(page.entries);
      for (const auto& kv : page.entries)
        leases.insert(kv.lease());
      verified += std::ssize(page.entries);
      report_keys("verifying", verified, page.remaining);
      if (page.remaining == 0)
        break;
      after = page.entries.back().key();
      quiet_until = require_quiet_source(quiet_until);
    }
    if (verified != state().keys())
      throw std::runtime_error{"the source has " + std::to_string(verified) + " keys, but this cluster has " +
                               std::to_string(state().keys()) + "; use --abandon and start again"};
    leases.erase(0);
    return leases;
  }

  void report_keys(const std::string& phase, std::int64_t count, std::int64_t remaining) {
    report(phase, phase + ": " + std::to_string(count) + " of " + std::to_string(count + remaining) + " keys",
           {{"keys", count}, {"keys_total", count + remaining}});
  }

  /// Updates the status line. Logs and --json get a line when the phase changes, and at intervals.
  void report(const std::string& phase, const std::string& text,
              const nlohmann::json& fields = nlohmann::json::object()) {
    const auto time = std::chrono::steady_clock::now();
    if (!as_json_ && ::isatty(STDERR_FILENO) != 0)
      return progress_.show(text);
    if (reported_phases_.insert(phase).second || time >= next_report_) {
      next_report_ = time + import_report_interval;
      if (!as_json_)
        return print_note(text);
      auto line = import_summary(state());
      line["phase"] = phase;
      line.update(fields);
      print_object(line);
      flush_output();
    }
  }

  void note(const std::string& text) {
    progress_.clear();
    print_note(text);
  }

  import_source& source_;
  import_target& target_;
  bool follows_;
  bool finishes_;
  bool as_json_;
  int restarts_ = 0;
  progress_line progress_;
  std::set<std::string> reported_phases_;
  std::chrono::steady_clock::time_point next_report_;
};

import_source import_source_of(const invocation& args) {
  if (args.text("--from").empty())
    throw std::invalid_argument{"--from must name the etcd to import, such as https://10.0.0.1:2379"};
  if (args.has("--from-user") != args.has("--from-password-file"))
    throw std::invalid_argument{"--from-user and --from-password-file are needed together"};
  if (args.has("--from-cert") != args.has("--from-key"))
    throw std::invalid_argument{"--from-cert and --from-key are needed together"};
  return import_source{{args.text("--from"),
                        {.ca = args.text("--from-cacert"),
                         .certificate = args.text("--from-cert"),
                         .key = args.text("--from-key"),
                         .crl = args.text("--from-crl")},
                        args.utf8("--from-user"),
                        args.has("--from-user") ? read_new_password(args.text("--from-password-file")) : "",
                        std::chrono::milliseconds{args.number("--timeout")}}};
}

int run_import(const invocation& args) {
  const auto modes = {"--follow", "--finish", "--status", "--abandon"};
  if (std::ranges::count_if(modes, [&](const char* mode) { return args.has(mode); }) > 1)
    throw std::invalid_argument{"use only one of --follow, --finish, --status and --abandon"};
  std::optional<import_source> source;
  if (!args.has("--status") && !args.has("--abandon"))
    source.emplace(import_source_of(args));
  import_target target{args.settings()};
  if (source)
    etcd_import{*source, target, args}.run();
  if (args.has("--abandon")) {
    target.abandon();
    target.refresh();
  }
  print_fields(args.as_json(), import_summary(target.state()));
  return done;
}

}  // namespace

void add_import_command(command& root) {
  root.add("import-etcd",
           "Copy a running etcd into an empty cluster with its revisions; repeat the command to resume",
           "quorate import-etcd --from=http://10.0.0.1:2379 --follow",
           {text_value("--from", "Client URLs of the etcd, separated by commas"),
            text_value("--from-cacert", "Verify the etcd's certificate with this CA file"),
            text_value("--from-crl", "Refuse an etcd whose certificate is revoked in this file"),
            text_value("--from-cert", "Present this client certificate to the etcd"),
            text_value("--from-key", "The key file of that certificate"),
            text_value("--from-user", "Log in to the etcd as this user, who may read all keys"),
            text_value("--from-password-file",
                       "Read that user's password from this file, or - for standard input"),
            flag("--follow", "Keep applying the etcd's changes until the import is finished or interrupted"),
            flag("--finish", "Catch up, verify every key, copy the leases and open the store to clients"),
            flag("--status", "Only show how far the import is"),
            flag("--abandon", "Discard an unfinished import and open the empty store")},
           run_import);
}

}  // namespace quorate::cli
