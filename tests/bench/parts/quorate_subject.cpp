// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/parts/quorate_subject.hpp"

#include "runtime/base/tls/tls_context.hpp"
#include "tests/built_files.hpp"

#include <nlohmann/json.hpp>

#include <cstdio>
#include <cstdlib>
#include <string_view>

namespace quorate::bench {

quorate_subject::quorate_subject(const subject_plan& plan)
    : certificates_(plan.system.find('+') == std::string::npos
                        ? nullptr
                        : std::make_unique<testing::certificates>(testing::cli_program())),
      https_(plan.system.ends_with("+https")),
      cluster_({.nodes = plan.nodes,
                .more_spec = more_spec(),
                // Who leads is told there.
                .log_level = plan.system.starts_with("raft") ? "info" : "warn",
                .protocol = plan.system.substr(0, plan.system.find('+')),
                .places = plan.places}) {}

std::string quorate_subject::more_spec() const {
  if (certificates_ == nullptr)
    return {};
  return certificates_->spec(https_, https_ ? "" : "  access = \"open\"\n");
}

stream_factory quorate_subject::streams() const {
  if (!https_)
    return plain_streams;
  auto made = tls_context::load(
      {certificates_->file("ca.pem"), certificates_->file("admin.pem"), certificates_->file("admin.key")},
      "processes");
  return std::get<std::shared_ptr<tls_context>>(made)->streams([](const auto& address, const auto& why) {
    std::fprintf(stderr, "%s: %s\n", address.c_str(), why.c_str());
  });
}

std::size_t quorate_subject::leader() {
  constexpr std::string_view words = "became leader in term ";
  std::size_t leader = 0;
  std::uint64_t latest = 0;
  for (std::size_t n = 1; n <= cluster_.size(); ++n)
    for (const auto& line : cluster_.log_lines(n, words))
      if (const auto term = std::strtoull(line.c_str() + line.find(words) + words.size(), nullptr, 10);
          term > latest) {
        latest = term;
        leader = n;
      }
  return leader;
}

bool start_first(testing::process_cluster& cluster, std::size_t count, std::chrono::milliseconds within) {
  for (std::size_t n = 1; n <= count; ++n)
    cluster.launch(n);
  for (std::size_t n = 1; n <= count; ++n)
    if (!cluster.wait_healthy(n, within))
      return false;
  return true;
}

std::optional<std::uint64_t> applied_at(const testing::process_cluster& cluster, std::size_t n) {
  auto client = cluster.client(n, std::chrono::milliseconds{1'000});
  const auto reply = client.get("/cluster");
  if (!reply || reply->status != 200)
    return std::nullopt;
  const auto page = nlohmann::json::parse(reply->body, nullptr, false);
  if (page.is_discarded() || !page.contains("log"))
    return std::nullopt;
  return page["log"].value("applied", std::uint64_t{0});
}

std::optional<std::chrono::nanoseconds> quorate_subject::told_gap(std::size_t n) {
  auto client = cluster_.client(n, milliseconds{1'000});
  const auto reply = client.get("/metrics");
  constexpr std::string_view name = "\nquorate_write_gap_recent_seconds ";
  const auto at = reply ? reply->body.find(name) : std::string::npos;
  if (at == std::string::npos)
    return std::nullopt;
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
      std::chrono::duration<double>{std::strtod(reply->body.c_str() + at + name.size(), nullptr)});
}

}  // namespace quorate::bench
