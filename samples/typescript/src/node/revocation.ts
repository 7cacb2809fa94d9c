// SPDX-License-Identifier: BSD-3-Clause
// Checks certificates against the revocation lists beside the CA (RFC 5280).
// OpenSSL can only demand a current list of every CA, which would lock clients out.
import type { DetailedPeerCertificate } from "node:tls";

const SEQUENCE = 0x30;
const VERSION = 0xa0;

interface Element {
  tag: number;
  content: Buffer;
}

/** Splits DER into its elements. */
function elementsOf(der: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < der.length;) {
    const [tag, first] = [der.readUInt8(at), der.readUInt8(at + 1)];
    const sizeBytes = Math.max(first - 0x80, 0);
    const size = sizeBytes ? der.readUIntBE(at + 2, sizeBytes) : first;
    at += 2 + sizeBytes + size;
    elements.push({ tag, content: der.subarray(at - size, at) });
  }
  return elements;
}

function firstIn(der: Buffer): Buffer {
  const [first] = elementsOf(der);
  if (!first) throw new Error("it is damaged");
  return first.content;
}

/** The fields of a certificate or a revocation list. */
function signedFields(der: Buffer): Element[] {
  return elementsOf(firstIn(firstIn(der)));
}

function identity(issuer: Buffer | undefined, serial: Buffer | undefined): string {
  return `${issuer?.toString("hex")}/${serial?.toString("hex")}`;
}

export function revokedCertificates(pem: string): string[] {
  const lists = [...pem.matchAll(/-----BEGIN X509 CRL-----(.*?)-----END/gs)];
  if (lists.length === 0) throw new Error("it contains no revocation list in PEM format");
  return lists.flatMap(([, text = ""]) => {
    const [, issuer, entries] = signedFields(Buffer.from(text, "base64")).filter(
      ({ tag }) => tag === SEQUENCE,
    );
    const revoked = entries ? elementsOf(entries.content) : [];
    return revoked.map(({ content }) => identity(issuer?.content, firstIn(content)));
  });
}

/** Whether the certificate or one of its issuers is in the result of `revokedCertificates`. */
export function isRevoked(certificate: DetailedPeerCertificate, revoked: readonly string[]): boolean {
  const [serial, , issuer] = signedFields(certificate.raw).filter(({ tag }) => tag !== VERSION);
  if (revoked.includes(identity(issuer?.content, serial?.content))) return true;
  const { issuerCertificate: parent } = certificate;
  return Boolean(parent) && parent !== certificate && isRevoked(parent, revoked);
}
