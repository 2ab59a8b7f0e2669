// SPDX-License-Identifier: Apache-2.0
// Stands in for your load balancer, because Pusher's libraries know only one address. It passes each connection to the first
// node that accepts it.
//
//   PORT=7460 node balancer.mjs 127.0.0.1:7454 127.0.0.1:7464 127.0.0.1:7474
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

function pass(client, [address, ...others]) {
  if (!address) return client.destroy();
  const [host, port] = address.split(":");
  const tryNext = () => pass(client, others);
  const node = connect({ host, port, noDelay: true }).once("error", tryNext);
  node.once("connect", () => {
    // pipeline() throws if the client has left meanwhile.
    if (client.destroyed) return node.destroy();
    pipeline(client, node.off("error", tryNext), client, () => node.destroy());
  });
}

const server = createServer({ noDelay: true }, (client) => pass(client.on("error", () => {}), process.argv.slice(2)));
server.listen(Number(process.env.PORT || 7460), "127.0.0.1", () => console.log(`http://127.0.0.1:${server.address().port}/`));
process.on("SIGTERM", () => process.exit());
