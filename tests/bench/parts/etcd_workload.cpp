// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/parts/etcd_workload.hpp"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <map>
#include <optional>
#include <random>
#include <stdexcept>
#include <vector>

namespace quorate::bench {

namespace {

constexpr std::string_view put_path = "/etcdserverpb.KV/Put";
constexpr std::string_view range_path = "/etcdserverpb.KV/Range";
constexpr std::string_view txn_path = "/etcdserverpb.KV/Txn";

/// Builds a Protobuf message.
class encoded {
public:
  encoded& number(std::uint64_t field, std::uint64_t value) {
    varint(field << 3U);
    varint(value);
    return *this;
  }
  encoded& bytes(std::uint64_t field, std::string_view value) {
    varint((field << 3U) | 2U);
    varint(value.size());
    text_.append(value);
    return *this;
  }
  [[nodiscard]] std::string take() { return std::move(text_); }

private:
  void varint(std::uint64_t value) {
    for (; value >= 128; value >>= 7U)
      text_.push_back(static_cast<char>(value | 128U));
    text_.push_back(static_cast<char>(value));
  }

  std::string text_;
};

struct decoded_field {
  std::uint64_t number = 0;  ///< the length, if the field has bytes
  std::string_view bytes;
  std::size_t occurrences = 0;
};

std::uint64_t take_varint(std::string_view& in) {
  std::uint64_t value = 0;
  for (unsigned shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(in.front());
    in.remove_prefix(1);
    value |= std::uint64_t{byte & 127U} << shift;
    if (byte < 128)
      return value;
  }
  throw std::runtime_error{"a response is truncated"};
}

/// Returns the last occurrence of a field. etcd's messages have only varints and bytes.
decoded_field last_field(std::string_view message, std::uint64_t field) {
  decoded_field found;
  while (!message.empty()) {
    const auto tag = take_varint(message);
    const auto value = take_varint(message);
    const auto bytes = message.substr(0, (tag & 7U) == 2 ? value : 0);
    message.remove_prefix(bytes.size());
    if (tag >> 3U == field)
      found = {value, bytes, found.occurrences + 1};
  }
  return found;
}

void expect_of_response(bool holds, const char* otherwise) {
  if (!holds)
    throw std::runtime_error{otherwise};
}

std::string key_name(const workload_plan& plan, std::size_t number) {
  const auto digits = std::to_string(number);
  return std::string{plan.prefix}.append(10 - std::min<std::size_t>(digits.size(), 10), '0').append(digits);
}

/// Random values: slices of a pool that is far larger than a compressor's window.
class random_workload : public etcd_workload {
protected:
  explicit random_workload(const workload_plan& plan)
      : plan_(plan), random_(plan.seed), pool_((std::size_t{16} << 20U) + plan.value_bytes, '\0') {
    for (std::size_t at = 0; at + 8 <= pool_.size(); at += 8) {
      const auto bits = random_();
      std::memcpy(&pool_[at], &bits, 8);
    }
  }

  [[nodiscard]] std::string put_of(std::size_t key) {
    const auto offset = random_() % (pool_.size() - plan_.value_bytes);
    const auto value = std::string_view{pool_}.substr(offset, plan_.value_bytes);
    return encoded{}.bytes(1, key_name(plan_, key)).bytes(2, value).take();
  }
  [[nodiscard]] std::string get_of(std::size_t key) const {
    return encoded{}.bytes(1, key_name(plan_, key)).take();
  }

  workload_plan plan_;
  std::mt19937_64 random_;

private:
  std::string pool_;
};

/// Linearizable gets and puts of single keys. Gets need a filled store.
class point_workload final : public random_workload {
public:
  point_workload(const workload_plan& plan, unsigned read_percent, bool zipfian)
      : random_workload(plan), read_percent_(read_percent), reading_(plan.clients) {
    // YCSB's skew.
    for (std::size_t rank = 1; zipfian && rank <= plan.keys; ++rank)
      weights_.push_back((rank == 1 ? 0 : weights_.back()) + std::pow(static_cast<double>(rank), -0.99));
  }

  etcd_request next(std::size_t client) override {
    const auto key = draw_key();
    reading_[client] = random_() % 100 < read_percent_;
    return reading_[client] ? etcd_request{range_path, get_of(key)} : etcd_request{put_path, put_of(key)};
  }
  bool completes(std::size_t client, std::string_view response) override {
    expect_of_response(!reading_[client] ||
                           last_field(last_field(response, 2).bytes, 5).number == plan_.value_bytes,
                       "a get did not return its value");
    return true;
  }

private:
  std::size_t draw_key() {
    if (weights_.empty())
      return random_() % plan_.keys;
    const auto point = std::uniform_real_distribution{0.0, weights_.back()}(random_);
    const auto rank = static_cast<std::size_t>(std::ranges::lower_bound(weights_, point) - weights_.begin());
    // A prime factor scatters the popular keys.
    return rank * 2'147'483'647 % plan_.keys;
  }

  unsigned read_percent_;
  std::vector<bool> reading_;
  std::vector<double> weights_;  ///< cumulative, by rank; empty if keys are uniform
};

/// kube-apiserver's update: put if the key's revision is the known one, and otherwise read it.
class update_workload final : public random_workload {
public:
  explicit update_workload(const workload_plan& plan)
      : random_workload(plan), known_(plan.keys), updating_(plan.clients) {}

