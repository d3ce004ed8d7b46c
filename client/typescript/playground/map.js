// Draws what a client tells of its packets.
const COLUMNS = ["This page", "Entry gateway", "Layer 1", "Layer 2", "Layer 3", "Recipient's gateway"];
const [COLUMN_WIDTH, ROW_HEIGHT, TOP] = [160, 46, 30];
const [HOP_MS, SLOWER] = [400, 20];
const MOST_PACKETS = 40;

const [map, table] = ["#map", "#packets"].map((id) => document.querySelector(id));
const [ways, circles, packets] = [1, 2, 3].map(() => add(map, "g"));
/** For each column, by address. */
let places = [];

/** An `onTrace` that draws packets while `isWanted`. */
export function tracer(name, isWanted) {
  let entry;
  return (trace) => {
    if (trace.kind === "network") {
      entry = trace.nodes.find((node) => node.identity === trace.gateway);
      drawNodes(trace.nodes);
    } else if (trace.kind === "sent" && entry && isWanted()) {
      const hops = [{}, entry, ...trace.route].map(({ address, delayMs = 0 }, column) => ({
        ...places[column].get(address),
        delayMs,
      }));
      list(name, trace.packet, hops);
      if (packets.childElementCount < MOST_PACKETS && hops.every((hop) => hop.x)) fly(name, hops);
    } else if (trace.kind === "acknowledged") {
      const row = [...table.rows].find((row) => row.dataset.packet === trace.packet);
      if (row) row.lastChild.textContent = `after ${Math.round(performance.now() - row.dataset.sent)} ms`;
    }
  };
}

function drawNodes(nodes) {
  const gateways = nodes.filter((node) => node.websockets.length > 0);
  const columns = [
    [{ id: "you" }],
    gateways,
    ...[1, 2, 3].map((layer) => nodes.filter((node) => node.layer === layer)),
    gateways,
  ];
  const height = ROW_HEIGHT * Math.min(10, Math.max(...columns.map((column) => column.length)));
  map.setAttribute("viewBox", `0 0 ${COLUMNS.length * COLUMN_WIDTH} ${TOP + height}`);
  circles.replaceChildren();
  places = columns.map((column, index) => {
    const [x, room] = [(index + 0.5) * COLUMN_WIDTH, height / column.length];
    add(circles, "text", { x, y: 10 }).textContent = COLUMNS[index];
    const place = ({ id, address }, row) => {
      const y = TOP + (row + 0.5) * room;
      add(circles, "circle", { class: "node", cx: x, cy: y, r: Math.min(17, room / 2) });
      if (room > 20) add(circles, "text", { x, y }).textContent = id;
      return [address, { id, x, y }];
    };
    return new Map(column.map(place));
  });
}

function list(name, packet, hops) {
  const row = Object.assign(table.insertRow(0), { className: name });
  Object.assign(row.dataset, { packet, sent: performance.now() });
  const stations = hops.slice(1).map(({ id, delayMs }) => `node ${id}${delayMs ? `, ${Math.round(delayMs)} ms` : ""}`);
  for (const text of [name, ...stations, "not yet"]) row.insertCell().textContent = text;
  table.rows[MOST_PACKETS]?.remove();
}

async function fly(name, hops) {
  const way = add(ways, "polyline", { class: `way ${name}`, points: hops.map(({ x, y }) => `${x},${y}`).join(" ") });
  const packet = add(packets, "circle", { class: `packet ${name}`, r: 7 });
  for (const [index, from] of hops.slice(0, -1).entries()) {
    const frames = [from, hops[index + 1]].map(({ x, y }) => ({ transform: `translate(${x}px, ${y}px)` }));
    await packet.animate(frames, { delay: from.delayMs * SLOWER, duration: HOP_MS, fill: "both" }).finished;
  }
  packet.remove();
  await way.animate({ opacity: 0 }, 4000).finished;
  way.remove();
}

function add(parent, name, attributes = {}) {
  const element = parent.appendChild(document.createElementNS(map.namespaceURI, name));
  for (const attribute of Object.entries(attributes)) element.setAttribute(...attribute);
  return element;
}
