// SPDX-License-Identifier: BSD-3-Clause
// Options that jemalloc reads when the process starts.

extern "C" {
/// One arena exists from the start. If there were no memory for a second one, jemalloc would end the process with a signal.
extern const char* malloc_conf;
const char* malloc_conf = "narenas:1";
}