  etcd_request next(std::size_t client) override {
    if (!updating_[client])
      updating_[client] = random_() % plan_.keys;
    const auto key = updating_[client].value_or(0);
    constexpr std::uint64_t compare_mod = 2;
    return {
        txn_path,
        encoded{}
            .bytes(
                1,
                encoded{}.number(2, compare_mod).bytes(3, key_name(plan_, key)).number(6, known_[key]).take())
            .bytes(2, encoded{}.bytes(2, put_of(key)).take())
            .bytes(3, encoded{}.bytes(1, get_of(key)).take())
            .take()};
  }
  bool completes(std::size_t client, std::string_view response) override {
    auto& known = known_[updating_[client].value_or(0)];
    if (last_field(response, 2).number == 0) {
      const auto range = last_field(last_field(response, 3).bytes, 1).bytes;
      known = last_field(last_field(range, 2).bytes, 3).number;
      return false;
    }
    known = revision_of(response);
    updating_[client].reset();
    return true;
  }

private:
  std::vector<std::uint64_t> known_;
  std::vector<std::optional<std::size_t>> updating_;
};

/// Writes every key once, in transactions.
class fill_workload final : public random_workload {
public:
  explicit fill_workload(const workload_plan& plan) : random_workload(plan) {}

  etcd_request next(std::size_t /*client*/) override {
    if (filled_ == plan_.keys)
      return {};
    encoded txn;
    const auto puts = std::clamp<std::size_t>((std::size_t{128} << 10U) / plan_.value_bytes, 1, 128);
    for (const auto end = std::min(filled_ + puts, plan_.keys); filled_ < end; ++filled_)
      txn.bytes(2, encoded{}.bytes(2, put_of(filled_)).take());
    return {txn_path, txn.take()};
  }
  bool completes(std::size_t /*client*/, std::string_view /*response*/) override { return true; }

private:
  std::size_t filled_ = 0;
};

/// Counts all keys, or lists them in pages of 500 at one revision, as kube-apiserver does. The mix `page`
/// reads only the first page, and `pages` counts each page as an operation.
class scan_workload final : public etcd_workload {
public:
  explicit scan_workload(const workload_plan& plan)
      : prefix_(plan.prefix), keys_(plan.keys), count_only_(plan.mix == "count"),
        first_page_only_(plan.mix == "page"), counts_pages_(plan.mix == "pages"),
        lists_(plan.clients, {.next_key = prefix_}) {}

  etcd_request next(std::size_t client) override {
    const auto& list = lists_[client];
    encoded range;
    // Each scan has another end behind the last key, so no server can reuse an earlier scan's count.
    range.bytes(1, list.next_key).bytes(2, prefix_ + ":" + std::to_string(list.number));
    if (count_only_)
      range.number(9, 1);
    else
      range.number(3, 500).number(4, list.revision);
    return {range_path, range.take()};
  }
  bool completes(std::size_t client, std::string_view response) override {
    auto& list = lists_[client];
    expect_of_response(last_field(response, 4).number == keys_ - list.seen, "a range has the wrong count");
    const auto entry = last_field(response, 2);
    list.seen += entry.occurrences;
    if (count_only_ || first_page_only_ || list.seen == keys_) {
      list = {.number = ++scans_, .next_key = prefix_};
      return true;
    }
    if (list.revision == 0)
      list.revision = revision_of(response);
    list.next_key.assign(last_field(entry.bytes, 1).bytes).push_back('\0');
    return counts_pages_;
  }

private:
  struct listing {
    std::size_t number = 0;
    std::string next_key;
    std::uint64_t revision = 0;
    std::size_t seen = 0;
  };

  std::string prefix_;
  std::size_t keys_;
  bool count_only_;
  bool first_page_only_;
  bool counts_pages_;
  std::size_t scans_ = 0;
  std::vector<listing> lists_;
};

}  // namespace

std::unique_ptr<etcd_workload> make_workload(const workload_plan& plan) {
  const std::map<std::string, unsigned> read_percent{
      {"put", 0}, {"get", 100}, {"ycsb-a", 50}, {"ycsb-b", 95}, {"ycsb-c", 100}};
  if (const auto found = read_percent.find(plan.mix); found != read_percent.end())
    return std::make_unique<point_workload>(plan, found->second, plan.mix.starts_with("ycsb"));
  if (plan.mix == "txn")
    return std::make_unique<update_workload>(plan);
  if (plan.mix == "fill")
    return std::make_unique<fill_workload>(plan);
  if (plan.mix == "list" || plan.mix == "page" || plan.mix == "pages" || plan.mix == "count")
    return std::make_unique<scan_workload>(plan);
  throw std::runtime_error{"unknown mix " + plan.mix +
                           "; use put, get, txn, ycsb-a, ycsb-b, ycsb-c, fill, list, page, pages or count"};
}

etcd_request compact_request(std::uint64_t revision) {
  return {"/etcdserverpb.KV/Compact", encoded{}.number(1, revision).take()};
}

etcd_request watch_request(const workload_plan& plan, std::size_t part, std::size_t parts) {
  encoded create;
  create.bytes(1, key_name(plan, plan.keys * part / parts))
      .bytes(2, key_name(plan, plan.keys * (part + 1) / parts))
      .number(6, 1);
  return {"/etcdserverpb.Watch/Watch", encoded{}.bytes(1, create.take()).take()};
}

std::size_t events_in(std::string_view response) {
  expect_of_response(last_field(response, 4).number == 0, "a watcher was cancelled");
  return last_field(response, 11).occurrences;
}

std::uint64_t revision_of(std::string_view response) {
  return last_field(last_field(response, 1).bytes, 3).number;
}

}  // namespace quorate::bench
