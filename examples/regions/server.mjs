// SPDX-License-Identifier: Apache-2.0
// A button that notifies all browsers in all regions. Each region runs this server next to its Belfry nodes.
//
//   REGION=ams BELFRY_URL=belfry://127.0.0.1:7450 PORT=3000 node server.mjs
//
// For a cluster with its own CA, set BELFRY_CA to the CA's certificate, as PEM text or a path.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'belfry';

const { BELFRY_CA, REGION, FLY_REGION, HOST = '127.0.0.1', PORT = 3000 } = process.env;
const region = REGION ?? FLY_REGION ?? 'local';
const page = readFileSync(new URL('index.html', import.meta.url));
const browsers = new Set();

function send(browser, event, data) {
  // A browser that has stopped reading must not fill this server's memory.
  if (browser.writableLength > 1_000_000) browser.destroy();
  else browser.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
}

function sendToAll(event, data) {
  for (const browser of browsers) send(browser, event, data);
}

// One subscription serves all browsers of this server.
const belfry = await connect({ tls: BELFRY_CA ? { ca: BELFRY_CA } : undefined });
await belfry.subscribe('notifications', message => sendToAll('notification', message.json()), {
  onGap: gap => sendToAll('gap', { cause: gap.cause }),
});

function listen(browser) {
  browser.writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-cache, no-transform' });
  send(browser, 'connected', { region });
  browsers.add(browser);
  browser.on('close', () => browsers.delete(browser));
}

let presses = 0;
async function notify(response) {
  try {
    await belfry.publish('notifications', { region, number: ++presses });
    response.writeHead(204).end();
  } catch (error) {
    response.writeHead(503).end(error.message);
  }
}

const server = createServer((request, response) => {
  const route = `${request.method} ${request.url}`;
  if (route === 'GET /') response.writeHead(200, { 'Content-Type': 'text/html; charset=utf-8' }).end(page);
  else if (route === 'GET /events') listen(response);
  else if (route === 'POST /notify') notify(response);
  else response.writeHead(404).end();
});
server.listen(PORT, HOST, () => console.log(`region ${region} listens on port ${server.address().port}`));

// Proxies close idle streams.
setInterval(() => sendToAll('alive', {}), 15_000).unref();

process.once('SIGTERM', () => {
  server.close();
  server.closeAllConnections();
  belfry.close();
});
