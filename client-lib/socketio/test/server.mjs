// SPDX-License-Identifier: Apache-2.0
// A Socket.IO server in a process of its own, for tests that kill it: server.mjs BROKER OPTIONS. It emits what it is sent.
import { Stage } from './stage.mjs';

const [address, options] = process.argv.slice(2);
const server = await new Stage().server({ address }, JSON.parse(options));
server.on('who', answer => answer('process'));
server.on('never answered', () => {});
process.on('message', async message => {
  if (message === 'names') return process.send(await server.fetchSockets().then(sockets => sockets.map(({ data }) => data.name).sort(), () => []));
  const [room, ...news] = message;
  (room === null ? server : server.to(room)).emit('news', ...news);
});
process.send(server.url);
