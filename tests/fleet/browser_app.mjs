// SPDX-License-Identifier: Apache-2.0
// browser_app.mjs NAME URL: a browser of socketio_app.mjs.
import { once } from 'node:events';
import { addresses, failed, name, report, require, serve } from './app.mjs';

const socket = require('socket.io-client').io(addresses[0], { transports: ['websocket'], auth: { name } });
socket.on('said', payload => report('got', payload)).on('disconnect', failed);
await once(socket, 'inside');
await serve({});
