// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/dev_program.hpp"

#include "runtime/cli/dev_cluster.hpp"
#include "runtime/cli/doctor/actor_diagnosis.hpp"
#include "runtime/cli/doctor/diagnosis.hpp"
#include "runtime/cli/doctor/program_diagnosis.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

namespace quorate::cli {

namespace {

/// A build is complete when its file has not changed for this long.
constexpr std::chrono::milliseconds build_settles_in{300};
constexpr std::chrono::seconds node_restart_timeout{30};
constexpr std::chrono::seconds actors_ready_timeout{30};
constexpr std::chrono::seconds dev_survey_interval{2};
/// Few enough to start at once, and enough to show code that assumes a single shard.
constexpr std::uint32_t dev_shards = 4;

/// Tells one build of a program from the next.
struct build_stamp {
  ino_t inode = 0;
  off_t size = 0;
  std::int64_t modified_ns = 0;

  friend bool operator==(const build_stamp&, const build_stamp&) = default;
};

/// Returns nothing unless `file` is an executable file. A linker first removes it, and makes it executable last.
std::optional<build_stamp> stamp_of(const std::string& file) {
  struct stat status {};
  if (::stat(file.c_str(), &status) != 0 || !S_ISREG(status.st_mode) || ::access(file.c_str(), X_OK) != 0)
    return std::nullopt;
  return build_stamp{status.st_ino, status.st_size,
                     status.st_mtim.tv_sec * 1'000'000'000 + status.st_mtim.tv_nsec};
}

std::string program_path(const std::string& given) {
  if (!stamp_of(given))
    throw std::invalid_argument{"--program: \"" + given + "\" is not an executable file; build it first"};
  return std::filesystem::absolute(given);
}

bool is_enabled_actor(const nlohmann::json& actor) {
  return actor.value("enabled_version", 0) >= actor.value("version", 0) &&
         std::ranges::all_of(list_of(actor, "messages"),
                             [](const nlohmann::json& message) { return message.value("enabled", false); });
}

/// Stopped nodes go first and together, because they may need each other for a majority.
std::vector<dev_node*> take_next_to_restart(std::vector<dev_node*>& nodes) {
  const auto running =
      std::stable_partition(nodes.begin(), nodes.end(), [](dev_node* node) { return !node->runs(); });
  const auto end = std::max(running, nodes.begin() + 1);
  std::vector<dev_node*> next(nodes.begin(), end);
  nodes.erase(nodes.begin(), end);
  return next;
}

class program_session {
public:
  explicit program_session(const invocation& args)
      : program_(program_path(args.path("--program"))), build_(stamp_of(program_)), cluster_(args, program_) {
  }

  /// Returns false, after printing why, if the cluster does not start.
  bool start(bool as_json) {
    if (!cluster_.check_program()) {
      print_note(
          "the program must take the options of node_runtime, by calling quorate::run_process in main");
      return false;
    }
    const auto has_data = cluster_.directory().nodes() > 0;
    if (!cluster_.restart(cluster_.nodes(), dev_start_timeout)) {
      print_note(has_data ? "if the program no longer fits the data, " + reset_advice()
                          : "the nodes have not started; correct the cause, and check that main calls "
                            "quorate::run_process");
      return false;
    }
    prepare_actors();
    cluster_.print_instructions(as_json, "quorate actor list", {{"program", program_}});
    print_note("when " + program_ + " is rebuilt, the nodes restart one by one");
    return true;
  }

  [[noreturn]] void follow_builds() {
    for (auto seen = build_;;) {
      // Exits must not cut this short.
      for (const auto until = std::chrono::steady_clock::now() + build_settles_in;
           std::chrono::steady_clock::now() < until;)
        cluster_.pause(build_settles_in);
      if (const auto& folder = cluster_.directory(); !std::filesystem::exists(folder.config()))
        throw std::runtime_error{
            "the data in " + folder.path().string() +
            " was deleted, so the nodes are stopped; choose a --dir outside the build folder"};
      if (cluster_.report_exits())
        print_note("stopped nodes start again when the program is rebuilt, or touched");
      const auto before = std::exchange(seen, stamp_of(program_));
      if (seen && seen == before && seen != build_) {
        build_ = seen;
        roll_out();
      }
      report_findings();
    }
  }

private:
  [[nodiscard]] std::string reset_advice() const {
    return std::string{"run quorate dev again"} +
           (cluster_.directory().is_temporary() ? "" : " with --reset") + " to start with empty data";
  }

  void roll_out() {
    if (!cluster_.check_program())
      return print_note("this build is not started");
    print_note("the program has changed; restarting the nodes one by one");
    reported_earlier_ = std::exchange(reported_, {});
    old_nodes_ = cluster_.nodes();
    std::vector<dev_node*> unready;
    while (!old_nodes_.empty()) {
      // A node forgets at its restart that it has diverged.
      next_survey_ = {};
      report_findings();
      const auto next = take_next_to_restart(old_nodes_);
      const auto result = restart_with_new_build(next);
      if (result == restart_result::abandoned)
        return;
      if (result == restart_result::unready)
        unready.insert(unready.end(), next.begin(), next.end());
    }
    // The old build may have been the cause: its handler hung, or its results put these nodes in quarantine.
    for (auto* node : unready)
      if (!cluster_.is_ready(*node) && restart_with_new_build({node}) == restart_result::abandoned)
        return;
    prepare_actors();
    std::string processes;
    for (const auto* node : cluster_.nodes())
      processes += ", " + node->name() + " pid " + std::to_string(node->id()) +
                   (cluster_.is_ready(*node) ? "" : " (not ready)");
    print_note("all nodes run the new build" + processes);
  }

  enum class restart_result : std::uint8_t { ready, unready, abandoned };

  restart_result restart_with_new_build(const std::vector<dev_node*>& nodes) {
    if (stamp_of(program_) != build_) {
      print_note("the program has changed again; waiting for that build");
      return restart_result::abandoned;
    }
    if (cluster_.restart(nodes, node_restart_timeout, [this] { report_findings(); }))
      return restart_result::ready;
    for (const auto* node : cluster_.nodes()) {
      if (node->runs())
        continue;
      if (!has_old_build(node->name())) {
        print_note(
            "the restarts have stopped. Correct the program and rebuild it; if it no longer fits the data, " +
            reset_advice());
        return restart_result::abandoned;
      }
      print_note(node->name() + " still had the earlier build");
    }
    return restart_result::unready;
  }

  [[nodiscard]] bool has_old_build(const std::string& node) const {
    return std::ranges::count(old_nodes_, node, &dev_node::name) > 0;
  }

  /// Creates the missing keyspaces, and waits until the actors can be called. A failure is printed, and the nodes go on.
  void prepare_actors() try {
    auto nodes = cluster_.settings(std::chrono::seconds{5}).cluster();
    const auto until = std::chrono::steady_clock::now() + actors_ready_timeout;
    for (auto awaited = advance_actors(nodes); !awaited.empty(); awaited = advance_actors(nodes)) {
      if (std::chrono::steady_clock::now() > until)
        return print_note(awaited + " is not ready; see quorate doctor");
      cluster_.pause(std::chrono::milliseconds{100});
    }
  } catch (const cancelled&) {
    throw;
  } catch (const std::runtime_error& error) {
    print_note(std::string{"the actors' keyspaces were not checked or created: "} + error.what());
  }

  /// Returns an actor or keyspace that is not ready, or an empty string.
  std::string advance_actors(endpoints& nodes) const {
    const auto actors = parse_object(ask(nodes, {"GET", "/actors"}).body);
    const auto keyspaces = parse_keyspaces(parse_object(ask(nodes, {"GET", "/keyspaces"}).body));
    std::string awaited;
    std::set<std::string> named;
    for (const auto& actor : list_of(actors, "actors")) {
      if (!is_enabled_actor(actor))
        awaited = "the actor " + text_of(actor, "name");
      named.insert(text_of(actor, "keyspace"));
    }
    named.erase("");
    for (const auto& name : named) {
      const auto found = std::ranges::find(keyspaces, name, &keyspace_info::name);
      if (found == keyspaces.end())
        create_keyspace(nodes, name);
      if (found == keyspaces.end() || !found->is_settled())
        awaited = "the keyspace " + name;
    }
    return awaited;
  }

  void create_keyspace(endpoints& nodes, const std::string& name) const {
    const nlohmann::json settings{
        {"machine", actor_keyspace_machine},
        {"shards", dev_shards},
        {"replicas", std::min<std::size_t>(cluster_.size(), keyspace_defaults::replicas)}};
    ask(nodes, {.method = "PUT",
                .target = keyspace_path(name),
                .body = settings.dump(),
                .repeat = repetition::harmless});
    print_note("created the keyspace " + name);
  }

  /// Prints those of the doctor's findings that point to a mistake in the present build, each once.
  void report_findings() {
    if (std::chrono::steady_clock::now() < next_survey_)
      return;
    const auto reports = survey_cluster(cluster_.settings(std::chrono::seconds{1}));
    next_survey_ = std::chrono::steady_clock::now() + dev_survey_interval;
    auto findings = diagnose(reports, {.lag_batches = UINT64_MAX});
    std::ranges::move(diagnose_actors(reports, std::chrono::milliseconds::max()),
                      std::back_inserter(findings));
    std::ranges::move(diagnose_programs(reports, std::chrono::seconds::max()), std::back_inserter(findings));
    for (const auto& found : findings) {
      // A missing keyspace is a warning, and is created after the restarts.
      const auto is_relevant =
          found.check == "diverged" || found.check == "execution" || found.check == program_checks::dispute ||
          found.check == program_checks::suspension || (found.check == "actor_keyspace" && !found.is_warning);
      const auto is_stale = has_old_build(found.node) && reported_earlier_.contains(found.check);
      if (!is_relevant || is_stale || !reported_.insert(found.check).second)
        continue;
      if (found.check == "diverged")
        print_note("the replicas differ: " + found.message +
                   ". Handlers must be deterministic. If the data stays different, " + reset_advice());
      else
        print_note(found.message + ". " + found.remedy);
    }
  }

  std::string program_;
  std::optional<build_stamp> build_;  ///< the last one that was tried
  dev_cluster cluster_;
  std::vector<dev_node*> old_nodes_;        ///< not yet restarted with `build_`
  std::set<std::string> reported_;          ///< the checks that were printed for `build_`
  std::set<std::string> reported_earlier_;  ///< and for the build before it
  std::chrono::steady_clock::time_point next_survey_;
};

}  // namespace

int run_dev_program(const invocation& args) {
  program_session session{args};
  if (!session.start(args.as_json()))
    return failed;
  session.follow_builds();
}

}  // namespace quorate::cli
