// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/trace_link.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::trace_link_test {

TEST_CASE("a trace link passes on the flags and the tracestate, also of a trace that is not sampled") {
  const auto ids = "00-" + std::string(32, 'a') + "-" + std::string(16, 'b');
  for (const std::string flags : {"-00", "-01", "-02", "-03"}) {
    const auto context = read_trace_context(ids + flags, " ot=th:8 ,, vendor=abc");
    REQUIRE(context.has_value());
    const auto link = trace_link::below(trace_link::of(*context), 7);
    CHECK(trace_link::traceparent(link).ends_with(flags));
    CHECK(trace_link::tracestate(link) == "ot=th:8,vendor=abc");
    // Without a span of its own, the caller's stays the parent.
    CHECK(trace_link::traceparent(link).starts_with(ids) == !context->sampled);
    CHECK(trace_link::basic_part(link).size() == (context->sampled ? trace_link::basic_bytes : 0));
  }
}

TEST_CASE("a tracestate loses its long entries first, and everything if it has a control character") {
  CHECK(limited_tracestate("a=1,long=" + std::string(tracestate_bytes_max, 'x') + ",b=2") == "a=1,b=2");
  CHECK(limited_tracestate("a=1\r\nX-Injected: 1").empty());
}

}  // namespace quorate::testing::trace_link_test
