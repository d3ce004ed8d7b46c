// Two clients: one for messages, and the tunnel. `network.json` beside this file has their options, and a page to fetch.
import { getTunnelState, mixFetch, setupMixTunnel } from "@nymproject/mix-fetch";
import { createNymMixnetClient } from "@nymproject/sdk";

import { tracer } from "./map.js";

const status = document.querySelector("#status");
const { message, fetch: page } = document.forms;
const show = (form, text) => (form.querySelector("output").textContent = text);

try {
  const { options, example } = await (await fetch("network.json")).json();
  offerPages(options, example);
  await offerMessages(options);
} catch (error) {
  status.textContent = `Cannot start: ${error.message}`;
}

async function offerMessages(options) {
  const { client, events } = await createNymMixnetClient();
  events.subscribeToTextMessageReceivedEvent(({ args }) =>
    show(message, `Arrived: “${args.payload}”, from somebody known only as ${args.senderTag}`),
  );
  events.subscribeToDisconnected(({ args }) => (status.textContent = `Disconnected: ${args.reason}`));
  const draw = tracer("message", () => true);
  const onTrace = (trace) => {
    if (trace.kind === "network")
      status.textContent = `The network has ${trace.nodes.length} nodes, checked by ${trace.checkedBy}.`;
    draw(trace);
  };
  await client.start({ ...options, onTrace });
  message.recipient.value = await client.selfAddress();
  // With two reply blocks a short message is one packet.
  offer(message, () =>
    client.send({ payload: { message: message.text.value }, recipient: message.recipient.value.trim(), replySurbs: 2 }),
  );
}

function offerPages(options, example) {
  page.url.value = example;
  const onTrace = tracer("fetch", () => page.querySelector("button").disabled);
  offer(page, async () => {
    if ((await getTunnelState()).state === "connecting") await setupMixTunnel({ ...options, onTrace });
    const started = performance.now();
    const response = await mixFetch(page.url.value);
    const text = (await response.text()).slice(0, 4000);
    show(
      page,
      `${response.status} ${response.statusText} after ${Math.round(performance.now() - started)} ms\n${text}`,
    );
  });
}

function offer(form, action) {
  const button = form.querySelector("button");
  button.disabled = false;
  form.onsubmit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    show(form, "On its way…");
    await action().catch((error) => show(form, error.message));
    button.disabled = false;
  };
}
