// SPDX-License-Identifier: BSD-3-Clause
// What a client edge lets in.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/answer_budget.hpp"

#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate {

struct request_limits {
  std::size_t in_flight_max = 16'384;    ///< writes that the node works on, and as many reads
  std::size_t bytes_max = 256ULL << 20;  ///< bodies of requests, coming in or in flight
};

/// What a client edge does with a request.
enum class admission_verdict : std::uint8_t {
  admitted,
  too_many_requests,  ///< of its kind are in flight
  too_many_bytes,     ///< of bodies are here
  stopping,           ///< nothing is taken any more
};

/// The requests of one client edge, from when their bytes come in until they are answered: their names, how
/// many they are, what they take, and who waits for them. `Asker` says where an answer goes.
/// Invariant: exactly the requests that were admitted and not answered have an asker; each is in at most one batch.
/// Invariant: bytes() is the bodies of these, and of those of which `body_grew` has told.
template <class Asker>
class request_admission {
public:
  request_admission(edge_id edge, request_limits limits, std::shared_ptr<answer_budget> answers)
      : edge_(edge), limits_(limits), answers_(std::move(answers)) {}

  /// A body that is coming in has grown, or has become part of a request, or was given up (0).
  void body_grew(std::size_t before, std::size_t now) { bytes_ += now - before; }
  /// Whether bodies have more than they may: whose body is still coming in is to be refused.
  [[nodiscard]] bool bytes_full() const { return bytes_ > limits_.bytes_max; }

  /// Takes a request, which gets its name, or says why not.
  /// \pre its body is not among those that are coming in any more
  [[nodiscard]] admission_verdict admit(client_request&& request, Asker&& from) {
    const auto verdict = admit_unbatched(request, std::move(from));
    if (verdict == admission_verdict::admitted) {
      batch_.reserve(last_batch_size_);
      batch_.push_back(std::move(request));
    }
    return verdict;
  }

  /// Like `admit`, for a request that the caller passes to the node itself.
  [[nodiscard]] admission_verdict admit_unbatched(client_request& request, Asker&& from) {
    if (stopping_)
      return admission_verdict::stopping;
    // Reads have room of their own: those who do not fetch their answers must not stop those who write.
    const auto reads = request.kind != request_kind::write;
    if ((reads ? reads_ : waiting_.size() - reads_) >= limits_.in_flight_max) {
      ++refused_;
      return admission_verdict::too_many_requests;
    }
    const auto bytes = request.body.size();
    if (bytes_ + bytes > limits_.bytes_max) {
      ++refused_;
      return admission_verdict::too_many_bytes;
    }
    bytes_ += bytes;
    reads_ += reads ? 1 : 0;
    request.id = request_token(edge_, ++last_number_);
    waiting_.emplace(request.id, waiter{std::move(from), bytes, reads});
    return admission_verdict::admitted;
  }

  /// Whether nothing was admitted since the last batch: whoever is the first sees to it that it is taken.
  [[nodiscard]] bool batch_empty() const { return batch_.empty(); }
  /// What one turn of the edge's loop has admitted, in order, for the node.
  [[nodiscard]] std::vector<client_request> take_batch() {
    last_batch_size_ = batch_.size();
    return std::exchange(batch_, {});
  }

  /// The node has answered: who has asked. Nothing where nobody waits for it, since it is answered already or
  /// is none of ours.
  [[nodiscard]] std::optional<Asker> answered(token id) {
    const auto found = waiting_.find(id);
    if (found == waiting_.end())
      return std::nullopt;
    std::optional<Asker> out{std::move(found->second.from)};
    bytes_ -= found->second.bytes;
    reads_ -= found->second.reads ? 1 : 0;
    waiting_.erase(found);
    return out;
  }

  /// Calls `visit` with the asker of each request in flight, in any order.
  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [id, one] : waiting_)
      visit(one.from);
  }

  /// Room for the answer to a read until its client has it; nothing, where there is none. Only reads have
  /// large answers, and only they can be refused now without a lie.
  [[nodiscard]] std::optional<answer_lease> lease(std::size_t bytes) {
    auto out = answer_lease::take(answers_, bytes);
    if (!out)
      ++refused_;
    return out;
  }

  /// Something else of this edge was refused because of a limit.
  void count_refused() { ++refused_; }
  /// From now on nothing is admitted. What is in flight is answered.
  void stop() { stopping_ = true; }

  [[nodiscard]] const request_limits& limits() const { return limits_; }
  [[nodiscard]] bool stopping() const { return stopping_; }
  [[nodiscard]] std::size_t in_flight() const { return waiting_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t refused() const { return refused_; }

private:
  struct waiter {
    Asker from;
    std::size_t bytes = 0;
    bool reads = false;
  };

  edge_id edge_;
  request_limits limits_;
  std::shared_ptr<answer_budget> answers_;
  std::unordered_map<token, waiter> waiting_;
  std::vector<client_request> batch_;
  std::size_t last_batch_size_ = 0;
  std::uint64_t last_number_ = 0;
  std::size_t bytes_ = 0;
  std::size_t reads_ = 0;  // of waiting_
  std::uint64_t refused_ = 0;
  bool stopping_ = false;
};

}  // namespace quorate
