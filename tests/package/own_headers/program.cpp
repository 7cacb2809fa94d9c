// SPDX-License-Identifier: BSD-3-Clause
// Compiles only if all of Quorate's headers are installed and find each other, and if its targets raise the standard.
#define ENSURE(value) (value)

#include <quorate/client.hpp>
#include <quorate/conformance.hpp>
#include <quorate/plugins.hpp>
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>
#include <quorate/test_cluster.hpp>

#include <type_traits>

static_assert(ENSURE(true), "the program keeps its own macro");
static_assert(__cplusplus >= 202302L);
static_assert(!std::is_nothrow_destructible_v<quorate::test_cluster>, "replicas that differ fail a test");
