import { Problem } from "../api/problem";

/** A part of the page that is loaded when it is wanted. An authority that was upgraded since then has other files. */
export const later = <T>(part: Promise<T>): Promise<T> =>
  part.catch(() => {
    throw new Problem("page", "Part of the web console failed to load, possibly because the authority was upgraded. Reload the page.");
  });
