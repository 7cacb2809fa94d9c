// SPDX-License-Identifier: BSD-3-Clause
#include "tests/cost/allocations.hpp"

#include "actors/sanitized.hpp"

#include <caf/config.hpp>
#include <google/protobuf/stubs/common.h>

#include <cstdlib>
#include <new>
#include <utility>

namespace {

thread_local std::uint64_t* allocation_counter = nullptr;

}  // namespace

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
[[gnu::noinline]] void* operator new(std::size_t bytes) {
  if (allocation_counter != nullptr)
    ++*allocation_counter;
  auto* block = std::malloc(bytes == 0 ? 1 : bytes);
  return block != nullptr ? block : throw std::bad_alloc{};
}

[[gnu::noinline]] void operator delete(void* block) noexcept {
  std::free(block);
}

[[gnu::noinline]] void operator delete(void* block, std::size_t) noexcept {
  std::free(block);
}
#endif

namespace quorate::testing::cost {

allocation_scope::allocation_scope(std::uint64_t* counter)
    : outer_(std::exchange(allocation_counter, counter)) {}

allocation_scope::~allocation_scope() {
  allocation_counter = outer_;
}

std::string toolchain() {
  return QUORATE_TOOLCHAIN ", CAF " + std::to_string(CAF_VERSION) + ", Protobuf " +
         std::to_string(GOOGLE_PROTOBUF_VERSION) + (sanitized ? ", sanitized" : "");
}

}  // namespace quorate::testing::cost
