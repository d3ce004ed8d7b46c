// Sends itself a numbered message every second through nym-client's websocket, until the file `stop` exists. It succeeds once
// every message that the client accepted has come back, exactly once.
import { existsSync, renameSync, writeFileSync } from "node:fs";

const socket = new WebSocket("ws://127.0.0.1:1977/?form=text");
const [accepted, received] = [new Set(), new Set()];
let [recipient, sent] = [undefined, 0];

function fail(reason) {
    console.error(reason);
    process.exit(1);
}

socket.onopen = () => socket.send(JSON.stringify({ type: "selfAddress" }));
socket.onerror = socket.onclose = () => fail("the client has closed its socket");
socket.onmessage = ({ data }) => {
    const answer = JSON.parse(data);
    if (answer.type === "selfAddress") recipient = answer.address;
    else if (answer.type === "accepted") accepted.add(answer.id);
    else if (answer.type !== "received") fail(data);
    else if (received.has(Number(answer.message))) fail(`message ${answer.message} came twice`);
    else received.add(Number(answer.message));
};

setInterval(() => {
    const missing = [...accepted].filter((id) => !received.has(id));
    const isDone = existsSync("stop") && accepted.size === sent && missing.length === 0;
    writeFileSync("messages.part", JSON.stringify({ recipient, sent, received: received.size, missing, isDone }));
    renameSync("messages.part", "messages.json");
    if (isDone) process.exit(0);
    if (recipient && !existsSync("stop")) socket.send(JSON.stringify({ type: "send", recipient, message: String(++sent), id: sent }));
}, 1000);
