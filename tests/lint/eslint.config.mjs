import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
  js.configs.recommended,
  ...typescript.configs.recommended,
  // Browser tests hold code for both Node and the page.
  { languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
