// A view is made in several short tasks instead of one long one, so that the page answers keys and the pointer meanwhile.

let unfinished = 0;

/** Screen readers, and tests, wait until all parts are made. */
function note(change: number): void {
  unfinished += change;
  document.body.setAttribute('aria-busy', String(unfinished > 0));
}

/** Marks the page as busy while `isWaiting()`. For a component's start. */
export function busyWhile(isWaiting: () => boolean): void {
  $effect(() => {
    if (!isWaiting()) return;
    note(1);
    return () => {
      note(-1);
    };
  });
}

/** `made` counts from `first` up to `total()` or beyond, by `step` in each task. For a component's start. */
export function gradually(total: () => number, step: number, first = 0): { made: number } {
  const parts = $state({ made: first });
  $effect(() => {
    if (parts.made >= total()) return;
    note(1);
    const timer = setTimeout(() => {
      // Lays out the step before. Several steps fit between two frames, and the next frame would lay out all of them at once.
      document.body.getBoundingClientRect();
      parts.made += step;
    });
    return () => {
      clearTimeout(timer);
      note(-1);
    };
  });
  return parts;
}

/**
 * Like gradually(), with one step in each frame. For rows with `content-visibility: auto`: only a frame lays them out, so
 * the next frame would get the rows of several tasks at once.
 */
export function frameByFrame(total: () => number, step: number, first: number): { made: number } {
  const parts = $state({ made: first });
  busyWhile(() => parts.made < total());
  $effect(() => {
    if (parts.made >= total()) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const frame = requestAnimationFrame(() => {
      timer = setTimeout(() => (parts.made += step));
    });
    return () => {
      cancelAnimationFrame(frame);
      clearTimeout(timer);
    };
  });
  return parts;
}
