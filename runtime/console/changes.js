// SPDX-License-Identifier: BSD-3-Clause
// Describes the administrative requests on the timeline.

/** @type {[RegExp, string][]} The first match counts, and its group replaces the star. */
const titles = [
  [/^DELETE \/keyspaces\/([^/? ]+)\/split/, "split of * cancelled"],
  [/^DELETE \/keyspaces\/([^/? ]+)/, "keyspace * dropped"],
  [/^POST \/keyspaces\/([^/? ]+)\/split/, "split of * requested"],
  [/^PUT \/keyspaces\/([^/? ]+)/, "keyspace * created or changed"],
  [/^DELETE \/cluster\/nodes\/([^/? ]+)/, "removal of * requested"],
  [/^POST \/cluster\/nodes\/([^/]+)\/cancel_removal/, "removal of * cancelled"],
  [/^POST \/cluster\/nodes\/([^/]+)\/replace/, "replacement of * requested"],
  [/^POST \/cluster\/nodes/, "addition of a node requested"],
  [/^PUT \/cluster\/(members|protocol|level)/, "change of * requested"],
  [/^(?:PUT|PATCH) \/access\/(user|role)s/, "* created or changed"],
  [/^DELETE \/access\/(user|role|token)s/, "* deleted"],
  [/^POST \/access\/tokens/, "token created"],
  [/^PUT \/access\/mode/, "access mode set"],
  [/^PUT \/balancer/, "balancing policy set"],
  [/^PUT \/log_level/, "log level set"],
];

/**
 * The event's text is "USER: METHOD PATH", and its node is the one that received the request.
 * @type {(event: {node: string, text: string}) => {title: string, text: string} | undefined}
 */
export function describeChange({node, text}) {
  const [, user, request = ""] = /^(.*?): (.*)/.exec(text) ?? [];
  for (const [pattern, title] of titles) {
    const match = pattern.exec(request);
    if (match) return {title: title.replace("*", () => match[1]), text: `By ${user}, through ${node}: ${request}`};
  }
  return undefined;
}
