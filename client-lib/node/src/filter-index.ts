// SPDX-License-Identifier: Apache-2.0
//
// Finds the filters that match a topic without looking at the others. Wildcards form a tree of their segments; a glob hangs at the
// whole segments before its first special character.
import type { CheckedFilter } from './filter.js';

class Branch<T> {
  readonly children = new Map<string, Branch<T>>();
  // Candidates for all topics that reach this branch.
  readonly items = new Set<T>();
}

export class FilterIndex<T extends { readonly filter: CheckedFilter }> {
  readonly #literals = new Map<string, Set<T>>();
  readonly #root = new Branch<T>();

  add(item: T): void {
    const { literal, text } = item.filter;
    if (literal) return void this.#literals.set(text, (this.#literals.get(text) ?? new Set<T>()).add(item));
    let branch = this.#root;
    for (const segment of pathOf(item.filter)) {
      if (!branch.children.has(segment)) branch.children.set(segment, new Branch());
      branch = branch.children.get(segment)!;
    }
    branch.items.add(item);
  }

  /** Of an item that was added. */
  delete(item: T): void {
    const { literal, text } = item.filter;
    if (literal) {
      const items = this.#literals.get(text)!;
      items.delete(item);
      if (items.size === 0) this.#literals.delete(text);
      return;
    }
    const path = pathOf(item.filter);
    const branches = [this.#root];
    for (const segment of path) branches.push(branches.at(-1)!.children.get(segment)!);
    branches.at(-1)!.items.delete(item);
    for (let depth = path.length; depth > 0 && branches[depth].items.size + branches[depth].children.size === 0; depth--) {
      branches[depth - 1].children.delete(path[depth - 1]);
    }
  }

  matching(topic: string): T[] {
    const found = [...this.#literals.get(topic) ?? []];
    const segments = this.#root.children.size === 0 ? [] : topic.split('.');
    for (let depth = 0, branches = [this.#root]; branches.length > 0; depth++) {
      for (const { items } of branches) for (const item of items) if (item.filter.matches(topic)) found.push(item);
      if (depth === segments.length) break;
      const next = segments[depth] === '*' ? ['*'] : [segments[depth], '*'];
      branches = branches.flatMap(({ children }) => next.flatMap(segment => children.get(segment) ?? []));
    }
    return found;
  }
}

function pathOf({ kind, text }: CheckedFilter): string[] {
  if (kind === 2) return text.split(/[*?[\\]/)[0].split('.').slice(0, -1);
  return text.split('.').filter(segment => segment !== '>');
}
