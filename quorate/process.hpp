// SPDX-License-Identifier: BSD-3-Clause
// Includes `run_process`, which makes your program a node. Link quorate::quorate.
#pragma once

#include "actors/service.hpp"
#include "actors/state_machine.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
