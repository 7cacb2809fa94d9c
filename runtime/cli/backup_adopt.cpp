// SPDX-License-Identifier: BSD-3-Clause
// quorate backup adopt: hands a target over to a restored cluster.
#include "actors/spelling.hpp"
#include "runtime/cli/backup_commands.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <thread>

namespace quorate::cli {

namespace {

std::string lineage_of_cluster(const invocation& args) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds{args.number("--wait")};
  for (;; std::this_thread::sleep_for(std::chrono::seconds{1})) {
    const auto is_last = std::chrono::steady_clock::now() >= until;
    try {
      if (const auto page = parse_object(args.send({"GET", "/cluster"}).body); page.value("founded", false))
        return text_of(page, "lineage");
      if (is_last)
        throw std::runtime_error{"the node has not joined a cluster yet"};
    } catch (const std::runtime_error&) {
      if (is_last)
        throw;
    }
  }
}

std::string lineage_in_target(const invocation& args, const backups::target& place) {
  auto wanted = spelling::folded(args.text("--lineage"));
  const auto is_wanted = [&](const backups::catalog_entry& one) {
    return one.contents && one.lineage_id() == wanted;
  };
  if (std::ranges::none_of(backups::read_catalog(place), is_wanted))
    throw refusal(404, args.text("target") + " has no backup of that lineage; see quorate backup list");
  return wanted;
}

}  // namespace

int run_backup_adopt(const invocation& args) {
  const auto place = existing_backup_target(args);
  require_place_for_many(*place);
  const auto lineage = args.has("--lineage") ? lineage_in_target(args, *place) : lineage_of_cluster(args);
  if (lineage.empty() || lineage.find_first_not_of("0123456789abcdef") != std::string::npos)
    throw std::runtime_error{"that is not the ID of a lineage"};
  backups::adopt_lineage(*place, lineage);
  print_fields(args.as_json(), {{"target", args.text("target")}, {"lineage", lineage}});
  return done;
}

}  // namespace quorate::cli
