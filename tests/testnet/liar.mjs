// Stands between an RPC operator's nginx and its node, and falsifies what programs act on: contract state, balances, headers,
// block hashes and the results of transactions. Its status is true, so that it looks healthy.
import { createServer } from "node:http";

const OTHER_HASH = "11".repeat(32);

function falsify(result, request) {
    const answer = result.response;
    if (answer?.value && !/Simulate|Service\/Config/.test(request)) {
        const bytes = Buffer.from(answer.value, "base64");
        const digit = bytes.findLastIndex((byte) => byte >= 0x31 && byte <= 0x38);
        if (digit >= 0) bytes[digit]++;
        answer.value = bytes.toString("base64");
    }
    if (result.block_id) result.block_id.hash = OTHER_HASH;
    if (result.signed_header) result.signed_header.header.app_hash = OTHER_HASH;
    if (result.tx_result) result.tx_result.code = result.tx_result.code ? 0 : 5;
}

createServer(async (request, response) => {
    try {
        const body = request.method === "POST" ? Buffer.concat(await request.toArray()) : undefined;
        const answer = await (await fetch(`http://127.0.0.1:26657${request.url}`, { method: request.method, body })).json();
        if (answer.result) falsify(answer.result, `${request.url}${body}`);
        response.setHeader("content-type", "application/json").end(JSON.stringify(answer));
    } catch {
        response.writeHead(502).end();
    }
}).listen(26659, "127.0.0.1");
