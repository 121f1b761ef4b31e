/** A desktop as it travels (src/wire/messages/workspace_batch.h): batches of 16 bytes and a body, in one stream of bytes. */
export const CHANNEL = { display: 1, input: 2, control: 3, cursor: 4, clipboard: 5 } as const;
export const CONTROL = { open: 1, ack: 2, size: 3, resync: 4, signIn: 5, state: 16, denied: 18 } as const;
export const INPUT = { key: 1, text: 2, mouse: 3, wheel: 4, locks: 5 } as const;
const HEAD = 16;
const BODY_MAX = 16 << 20;

export interface Batch {
  channel: number;
  frames: number;
  sequence: number;
  timeMs: number;
  body: Uint8Array;
}

export function makeBatch(channel: number, sequence: number, body: Uint8Array): Uint8Array<ArrayBuffer> {
  const all = new Uint8Array(HEAD + body.length);
  const head = new DataView(all.buffer);
  head.setUint8(0, channel);
  head.setUint16(2, 1, true);
  head.setUint32(4, sequence, true);
  head.setUint32(12, body.length, true);
  all.set(body, HEAD);
  return all;
}

/** Gives each batch once it is whole. False: these are none. */
export function batchReader(take: (b: Batch) => void): (bytes: Uint8Array) => boolean {
  const head = new Uint8Array(HEAD);
  const view = new DataView(head.buffer);
  let have = 0;
  let body: Uint8Array | null = null;
  let filled = 0;
  return (bytes) => {
    for (let at = 0; at < bytes.length || (body !== null && filled === body.length);) {
      if (body === null) {
        const part = bytes.subarray(at, at + HEAD - have);
        head.set(part, have);
        have += part.length;
        at += part.length;
        if (have === HEAD) {
          const length = view.getUint32(12, true);
          if (head[0] === 0 || (head[0] ?? 0) > 7 || length > BODY_MAX) {
            return false;
          }
          body = new Uint8Array(length);
          filled = 0;
        }
        continue;
      }
      const part = bytes.subarray(at, at + body.length - filled);
      body.set(part, filled);
      filled += part.length;
      at += part.length;
      if (filled === body.length) {
        const whole = { channel: head[0] ?? 0, frames: view.getUint16(2, true), sequence: view.getUint32(4, true), timeMs: view.getUint32(8, true), body };
        body = null;
        have = 0;
        take(whole);
      }
    }
    return true;
  };
}
