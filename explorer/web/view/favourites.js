// Nodes that the reader has marked. Only this browser knows them.
import { stored } from "../read/settings.js";
import { button, set } from "./elements.js";

export const favourites = () => new Set(stored.get("favourites").split(",").filter(Boolean).map(Number));

/** @param {number} id */
export function favouriteButton(id) {
  const made = button(null, () => {
    const marked = favourites();
    if (!marked.delete(id)) marked.add(id);
    stored.set("favourites", [...marked].join());
    made.ariaPressed = String(marked.has(id));
  }, "button.icon.favourite");
  return set(made, { "aria-label": `Favourite: node ${id}`, title: "Favourite", "aria-pressed": String(favourites().has(id)) });
}
