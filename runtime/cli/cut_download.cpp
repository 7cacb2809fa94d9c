// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/cut_download.hpp"

#include "actors/bytes.hpp"
#include "runtime/cli/snapshot_verifier.hpp"

#include <malloc.h>

#include <algorithm>
#include <utility>

namespace quorate::cli {

namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr int mapped_bytes_min = 512 << 10;
constexpr int cuts_max = 3;
constexpr std::size_t cut_read_attempts_max = 4;
constexpr milliseconds cut_retry_pause{500};
constexpr std::chrono::minutes cut_renewal_interval{1};

/// A new cut may succeed.
class cut_lost : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

request cut_call(std::string method, std::string target, std::string body = {}) {
  return {std::move(method), std::move(target), std::move(body), {}, true, repetition::harmless};
}

/// Whether a read or a cut "may have been executed" does not matter.
std::string without_outcome(const std::string& message) {
  return message.substr(0, message.rfind("; the request may have been executed"));
}

/// `was_reached`: the endpoints are known to be right, so it is worth waiting for a node that does not respond.
std::string take_cut(const cut_request& wanted, bool was_reached) {
  // The node explains a timeout better than this client could, so it must give up first.
  const auto node_timeout_ms = std::clamp<std::uint64_t>(wanted.settings.timeout_ms / 2, 5'000, 60'000);
  auto settings = wanted.settings;
  settings.timeout_ms = node_timeout_ms + 2'000;
  auto cluster = settings.cluster();
  cluster.cancel_on(wanted.cancel_descriptor);
  const auto deadline = steady_clock::now() + wanted.wait;
  std::string skip = wanted.keyspace.empty() ? "unused" : "";
  for (progress_line progress;;) {
    std::string why;
    try {
      const auto query = parameters(
          {{"keyspace", wanted.keyspace}, {"timeout_ms", std::to_string(node_timeout_ms)}, {"skip", skip}});
      auto response = cluster.ask(cut_call("POST", "/cuts" + query));
      if (response.status == 200)
        return std::move(response.body);
      if (error_code_of(response) == "not_spoken")
        throw cuts_unsupported{
            "a backup of the whole cluster needs feature level 6; upgrade all nodes and run quorate "
            "level 6, or use quorate snapshot save and quorate keyspace backup"};
      if (response.status / 100 == 4 && response.status != 409 && response.status != 429)
        throw refused{response};
      why = refused{response}.what();
    } catch (const unreachable& e) {
      if (!was_reached && dynamic_cast<const unanswered*>(&e) == nullptr)
        throw;
      why = without_outcome(e.what());
    }
    was_reached = true;
    // The last attempt saves whatever serves.
    if (steady_clock::now() >= deadline && std::exchange(skip, "unavailable") != "unused")
      throw std::runtime_error{why};
    progress.show("waiting: " + why);
    if (wait_readable({wanted.cancel_descriptor}, cut_retry_pause))
      throw cancelled{};
  }
}

/// What the threads of one download share.
struct cut_transfer {
  std::vector<cut_part> parts;
  std::vector<json> summaries = std::vector<json>(parts.size());
  std::atomic<std::size_t> taken = 0;
  std::atomic<std::size_t> finished = 0;
  std::atomic<std::uint64_t> bytes = 0;
  std::atomic<bool> has_failed = false;
  std::exception_ptr first_error = {};  ///< read only after the threads have ended
  wakeup ended = {};                    ///< by success or failure

