// SPDX-License-Identifier: BSD-3-Clause
/**
 * Keeps a client with the cluster that has answered first.
 *
 * A restored copy has the same cluster ID and another lineage. The client follows that only at an endpoint that has
 * served the earlier one, because then the cluster was recovered in place.
 */
export class ClusterPin {
  /** For the header X-Quorate-Cluster. */
  identity = "*";
  readonly #servedBy = new Set<string>();
  readonly #foreign = new Set<string>();

  note(node: string, identity: string): void {
    const isRecovery = this.#servedBy.has(node) && identity.split("-")[0] === this.identity.split("-")[0];
    if (identity !== this.identity && (this.identity === "*" || isRecovery)) {
      this.identity = identity;
      this.#servedBy.clear();
    }
    if (identity === this.identity) {
      this.#servedBy.add(node);
      this.#foreign.delete(node);
    } else {
      this.#foreign.add(node);
    }
  }

  /** Whether this endpoint has last answered for another cluster. */
  isForeign(node: string): boolean {
    return this.#foreign.has(node);
  }
}
