// SPDX-License-Identifier: BSD-3-Clause
// Includes the conformance suites for plug-ins, and the simulated runs of byte-level state machines.
// Link quorate::testing_core.
#pragma once

#include "quorate/plugins.hpp"
#include "tests/harness/caf/local_run.hpp"
#include "tests/harness/checks/linearizability.hpp"
#include "tests/harness/core/workload.hpp"
#include "tests/harness/suites/balancer_conformance.hpp"
#include "tests/harness/suites/conformance.hpp"
#include "tests/harness/suites/replay.hpp"
#include "tests/harness/suites/sync_conformance.hpp"
