// The readability check that the demos and the playground share.

/** Runs in the page. Lists everything in the current step that a reader on a phone would have to scroll to or guess. */
export function unreadable() {
  const found = [];
  const width = document.documentElement.clientWidth;
  if (document.documentElement.scrollWidth > width) found.push('the page scrolls sideways');
  for (const element of document.querySelectorAll('main *')) {
    const canScroll = ['auto', 'scroll'].includes(getComputedStyle(element).overflowX);
    if (canScroll && element.scrollWidth > element.clientWidth) found.push(`.${element.className} scrolls sideways`);
  }
  const overlap = (a, b) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3;
  for (const svg of document.querySelectorAll('main .stage svg:not([aria-hidden])')) {
    const frame = svg.getBoundingClientRect();
    if (frame.left < 0 || frame.right > width) found.push('a drawing is wider than the screen');
    const isOutside = (box) => box.left < frame.left - 1 || box.right > frame.right + 1;
    for (const shape of svg.querySelectorAll('rect[data-from]'))
      if (isOutside(shape.getBoundingClientRect())) found.push(`a segment is cut off: ${shape.dataset.from}`);
    const labels = [...svg.querySelectorAll('text')].map((node) => ({ node, box: node.getBoundingClientRect() }));
    for (const [i, { node, box }] of labels.entries()) {
      const name = `"${node.textContent}"`;
      if (isOutside(box) || node.textContent.includes('…')) found.push(`${name} is cut off`);
      if (parseFloat(getComputedStyle(node).fontSize) * node.getScreenCTM().a < 11) found.push(`${name} is too small`);
      for (const other of labels.slice(i + 1))
        if (overlap(box, other.box)) found.push(`${name} overlaps "${other.node.textContent}"`);
    }
  }
  return found;
}
