// Draws a page's diagrams. It replaces mdbook-mermaid's script, which looks for the theme buttons of mdBook 0.4 and loads
// Mermaid's 2.7 MB on every page.
/* global mermaid, path_to_root */
(() => {
  /** A diagram scrolls rather than shrink further, so that a phone can show its text. */
  const SMALLEST_SCALE = 0.7;
  const diagrams = Array.from(document.querySelectorAll("pre.mermaid"), (element) => ({ element, source: element.textContent }));
  if (diagrams.length === 0) return;
  let drawnTheme = "";

  async function draw() {
    const theme = document.documentElement.matches(".ayu, .coal, .navy") ? "dark" : "neutral";
    if (theme === drawnTheme) return;
    drawnTheme = theme;
    mermaid.initialize({ startOnLoad: false, theme });
    for (const [index, { element, source }] of diagrams.entries()) {
      element.innerHTML = (await mermaid.render(`diagram-${theme}-${index}`, source)).svg;
      const picture = element.querySelector("svg");
      if (picture) picture.style.minWidth = `${picture.viewBox.baseVal.width * SMALLEST_SCALE}px`;
    }
  }

  const script = document.createElement("script");
  script.src = `${path_to_root}mermaid.min.js`;
  script.onload = () => {
    draw();
    new MutationObserver(draw).observe(document.documentElement, { attributeFilter: ["class"] });
  };
  document.head.append(script);
})();
