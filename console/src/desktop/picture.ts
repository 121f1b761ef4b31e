/** Draws batches of `display` and `cursor` in their order. The picture is kept in memory, where copies and fills are cheap, and painted
 * once a batch. */
import type { Batch } from "./batch";
import { lz4, qoi } from "./codes";

const OP = { copy: 1, fill: 2, lossless: 3, jpeg: 4, size: 5 };
const FRAME_HEAD = 14;

export interface Picture {
  /** Resolves when it is drawn. */
  draw: (b: Batch) => Promise<void>;
  cursor: (body: Uint8Array) => void;
}

export function makePicture(canvas: HTMLCanvasElement, sized: () => void): Picture {
  const paint = canvas.getContext("2d", { alpha: false })!;
  const side = document.createElement("canvas").getContext("2d", { willReadFrequently: true })!;
  let w = 0;
  let h = 0;
  let pixels = new Uint32Array(0);
  let image: ImageData | null = null;
  let last = Promise.resolve();

  const film = async (jpeg: Uint8Array<ArrayBuffer>, x: number, y: number, fw: number, fh: number) => {
    const bitmap = await createImageBitmap(new Blob([jpeg], { type: "image/jpeg" }));
    side.canvas.width = Math.max(fw, side.canvas.width);
    side.canvas.height = Math.max(fh, side.canvas.height);
    side.drawImage(bitmap, 0, 0);
    const drawn = new Uint32Array(side.getImageData(0, 0, fw, fh).data.buffer);
    for (let j = 0; j < fh; j++) {
      pixels.set(drawn.subarray(j * fw, j * fw + fw), (y + j) * w + x);
    }
  };
  const size = (nw: number, nh: number) => {
    canvas.width = w = nw;
    canvas.height = h = nh;
    image = new ImageData(w, h);
    pixels = new Uint32Array(image.data.buffer).fill(0xff000000);
    sized();
  };
  const copy = (sx: number, sy: number, x: number, y: number, fw: number, fh: number) => {
    for (let j = 0; j < fh; j++) {
      const row = sy > y ? j : fh - 1 - j;
      const from = (sy + row) * w + sx;
      pixels.copyWithin((y + row) * w + x, from, from + fw);
    }
  };
  const drawNow = async (b: Batch) => {
    const v = new DataView(b.body.buffer, b.body.byteOffset, b.body.byteLength);
    const films: Promise<void>[] = [];
    let [left, top, right, below] = [Infinity, Infinity, 0, 0];
    for (let i = 0, k = 0; k < b.frames && i + FRAME_HEAD <= v.byteLength; k++) {
      const [op, x, y, fw, fh] = [0, 2, 4, 6, 8].map((o) => v.getUint16(i + o, true)) as [number, number, number, number, number];
      const at = i + FRAME_HEAD;
      i = at + v.getUint32(i + 10, true);
      const body = b.body.subarray(at, i);
      if (op === OP.size) {
        size(fw, fh);
      } else if (op === OP.copy) {
        copy(v.getUint16(at, true), v.getUint16(at + 2, true), x, y, fw, fh);
      } else if (op === OP.fill) {
        const colour = (0xff000000 | body[2]! << 16 | body[1]! << 8 | body[0]!) >>> 0;
        for (let j = y; j < y + fh; j++) {
          pixels.fill(colour, j * w + x, j * w + x + fw);
        }
      } else if (op === OP.lossless) {
        qoi(lz4(body.subarray(4), v.getUint32(at, true)), pixels, y * w + x, w, fw, fh);
      } else if (op === OP.jpeg) {
        films.push(film(body.slice(), x, y, fw, fh));
      }
      left = Math.min(left, x);
      top = Math.min(top, y);
      right = Math.max(right, x + fw);
      below = Math.max(below, y + fh);
    }
    await Promise.all(films); // in one batch nothing overlaps but a copy, which comes first
    if (image !== null && right > left) {
      paint.putImageData(image, 0, 0, left, top, right - left, below - top);
    }
  };
  return {
    draw: (b) => {
      last = last.then(() => drawNow(b));
      return last;
    },
    cursor: (body) => {
      if (body.length === 0) { // the usual one
        canvas.style.cursor = "default";
        return;
      }
      const v = new DataView(body.buffer, body.byteOffset, body.byteLength);
      const [x, y, cw, ch] = [0, 2, 4, 6].map((o) => v.getUint16(o, true)) as [number, number, number, number];
      if (cw === 0 || ch === 0) {
        canvas.style.cursor = "none";
        return;
      }
      const own = document.createElement("canvas");
      own.width = cw;
      own.height = ch;
      own.getContext("2d")!.putImageData(new ImageData(new Uint8ClampedArray(body.slice(8)), cw, ch), 0, 0);
      canvas.style.cursor = `url(${own.toDataURL()}) ${x} ${y}, default`;
    },
  };
}
