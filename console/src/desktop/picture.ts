/** Draws batches of `display` and `cursor` in their order. The picture is kept in memory, where copies and fills are cheap, and painted
 * once a batch. A film goes straight to the canvas, which is never read: that is slow, and some browsers add noise to what scripts read. */
import type { Batch } from "./batch";
import { lz4, qoi } from "./codes";

const OP = { copy: 1, fill: 2, lossless: 3, jpeg: 4, size: 5 };
const FRAME_HEAD = 14;
const TILE = 64; // as src/desktop_worker/screen.h, which sends whole tiles without loss once a film rests

interface Area {
  x: number;
  y: number;
  w: number;
  h: number;
}
interface Frame extends Area {
  op: number;
  body: Uint8Array;
}

function framesOf(b: Batch): Frame[] {
  const v = new DataView(b.body.buffer, b.body.byteOffset, b.body.byteLength);
  const all: Frame[] = [];
  for (let i = 0; all.length < b.frames && i + FRAME_HEAD <= v.byteLength;) {
    const [op, x, y, w, h] = [0, 2, 4, 6, 8].map((o) => v.getUint16(i + o, true)) as [number, number, number, number, number];
    const at = i + FRAME_HEAD;
    i = at + v.getUint32(i + 10, true);
    all.push({ op, x, y, w, h, body: b.body.subarray(at, i) });
  }
  return all;
}

function around(a: Area | null, b: Area): Area {
  const [x, y] = [Math.min(b.x, (a ?? b).x), Math.min(b.y, (a ?? b).y)];
  return a === null ? b : { x, y, w: Math.max(a.x + a.w, b.x + b.w) - x, h: Math.max(a.y + a.h, b.y + b.h) - y };
}

function tilesOf(a: Area): string[] {
  const all = [];
  for (let y = a.y - a.y % TILE; y < a.y + a.h; y += TILE) {
    for (let x = a.x - a.x % TILE; x < a.x + a.w; x += TILE) {
      all.push(`${x} ${y}`);
    }
  }
  return all;
}

/** Without a Blob where the browser can: each one is a trip to another process. */
async function decode(jpeg: Uint8Array): Promise<VideoFrame | ImageBitmap> {
  const byBlob = () => createImageBitmap(new Blob([jpeg.slice()], { type: "image/jpeg" }));
  if (typeof ImageDecoder === "undefined") {
    return byBlob();
  }
  const decoder = new ImageDecoder({ data: jpeg, type: "image/jpeg" });
  try {
    return (await decoder.decode()).image;
  } catch {
    return await byBlob();
  } finally {
    decoder.close();
  }
}

export interface Picture {
  /** Resolves when it is drawn, or a later one has made it needless. */
  draw: (b: Batch) => Promise<void>;
  cursor: (body: Uint8Array) => void;
}

export function makePicture(canvas: HTMLCanvasElement, sized: () => void): Picture {
  const paint = canvas.getContext("2d", { alpha: false })!;
  let w = 0;
  let h = 0;
  let pixels = new Uint32Array(0);
  let image: ImageData | null = null;
  const filmed = new Set<string>(); // tiles of which the canvas has more than memory
  let last = Promise.resolve();
  let beginnings = 0; // batches that begin with the size, and so need none before them

  const isFilmed = (a: Area) => filmed.size > 0 && tilesOf(a).some((t) => filmed.has(t));
  const film = (a: Area) => tilesOf(a).forEach((t) => filmed.add(t));
  const isTile = (a: Area) => a.x % TILE === 0 && a.y % TILE === 0 && a.w === Math.min(TILE, w - a.x) && a.h === Math.min(TILE, h - a.y);
  const size = (nw: number, nh: number) => {
    canvas.width = w = nw;
    canvas.height = h = nh;
    filmed.clear();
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
  /** False: it is on the canvas instead. */
  const remember = (f: Frame) => {
    const v = new DataView(f.body.buffer, f.body.byteOffset, f.body.byteLength);
    if (f.op === OP.size) {
      size(f.w, f.h);
    } else if (f.op === OP.copy) {
      const [x, y] = [v.getUint16(0, true), v.getUint16(2, true)];
      if (isFilmed({ ...f, x, y })) {
        paint.drawImage(canvas, x, y, f.w, f.h, f.x, f.y, f.w, f.h);
        film(f);
        return false;
      }
      copy(x, y, f.x, f.y, f.w, f.h);
    } else if (f.op === OP.fill) {
      const colour = 0xff000000 | v.getUint32(0, true);
      for (let j = f.y; j < f.y + f.h; j++) {
        pixels.fill(colour, j * w + f.x, j * w + f.x + f.w);
      }
    } else if (f.op === OP.lossless) {
      qoi(lz4(f.body.subarray(4), v.getUint32(0, true)), pixels, f.y * w + f.x, w, f.w, f.h);
    }
    isTile(f) && tilesOf(f).forEach((t) => filmed.delete(t));
    return true;
  };
  const show = (a: Area) => image !== null && paint.putImageData(image, 0, 0, a.x, a.y, a.w, a.h);
  /** In one batch nothing overlaps but a copy, which comes first. So what a key changed does not wait for a film. */
  const drawNow = async (frames: Frame[]) => {
    const films = frames.filter((f) => f.op === OP.jpeg).map(async (f) => {
      const picture = await decode(f.body);
      paint.drawImage(picture, f.x, f.y);
      picture.close();
      film(f);
    });
    const plain = frames.filter((f) => f.op !== OP.jpeg && remember(f));
    const all = plain.reduce<Area | null>(around, null);
    all !== null && (isFilmed(all) ? plain : [all]).forEach(show);
    await Promise.allSettled(films); // one that is missing is made good by the next, or when the film rests
  };
  // Browsers lose a canvas with their graphics, as after a computer slept.
  canvas.addEventListener("contextrestored", () => show({ x: 0, y: 0, w, h }));
  return {
    draw: (b) => {
      const frames = framesOf(b);
      const mine = frames[0]?.op === OP.size ? ++beginnings : beginnings;
      last = last.then(() => mine === beginnings ? drawNow(frames) : undefined);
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
