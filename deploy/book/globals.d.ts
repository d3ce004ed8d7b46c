// What mdBook and Mermaid define for diagrams.js.
declare const path_to_root: string;
declare const mermaid: {
  initialize(options: { startOnLoad: boolean; theme: string }): void;
  render(id: string, source: string): Promise<{ svg: string }>;
};