  void fail_with_current_exception() {
    if (!has_failed.exchange(true))
      first_error = std::current_exception();
    ended.set();
  }
};

/// Returns the next bytes of the part's snapshot, and advances `cursor`, which is empty at the beginning and at the end.
std::string read_cut_page(endpoints& cluster, const cut_part& part, std::string& cursor,
                          int cancel_descriptor) {
  const auto query = part.keyspace.empty() ? ""
                                           : parameters({{"keyspace", part.keyspace},
                                                         {"shard", std::to_string(part.shard)},
                                                         {"shards", std::to_string(part.shards)}});
  for (std::size_t attempts = 1;; ++attempts) {
    std::string why;
    try {
      auto response =
          cluster.ask(cut_call("POST", "/cuts/" + std::to_string(part.cut) + "/read" + query, cursor));
      if (response.status == 200) {
        byte_reader reader{response.body};
        cursor = reader.take(reader.little<std::uint32_t>());
        return std::move(response.body.erase(0, response.body.size() - reader.left()));
      }
      if (response.status == 401 || response.status == 403)
        throw refused{response};
      why = cluster.current() + ": " + refused{response}.what();
      // A node that has restarted lacks the view. Behind a load balancer, a new connection may reach another.
      cluster.use_next();
    } catch (const unreachable& e) {
      why = without_outcome(e.what());
    }
    if (attempts == std::max(cut_read_attempts_max, cluster.size()) ||
        wait_readable({cancel_descriptor}, cut_retry_pause))
      throw cut_lost{part.path() + " cannot be downloaded: " + why};
  }
}

json download_cut_part(endpoints& cluster, const cut_part& part, backups::file_writer& file,
                       cut_transfer& transfer) {
  snapshot_verifier verifier{"the download of " + part.path()};
  std::uint64_t bytes = 0;
  std::string cursor;
  do {
    const auto piece = read_cut_page(cluster, part, cursor, transfer.ended.descriptor());
    verifier.add(piece);
    file.write(piece);
    bytes += piece.size();
    transfer.bytes += piece.size();
  } while (!cursor.empty());
  auto summary = verifier.finish();
  if (!part.matches(summary))
    throw cut_lost{"the download of " + part.path() +
                   " is not from the cut; its shard may have been split or restored meanwhile"};
  file.commit();
  summary["bytes"] = bytes;
  return summary;
}

void download_cut_parts(const common& settings, const cut_download::file_factory& create,
                        cut_transfer& transfer) {
  try {
    auto cluster = settings.cluster();
    cluster.cancel_on(transfer.ended.descriptor());
    for (auto i = transfer.taken++; i < transfer.parts.size(); i = transfer.taken++) {
      transfer.summaries[i] =
          download_cut_part(cluster, transfer.parts[i], *create(transfer.parts[i]), transfer);
      if (++transfer.finished == transfer.parts.size())
        transfer.ended.set();
    }
  } catch (const std::exception&) {
    transfer.fail_with_current_exception();
  }
}

}  // namespace

cut_download::cut_download(cut_request wanted, const std::string& response)
    : wanted_(std::move(wanted)), description_(backups::cut_description::parse(response)),
      paused_ms_(parse_object(response).value("paused_ms", std::uint64_t{0})) {}

cut_download::~cut_download() {
  // The views also end by themselves, so a failed backup does not wait long.
  wanted_.settings.timeout_ms = std::min<std::uint64_t>(wanted_.settings.timeout_ms, 2'000);
  if (!ended_)
    notify("DELETE", "");
}

std::string cut_download::notify(const std::string& method, const std::string& suffix) const {
  try {
    auto cluster = wanted_.settings.cluster();
    ask(cluster, cut_call(method, "/cuts/" + std::to_string(description_.id) + suffix));
    return {};
  } catch (const std::exception& e) {
    return e.what();
  }
}

backups::backup_origin cut_download::read_origin() const {
  auto cluster = wanted_.settings.cluster();
  cluster.cancel_on(wanted_.cancel_descriptor);
  std::string cursor;
  return backups::backup_origin::of_snapshot(
      read_cut_page(cluster, {description_.id, {}}, cursor, wanted_.cancel_descriptor), "the download");
}

void cut_download::record_backup(std::uint64_t bytes) {
  ended_ = true;
  if (const auto why = notify("DELETE", "?saved=" + std::to_string(bytes)); !why.empty())
    print_note("the backup is complete, but the cluster may not have recorded its time: " + why);
}

std::vector<json> cut_download::download(const file_factory& create,
                                         const std::function<void()>& each_minute) const {
  // Otherwise each thread's heap keeps several freed pages of the cut, which doubles the memory.
  ::mallopt(M_MMAP_THRESHOLD, mapped_bytes_min);
  cut_transfer transfer{parts_of_cut(description_)};
  std::vector<std::jthread> readers;
  try {
    while (readers.size() < std::min(wanted_.readers, transfer.parts.size()))
      readers.emplace_back([&] { download_cut_parts(wanted_.settings, create, transfer); });
    progress_line progress;
    auto renewed = steady_clock::now();
    while (!readers.empty() &&
           !wait_readable({transfer.ended.descriptor(), wanted_.cancel_descriptor}, milliseconds{200})) {
      progress.show(size_text(transfer.bytes) + " saved, " + std::to_string(transfer.finished) + " of " +
                    std::to_string(transfer.parts.size()) + " snapshots complete");
      if (steady_clock::now() < renewed + cut_renewal_interval)
        continue;
      renewed = steady_clock::now();
      // If the views are gone, the readers notice.
      notify("POST", "/renew");
      if (each_minute)
        each_minute();
    }
    if (wait_readable({wanted_.cancel_descriptor}, {}))
      throw cancelled{};
  } catch (const std::exception&) {
    transfer.fail_with_current_exception();
  }
  readers.clear();
  if (transfer.first_error)
    std::rethrow_exception(transfer.first_error);
  return std::move(transfer.summaries);
}

void with_cut(const cut_request& wanted, const std::function<void(cut_download&)>& save) {
  for (auto cuts = 1;; ++cuts)
    try {
      cut_download cut{wanted, take_cut(wanted, cuts > 1)};
      return save(cut);
    } catch (const cut_lost& e) {
      if (cuts == cuts_max)
        throw;
      print_note(std::string{"starting over, because "} + e.what());
    }
}

}  // namespace quorate::cli
