/** Gives Node a `localStorage`, and returns its content. */
export function useMemoryStorage() {
  const content = new Map();
  const value = {
    get length() {
      return content.size;
    },
    key: (at) => [...content.keys()][at],
    getItem: (key) => content.get(key) ?? null,
    setItem: (key, text) => content.set(key, text),
    removeItem: (key) => content.delete(key),
  };
  Object.defineProperty(globalThis, "localStorage", { value });
  return content;
}
