// Takes the lease, increments the counter, and prints the invoice number that it has reserved.
import { setTimeout as sleep } from "node:timers/promises";

const post = (path) => fetch(`http://store/${path}`, { method: "POST" }).catch(() => undefined);

async function work() {
  for (;;) {
    const lease = await post("acquire");
    const { counter, token } = (await lease?.json().catch(() => undefined)) ?? {};
    await sleep(300);
    if (token === undefined) continue;
    const write = await post(`write?counter=${counter + 1}&token=${token}`);
    if (write?.ok) console.log(`invoice ${counter + 1}`);
  }
}
void work();
