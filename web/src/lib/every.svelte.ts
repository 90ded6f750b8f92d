// Asking again from time to time, while somebody looks: for what is not in the live stream.
import { subject } from './about.svelte';
import { live } from './live.svelte';

/** Calls `again` each `ms` while a broker writes the data, the tab is seen and the page is not paused. For a component's start. */
export function every(ms: number, again: () => void): void {
  $effect(() => {
    if (!subject.isBroker && !subject.isGrowing) return;
    const timer = setInterval(() => {
      if (!document.hidden && (subject.isGrowing || live.state === 'live')) again();
    }, ms);
    return () => {
      clearInterval(timer);
    };
  });
}

/** every() for the state of a cluster, which keeps changing while this broker of a local cluster is stopped. */
export function everyInCluster(ms: number, again: () => void): void {
  $effect(() => {
    if (!subject.isBroker && !subject.isGrowing && !subject.isLocalCluster) return;
    const timer = setInterval(() => {
      if (!document.hidden && live.state !== 'paused') again();
    }, ms);
    return () => {
      clearInterval(timer);
    };
  });
}
