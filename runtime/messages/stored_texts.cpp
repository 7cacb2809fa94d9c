// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/stored_texts.hpp"

#include <array>
#include <optional>
#include <utility>

namespace quorate {

namespace {

constexpr std::array translations{
    // Access control
    stored_text{errc::forbidden, "This needs a user, and nobody has said who asks.",
                "Authentication required: send a client certificate, token or password."},
    stored_text{errc::forbidden, "{} is not known any more as he was when he asked.",
                "The credentials of {} are no longer valid; authenticate again."},
    stored_text{errc::forbidden, "{} may not look at the cluster.", "{} may not view the cluster status."},
    stored_text{errc::invalid_command, "A role has at most {} grants.", "A role is limited to {} grants."},
    stored_text{errc::invalid_command, "A grant has verbs: read, write, observe or admin.",
                "A grant needs one or more of the verbs read, write, observe and admin."},
    stored_text{errc::invalid_command, "A grant is for the keys from one to a later one.",
                "A grant needs a valid service and a key range that ends after it starts."},
    stored_text{errc::last_admin, "The last user with role admin stays.",
                "At least one enabled user must keep the role admin."},
    stored_text{errc::invalid_command, "A user's name has 1 to 32 of a-z, 0-9, - and _.",
                "A user name must have 1 to 32 characters from a-z, 0-9, - and _."},
    stored_text{errc::invalid_command, "A role's name has 1 to 32 of a-z, 0-9, - and _.",
                "A role name must have 1 to 32 characters from a-z, 0-9, - and _."},
    stored_text{errc::too_large, "There are as many {} as there may be ({}).",
                "The maximum number of {} ({}) has been reached."},
    stored_text{errc::invalid_command, "A user has at most {} roles.", "A user is limited to {} roles."},
    stored_text{errc::invalid_command,
                "The user admin stays: he is who holds the certificate. He can be disabled.",
                "User admin cannot be deleted, only disabled."},
    stored_text{errc::invalid_command, "The role {} is always the same.",
                "The built-in role {} cannot be changed."},
    stored_text{errc::invalid_command, "The role {} is always there.",
                "The built-in role {} cannot be deleted."},
    stored_text{errc::invalid_command, "A token needs a number of its own.", "A token needs a unique ID."},
    stored_text{errc::invalid_command, "A token has a hash of 32 bytes, and a label of at most {} bytes.",
                "A token needs a 32-byte hash and a label of at most {} bytes."},
    stored_text{errc::too_large, "A user has at most {} tokens: take one back first.",
                "A user is limited to {} tokens: revoke one first."},
    stored_text{errc::invalid_command, "This version does not know such a change of users.",
                "This version does not support the access control change."},
    stored_text{errc::invalid_command, "This change of users cannot be read.",
                "The access control change is malformed."},
    // History of access control changes
    stored_text{errc::ok, "made the token {} of {}", "created the token {} of {}"},
    stored_text{errc::ok, "set the role {}, which may do nothing",
                "set the role {}, which has no permissions"},
    // Key-value store
    stored_text{
        errc::too_large,
        "One command deletes, compares and reads at most {} keys, which have {} bytes: do it in parts.",
        "A command may delete, compare or read at most {} keys and {} bytes: split it into smaller "
        "commands."},
    stored_text{
        errc::too_large,
        "One command passes at most {} rows, with those of deleted keys: do it in parts, or compact the "
        "history.",
        "A command may scan at most {} rows, including deleted keys: split it or compact the history."},
    stored_text{errc::invalid_command, "A key has 1 to {} bytes, and this one has {}.",
                "A key must have 1 to {} bytes, but this one has {}."},
    stored_text{errc::too_large, "A content type has at most {} bytes.",
                "The content type is limited to {} bytes."},
    stored_text{errc::too_large, "A value with its key has at most {} bytes.",
                "The combined size of key and value is limited to {} bytes."},
    stored_text{errc::invalid_command, "A key lives for at least a millisecond, and at most {}.",
                "The TTL of a key must be from 1 to {} ms."},
    stored_text{errc::invalid_command, "A put that keeps the value has none of its own.",
                "A put that keeps the current value must not specify a value."},
    stored_text{errc::invalid_command, "A put that keeps the lease has none of its own.",
                "A put that keeps the current lease must not specify a lease or TTL."},
    stored_text{errc::precondition_failed, "There is no such key, of which something could be kept.",
                "The key does not exist, so its value or lease cannot be kept."},
    stored_text{errc::invalid_command, "The value is no number of 64 bits in decimal digits.",
                "The value is not a 64-bit decimal integer."},
    stored_text{errc::compacted, "What was before revision {} is forgotten already.",
                "The history before revision {} is already compacted."},
    stored_text{errc::compacted, "What was before revision {} is forgotten, and {} was.",
                "The history before revision {} is compacted; revision {} is no longer available."},
    stored_text{errc::future_revision, "The store stands at revision {}, and {} is still to come.",
                "The current revision is {}; revision {} does not exist yet."},
    stored_text{errc::invalid_command, "The history keeps at least one revision, and at least {} bytes.",
                "History retention must be at least one revision and at least {} bytes."},
    stored_text{errc::invalid_command, "Only nodes tell the time.",
                "Only nodes may advance the lease clock."},
    stored_text{errc::invalid_command, "The key-value store does not know this command.",
                "Unknown key-value command."},
    stored_text{errc::overloaded, "Too much is changed at the same time; this command was not executed.",
                "Too many concurrent changes; this command was not executed. Retry later."},
    stored_text{
        errc::too_large,
        "A transaction has at most {} comparisons and operations, with those that are nested in it, and {} "
        "in all.",
        "A transaction is limited to {} comparisons and operations along a nesting path, and {} in total."},
    stored_text{errc::too_large, "Transactions are nested at most {} deep.",
                "Transactions may be nested at most {} levels deep."},
    stored_text{errc::invalid_command, "An operation of a transaction is none that is known.",
                "The transaction contains an unknown operation."},
    stored_text{errc::invalid_command, "A transaction writes a key twice.",
                "A transaction must not write the same key twice."},
    stored_text{errc::invalid_command, "A lease needs a number of its own, from 1 on.",
                "The lease ID must be a positive integer."},
    stored_text{errc::invalid_command, "A lease lives for 1 to {} seconds.",
                "The TTL of a lease must be from 1 to {} seconds."},
    stored_text{errc::lease_exists, "There is a lease {} already.", "Lease {} already exists."},
    stored_text{errc::too_large, "{} has as many leases as one user may have ({}).",
                "{} has reached the per-user lease limit ({})."},
    stored_text{errc::invalid_command, "One command renews 1 to {} leases.",
                "A renewal must list 1 to {} leases."},
    stored_text{errc::precondition_failed, "The store's clock stands at {} ms.",
                "The lease clock is at {} ms."},
    // Reconfiguration
    stored_text{errc::address_in_use, "{} is {}'s address",
                "{} is the address of the node {}. If that node is gone for good, remove it first with "
                "quorate member remove NAME --force, or start this node under its name and run "
                "quorate member replace NAME."},
    stored_text{errc::not_spoken, "{} speaks level {} at the most: update it first",
                "{} supports only feature level {}: upgrade it first"},
    stored_text{errc::not_spoken, "{} runs a program that does not know {}: update it first",
                "{} does not support the protocol {}: upgrade it first"},
    stored_text{errc::name_in_use, "this disk is {}'s", "this disk belongs to {}"},
    stored_text{errc::bad_members, "there are {} observers, and more cannot be",
                "the limit of {} observers has been reached"},
    stored_text{errc::bad_members,
                "{} holds {} shard replica: remove it with DELETE /cluster/nodes/{}, which first moves them",
                "{} holds {} shard replica: first run quorate member remove {} (DELETE /cluster/nodes/NAME), "
                "which moves it"},
    stored_text{errc::bad_members,
                "{} holds {} shard replicas: remove it with DELETE /cluster/nodes/{}, which first moves them",
                "{} holds {} shard replicas: first run quorate member remove {} (DELETE "
                "/cluster/nodes/NAME), which moves them"},
    stored_text{errc::bad_members, "all numbers for nodes have been given", "all node IDs have been used"},
    stored_text{errc::epoch_changed,
                "the cluster is in epoch {}, and this change was made for epoch {}; look at GET /cluster and "
                "ask again",
                "the cluster is in epoch {}, but this change expects epoch {}; check GET /cluster and retry"},
    stored_text{errc::bad_members, "no members", "the member list must not be empty"},
    stored_text{errc::bad_members, "{} members, and {} are the most", "{} members exceed the limit of {}"},
    stored_text{errc::bad_members, "{} twice", "{} is listed more than once"},
    stored_text{errc::bad_members, "the level cannot go back from {} to {}",
                "the feature level cannot be lowered from {} to {}"},
    stored_text{errc::unknown_protocol, "no protocol", "the protocol name is missing"},
    stored_text{errc::invalid_command, "this change of the cluster cannot be read",
                "the reconfiguration request is malformed"},
    stored_text{errc::invalid_command, "this version does not know such a change of the cluster",
                "this version does not support the reconfiguration request"},
    // Command execution
    stored_text{
        errc::invalid_command, "This cluster has no service 2.",
        "This cluster cannot run replicated actors. They need feature level 4: upgrade all nodes, then "
        "raise the level."},
    stored_text{errc::invalid_command, "A command or query begins with the number of its service.",
                "A command or query must begin with a service ID."},
    stored_text{errc::idempotency_mismatch,
                "This idempotency key has come with another command; this one was not executed.",
                "This idempotency key was used with a different command; this one was not executed."},
    stored_text{
        errc::invalid_command,
        "the state machine has refused it by an exception, whose text was in the first answer",
        "the state machine rejected the request with an exception; its message was in the first response"},
    stored_text{errc::invalid_command, "the state machine has refused it: an exception without a text",
                "the state machine rejected the request: an exception without a message"},
    stored_text{errc::invalid_command,
                "the state machine has refused it: the service {} has given {} answers to {} commands",
                "the service {} returned {} results for {} commands"},
    stored_text{errc::invalid_command, "the state machine has refused it: {}",
                "the state machine rejected the request: {}"},
    stored_text{errc::invalid_command, "the state machine has given {} answers to {} commands",
                "the state machine returned {} results for {} commands"},
    stored_text{errc::invalid_command, "the state machine's answer has {} bytes, and may have {}",
                "the state machine's result has {} bytes; the limit is {}"},
};

constexpr std::string_view placeholder = "{}";

/// Removes and returns the text before the next placeholder, or all of `pattern` if it has none.
std::string_view take_literal(std::string_view& pattern) {
  const auto literal = pattern.substr(0, pattern.find(placeholder));
  pattern.remove_prefix(literal.size());
  return literal;
}

std::optional<std::string> translate_with(stored_text row, std::string_view text) {
  const auto prefix = take_literal(row.stored);
  if (!text.starts_with(prefix))
    return std::nullopt;
  text.remove_prefix(prefix.size());
  std::string result{take_literal(row.display)};
  while (!row.stored.empty()) {
    row.stored.remove_prefix(placeholder.size());
    row.display.remove_prefix(placeholder.size());
    const auto literal = take_literal(row.stored);
    // The last value may itself contain the literal that ends the text.
    const auto end = row.stored.empty() ? text.rfind(literal) : text.find(literal);
    if (end == std::string_view::npos)
      return std::nullopt;
    result.append(text.substr(0, end)).append(take_literal(row.display));
    text.remove_prefix(end + literal.size());
  }
  if (!text.empty())
    return std::nullopt;
  return result;
}

std::optional<std::string> find_translation(errc code, std::string_view text) {
  for (const auto& row : translations)
    if (row.code == code)
      if (auto result = translate_with(row, text))
        return result;
  return std::nullopt;
}

}  // namespace

std::span<const stored_text> stored_texts() {
  return translations;
}

std::string display_text(errc code, std::string_view text) {
  return find_translation(code, text).value_or(std::string{text});
}

void translate_error(errc code, payload& body) {
  if (code == errc::ok)
    return;
  if (auto result = find_translation(code, body.view()))
    body = payload{std::move(*result)};
}

}  // namespace quorate
