// Two clients: one for messages, and the tunnel. `network.json` beside this file has their options, and example addresses.
import { setupMixTunnel } from "@nymproject/mix-fetch";
import { createNymMixnetClient } from "@nymproject/sdk";

import { actions } from "./actions.js";
import { tracer } from "./map.js";

const status = document.querySelector("#status");
const { message } = document.forms;
const MOST_SHOWN = 4000;
const show = (form, text) => (form.querySelector("output").textContent = text.slice(0, MOST_SHOWN));

try {
  const { options, ...examples } = await (await fetch("network.json")).json();
  offerTunnel(options, examples);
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

function offerTunnel(options, { example = "", echo = "", download = "" }) {
  const { forms } = document;
  [forms.fetch.url.value, forms.websocket.url.value, forms.download.url.value] = [example, echo, download];
  let [running, starting] = [0, undefined];
  const onTrace = tracer("fetch", () => running > 0);
  for (const [name, action] of Object.entries(actions)) {
    offer(forms[name], async () => {
      running++;
      try {
        await (starting ??= startTunnel({ ...options, onTrace }).catch((error) => {
          starting = undefined;
          throw error;
        }));
        const started = performance.now();
        const [summary, details = ""] = await action(forms[name]);
        show(forms[name], `${summary} after ${Math.round(performance.now() - started)} ms\n${details}`);
      } finally {
        running--;
      }
    });
  }
}

async function startTunnel(options) {
  const settings = document.querySelector("#settings");
  const [dns, root] = ["dns", "root"].map((name) => settings.elements[name].value.trim());
  settings.disabled = true;
  try {
    await setupMixTunnel({ ...options, ...(dns && { primaryDns: dns }), ...(root && { rootCertificates: [root] }) });
  } catch (error) {
    settings.disabled = false;
    throw error;
  }
}

function offer(form, action) {
  const button = form.querySelector("button");
  button.disabled = false;
  form.onsubmit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    show(form, "On its way…");
    await action().catch((error) => show(form, error.shortMessage ?? error.message));
    button.disabled = false;
  };
}
