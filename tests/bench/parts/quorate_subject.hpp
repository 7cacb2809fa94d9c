// SPDX-License-Identifier: BSD-3-Clause
// Our own cluster under measurement.
#pragma once

#include "tests/bench/parts/subject.hpp"
#include "tests/harness/process/certificates.hpp"

namespace quorate::bench {

/// Starts nodes 1 to `count`, and waits until each of them is well.
[[nodiscard]] bool start_first(testing::process_cluster& cluster, std::size_t count,
                               std::chrono::milliseconds within = std::chrono::milliseconds{15'000});
/// How far the node has executed; nothing where it does not say.
[[nodiscard]] std::optional<std::uint64_t> applied_at(const testing::process_cluster& cluster, std::size_t n);

class quorate_subject : public subject {
public:
  explicit quorate_subject(const subject_plan& plan);

  [[nodiscard]] std::size_t size() const override { return cluster_.size(); }
  [[nodiscard]] testing::endpoint at(std::size_t n) const override { return cluster_.at(n); }
  [[nodiscard]] pid_t id(std::size_t n) const override { return cluster_.id(n); }
  [[nodiscard]] bool start() override { return https_ ? certificates_->start(cluster_) : cluster_.start(); }
  [[nodiscard]] bool serves(std::size_t n) override {
    return https_ ? certificates_->healthy(cluster_, n) : cluster_.healthy(n);
  }
  void kill9(std::size_t n) override { cluster_.kill9(n); }
  void signal(std::size_t n, int number) override { cluster_.signal(n, number); }
  [[nodiscard]] std::size_t leader() override;
  [[nodiscard]] stream_factory streams() const override;
  [[nodiscard]] std::optional<std::uint64_t> applied(std::size_t n) override {
    return applied_at(cluster_, n);
  }
  [[nodiscard]] std::optional<std::chrono::nanoseconds> told_gap(std::size_t n) override;
  [[nodiscard]] std::string report() override { return cluster_.report(); }

  [[nodiscard]] testing::process_cluster& cluster() { return cluster_; }

private:
  [[nodiscard]] std::string more_spec() const;

  std::unique_ptr<testing::certificates> certificates_;  ///< null: no TLS
  bool https_;
  testing::process_cluster cluster_;
};

}  // namespace quorate::bench
