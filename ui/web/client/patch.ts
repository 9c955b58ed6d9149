/**
 * Updates the page in place, so that a refresh keeps the focus and the selected text.
 *
 * @module
 */

/**
 * Makes the children of `parent` look like `content`. An existing node is kept if it has the same
 * `data-key`, or else the same position and tag. Only its class and its content are updated.
 */
export function patchChildren(parent: Element, content: readonly (Node | string)[]): void {
  const unused = new Map([...parent.childNodes].map((node, i) => [keyOf(node, i), node]));
  const nodes = content.map((each, i) => {
    const fresh = typeof each === "string" ? new Text(each) : each;
    const key = keyOf(fresh, i);
    const kept = unused.get(key);
    unused.delete(key);
    if (kept instanceof Element && fresh instanceof Element) {
      if (kept.className !== fresh.className) kept.className = fresh.className;
      patchChildren(kept, [...fresh.childNodes]);
    } else if (kept !== undefined && kept.nodeValue !== fresh.nodeValue)
      kept.nodeValue = fresh.nodeValue;
    return kept ?? fresh;
  });
  for (const node of unused.values()) node.remove();
  arrange(parent, nodes);
}

function keyOf(node: Node, position: number): string {
  const key = node instanceof HTMLElement ? node.dataset["key"] : undefined;
  return key === undefined ? `${node.nodeName} ${position}` : `key ${key}`;
}

/** Puts nodes in order. Moving a node would end its focus, so the others move around that one. */
function arrange(parent: Element, nodes: readonly Node[]): void {
  const waiting = [...parent.childNodes] as Node[];
  if (nodes.every((node, i) => node === waiting[i])) return;
  const selection = getSelection()!;
  const { anchorNode, anchorOffset, focusNode, focusOffset } = selection;
  const isSelected = [anchorNode, focusNode].some((end) =>
    waiting.some((node) => node.contains(end)),
  );
  for (const node of nodes) {
    const index = waiting.indexOf(node);
    if (index === 0 || node.contains(document.activeElement)) waiting.splice(0, index + 1);
    else {
      parent.insertBefore(node, waiting[0] ?? null);
      if (index > 0) waiting.splice(index, 1);
    }
  }
  if (isSelected) selection.setBaseAndExtent(anchorNode!, anchorOffset, focusNode!, focusOffset);
}
