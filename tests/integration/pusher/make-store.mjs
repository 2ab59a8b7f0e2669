// SPDX-License-Identifier: Apache-2.0
// Makes a data directory whose node was killed after it had posted that a presence channel has a member.
//
// usage: BELFRY_BIN=BIN unshare --uts --map-root-user sh -c 'hostname belfry && node make-store.mjs FOLDER'
import { cpSync } from "node:fs";
import { basename, join } from "node:path";
import { Stage, eventually } from "../node/support.mjs";
import { Socket, memberOf } from "./clients.mjs";
import { Node, Receiver, SHOP, STORED_RECEIVER } from "./nodes.mjs";

const stage = new Stage();
const receiver = await Receiver.start(stage, ...STORED_RECEIVER);
const node = await Node.start(stage, { apps: [{ ...SHOP, webhook_url: receiver.url }] });
await (await Socket.connect(node)).subscribe("presence-room", memberOf("ann"));
await receiver.gets("presence-room", "member_added");
await eventually("both are recorded", async () => (await node.belfry("get", "belfry.webhooks.shop").catch(() => [])).length === 2);
await node.kill();
cpSync(join(stage.folder, "data-a"), join(process.argv[2], "data"),
  { recursive: true, filter: (path) => !/^(lock|LOCK|OPTIONS-.*|run)$/.test(basename(path)) });
await stage.end();
