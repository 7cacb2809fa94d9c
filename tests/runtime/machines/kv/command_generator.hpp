// SPDX-License-Identifier: BSD-3-Clause
// Draws random commands and ranges over five keys.
#pragma once

#include "actors/prng.hpp"
#include "tests/runtime/machines/kv/dumb_store.hpp"

namespace quorate::testing {

/// `model` supplies the current revision and clock. A third of the values have about `long_value_bytes`.
class command_generator {
public:
  command_generator(std::uint64_t seed, const dumb_store& model, std::size_t long_value_bytes = 256)
      : random_(seed), model_(model), long_value_bytes_(long_value_bytes) {}

  msg::Command command() {
    msg::Command c;
    const auto what = random_.below(100);
    if (what < 35) {
      put(*c.mutable_put());
    } else if (what < 50) {
      delete_range(*c.mutable_delete_range());
    } else if (what < 75) {
      txn(*c.mutable_txn(), 1);
    } else if (what < 78) {
      c.mutable_compact()->set_revision(revision());
    } else if (what < 83) {
      c.mutable_increment()->set_key(key());
      c.mutable_increment()->set_by(number(0, 9) - 4);
    } else if (what < 87) {
      c.mutable_grant()->set_id(lease());
      c.mutable_grant()->set_ttl_ms(number(1, 4'000));
    } else if (what < 89) {
      c.mutable_revoke()->set_id(lease());
    } else if (what < 92) {
      c.mutable_keep_alive()->add_ids(lease());
      c.mutable_keep_alive()->add_ids(lease());
    } else {
      const auto from =
          static_cast<std::uint64_t>(model_.clock) - (random_.chance(5) && model_.clock > 0 ? 1 : 0);
      c.mutable_advance()->set_from_ms(from);
      c.mutable_advance()->set_to_ms(from + random_.between(0, 250));
    }
    return c;
  }

  void range(msg::Range& r) {
    key_and_end(r);
    if (random_.chance(50))
      r.set_revision(revision());
    if (random_.chance(30))
      r.set_limit(number(1, 3));
    r.set_keys_only(random_.chance(20));
    r.set_count_only(random_.chance(10));
    if (random_.chance(40)) {
      r.set_sort_target(static_cast<msg::Range::Target>(random_.below(5)));
      r.set_sort_order(static_cast<msg::Range::Order>(random_.below(3)));
    }
    if (random_.chance(20))
      r.set_min_mod_revision(revision());
    if (random_.chance(20))
      r.set_max_create_revision(revision());
  }

private:
  std::string key() {
    constexpr const char* keys[] = {"a", "ab", "b", "c", "d"};
    return random_.chance(1) ? std::string{} : keys[random_.below(5)];
  }
  std::string value() {
    const auto kind = random_.below(3);
    const auto digits = std::to_string(random_.below(20));
    return kind == 0 ? digits : std::string(kind == 1 ? 1 : long_value_bytes_ - 1, 'v') + digits;
  }
  std::int64_t lease() { return static_cast<std::int64_t>(random_.between(1, 3)); }
  std::int64_t revision() {
    return static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(model_.revision) + 2));
  }
  template <class M>
  void key_and_end(M& m) {
    m.set_key(key());
    if (random_.chance(50)) {
      const auto end = random_.chance(40) ? std::string(1, '\0') : key();
      m.set_range_end(end);
      if (random_.chance(20) && !end.empty())
        m.set_key(std::string(1, '\0'));
    }
  }
  void put(msg::Put& p) {
    p.set_key(key());
    p.set_value(value());
    p.set_prev_kv(random_.chance(40));
    if (random_.chance(20))
      p.set_lease(lease());
    if (random_.chance(20))
      p.set_ttl_ms(number(1, 3'000));
    if (random_.chance(20))
      p.set_content_type("text/plain");
    if (random_.chance(5)) {
      p.set_ignore_value(true);
      p.clear_value();
    }
    if (random_.chance(5)) {
      p.set_ignore_lease(true);
      p.clear_lease();
      p.clear_ttl_ms();
    }
  }
  void delete_range(msg::DeleteRange& d) {
    key_and_end(d);
    d.set_prev_kv(random_.chance(40));
  }
  void txn(msg::Txn& t, int depth) {
    for (auto n = random_.below(3); n > 0; --n) {
      auto& c = *t.add_compare();
      key_and_end(c);
      c.set_result(static_cast<msg::Compare::Result>(random_.below(4)));
      switch (random_.below(5)) {
      case 0:
        c.set_target(msg::Compare::VERSION);
        c.set_version(number(0, 3));
        break;
      case 1:
        c.set_target(msg::Compare::CREATE);
        c.set_create_revision(revision());
        break;
      case 2:
        c.set_target(msg::Compare::MOD);
        c.set_mod_revision(revision());
        break;
      case 3:
        c.set_target(msg::Compare::VALUE);
        c.set_value(value());
        break;
      default:
        c.set_target(msg::Compare::LEASE);
        c.set_lease(random_.chance(50) ? 0 : lease());
      }
    }
    for (auto* branch : {t.mutable_success(), t.mutable_failure()})
      for (auto n = random_.below(4); n > 0; --n) {
        auto& op = *branch->Add();
        const auto what = random_.below(10);
        if (what < 4)
          put(*op.mutable_put());
        else if (what < 6)
          delete_range(*op.mutable_delete_range());
        else if (what < 9 || depth == 3)
          range(*op.mutable_range());
        else
          txn(*op.mutable_txn(), depth + 1);
      }
  }

  std::int64_t number(std::uint64_t low, std::uint64_t high) {
    return static_cast<std::int64_t>(random_.between(low, high));
  }

  prng random_;
  const dumb_store& model_;
  std::size_t long_value_bytes_;
};

}  // namespace quorate::testing
