// @ts-check
// Checks the name of something that is about to be created.

/**
 * Returns the name without outer spaces. A PUT would silently replace an entry of the same name, and a browser drops dots from a path.
 *
 * @param {string} typed
 * @param {object} [existing] by name
 */
export function newName(typed, existing = {}) {
  const name = typed.trim();
  if (/^\.{0,2}$/.test(name)) throw new Error("Choose another name.");
  if (Object.hasOwn(existing, name)) throw new Error(`${name} already exists. Choose another name.`);
  return name;
}
