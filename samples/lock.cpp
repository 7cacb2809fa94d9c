// SPDX-License-Identifier: BSD-3-Clause
// A lock that survives the death of a node: start this twice, and once more; then kill a node.
//
//   build/release/samples/lock 127.0.0.1:7101,127.0.0.1:7102
#include "runtime/client/kv_lease.hpp"

#include <iostream>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  quorate::client cluster{quorate::client_options::to("demo", argc > 1 ? argv[1] : "127.0.0.1:7101")};
  std::cout << "waiting for the lock\n";
  const quorate::kv_lock lock{cluster, "samples/lock"};
  std::cout << "lock acquired\n";
  for (int i = 0; i < 10 && lock.held(); ++i) {
    std::cout << "working, step " << i << std::endl;
    std::this_thread::sleep_for(500ms);
  }
  std::cout << (lock.held() ? "done; releasing the lock\n"
                            : "lock lost: the lease was not renewed in time\n");
} catch (const std::exception& e) {
  std::cerr << "lock: " << e.what() << "\n";
  return 1;
}
