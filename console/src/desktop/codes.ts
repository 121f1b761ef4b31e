/** LZ4 blocks and the codes of QOI, as src/desktop_worker/screen.c writes them. What came is as long as it says, or the picture is wrong there. */

export function lz4(from: Uint8Array, length: number): Uint8Array {
  const to = new Uint8Array(length);
  let i = 0;
  let o = 0;
  const more = (n: number): number => {
    let byte = 255;
    while (byte === 255) {
      byte = from[i++] ?? 0;
      n += byte;
    }
    return n;
  };
  while (i < from.length) {
    const token = from[i++]!;
    let n = token >> 4;
    n = n === 15 ? more(n) : n;
    to.set(from.subarray(i, i + n), o);
    i += n;
    o += n;
    if (i >= from.length) {
      break;
    }
    const back = from[i++]! | from[i++]! << 8;
    n = token & 15;
    n = (n === 15 ? more(n) : n) + 4;
    for (const end = o + n; o < end; o++) {
      to[o] = to[o - back]!;
    }
  }
  return to;
}

const index = new Uint32Array(64);

/** Paints w * h pixels from `at` on, in rows of `row`. */
export function qoi(from: Uint8Array, to: Uint32Array, at: number, row: number, w: number, h: number): void {
  let r = 0;
  let g = 0;
  let b = 0;
  let pixel = 0xff000000;
  let i = 0;
  let run = 0;
  index.fill(pixel);
  for (; h > 0; h--, at += row) {
    for (let p = at, end = at + w; p < end; p++) {
      if (run > 0) {
        run--;
        to[p] = pixel;
        continue;
      }
      const t = from[i++]!;
      if (t === 0xfe) {
        r = from[i++]!;
        g = from[i++]!;
        b = from[i++]!;
      } else if (t >= 0xc0) {
        run = t & 63;
        to[p] = pixel;
        continue;
      } else if (t < 0x40) {
        pixel = index[t]!;
        r = pixel & 255;
        g = pixel >> 8 & 255;
        b = pixel >> 16 & 255;
        to[p] = pixel;
        continue;
      } else if (t < 0x80) {
        r = r + (t >> 4 & 3) - 2 & 255;
        g = g + (t >> 2 & 3) - 2 & 255;
        b = b + (t & 3) - 2 & 255;
      } else {
        const k = from[i++]!;
        const dg = (t & 63) - 32;
        r = r + dg + (k >> 4) - 8 & 255;
        g = g + dg & 255;
        b = b + dg + (k & 15) - 8 & 255;
      }
      pixel = (0xff000000 | b << 16 | g << 8 | r) >>> 0;
      index[(r * 3 + g * 5 + b * 7 + 255 * 11) % 64] = pixel;
      to[p] = pixel;
    }
  }
}
