// SPDX-License-Identifier: BSD-3-Clause
#include "actors/execution_scope.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>

namespace quorate {

namespace {

// With this model, reading it in a signal handler allocates nothing, even in a shared library.
[[gnu::tls_model("initial-exec")]] thread_local execution_scope* innermost_scope = nullptr;
thread_local bool thread_is_prepared = false;
std::atomic<void (*)() noexcept> thread_preparation{nullptr};

}  // namespace

/// Appends to a buffer, and leaves out what does not fit.
class execution_scope::writer {
public:
  explicit writer(std::span<char> buffer) noexcept : buffer_(buffer) {}

  writer& operator<<(std::string_view part) noexcept {
    size_ += part.copy(buffer_.data() + size_, buffer_.size() - size_);
    return *this;
  }
  writer& operator<<(std::uint64_t number) noexcept {
    std::array<char, 20> digits{};
    const auto* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
    return *this << std::string_view{digits.data(), static_cast<std::size_t>(end - digits.data())};
  }
  [[nodiscard]] std::string_view text() const noexcept { return {buffer_.data(), size_}; }

private:
  std::span<char> buffer_;
  std::size_t size_ = 0;
};

execution_scope::execution_scope(kind what, std::string_view machine, const position& at) noexcept
    : kind_(what), machine_(machine), at_(at), outer_(innermost_scope) {
  prepare_thread();
  std::atomic_signal_fence(std::memory_order_release);
  innermost_scope = this;
}

void execution_scope::prepare_thread() noexcept {
  if (auto* prepare = thread_preparation.load(std::memory_order_relaxed); prepare && !thread_is_prepared) {
    thread_is_prepared = true;
    prepare();
  }
}

execution_scope::~execution_scope() {
  innermost_scope = outer_;
}

void execution_scope::enter_handler(std::string_view actor, std::string_view message) noexcept {
  auto* scope = innermost_scope;
  if (scope == nullptr)
    return;
  scope->actor_ = actor;
  scope->message_ = message;
  std::atomic_signal_fence(std::memory_order_release);
  scope->in_handler_ = true;
}

void execution_scope::leave_handler() noexcept {
  if (innermost_scope != nullptr)
    innermost_scope->in_handler_ = false;
}

void execution_scope::note_storage_failure() noexcept {
  if (innermost_scope != nullptr)
    innermost_scope->storage_failed_ = true;
}

bool execution_scope::storage_has_failed() noexcept {
  return innermost_scope != nullptr && innermost_scope->storage_failed_;
}

bool execution_scope::in_query() noexcept {
  return innermost_scope != nullptr && innermost_scope->kind_ == kind::query;
}

void execution_scope::write_position(writer& out) const noexcept {
  out << "index " << at_.index.value << " of group " << at_.group.value;
  if (!at_.shard.empty())
    out << " (" << at_.shard << ")";
}

void execution_scope::write_handler(writer& out) const noexcept {
  out << (kind_ == kind::query ? "the query \"" : "the command \"") << message_ << "\" of the actor \""
      << actor_ << "\"";
}

std::string_view execution_scope::describe(std::span<char> buffer) noexcept {
  const auto* scope = innermost_scope;
  if (scope == nullptr)
    return {};
  writer out{buffer};
  out << " while executing ";
  if (scope->in_handler_)
    scope->write_handler(out);
  else
    out << (scope->kind_ == kind::query ? "a query" : "a command") << " of the state machine \""
        << scope->machine_ << "\"";
  scope->write_position(out << " at ");
  return out.text();
}

std::string execution_scope::describe() {
  std::array<char, text_bytes_max> buffer{};
  return std::string{describe(buffer)};
}

std::string execution_scope::summary() const {
  std::array<char, text_bytes_max> buffer{};
  writer out{buffer};
  write_position(out);
  if (!actor_.empty())
    write_handler(out << ", which includes ");
  return std::string{out.text()};
}

void execution_scope::prepare_threads_with(void (*prepare)() noexcept) noexcept {
  thread_preparation = prepare;
}

}  // namespace quorate
