// The worker: it does what `page/remote.ts` asks for.
import { messageService } from "./message-service.js";
import { tunnelService } from "./tunnel-service.js";

const methods: Record<string, (...args: any[]) => unknown> = { ...messageService, ...tunnelService };

onmessage = async ({ data: { id, method, args } }) => {
  try {
    postMessage({ id, result: await methods[method](...args) });
  } catch (error) {
    postMessage({ id, error });
  }
};
postMessage({ topic: "loaded" });
