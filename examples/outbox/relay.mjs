// SPDX-License-Identifier: Apache-2.0
// Publishes the rows of the outbox in order. Any error ends the process; run it under a supervisor that starts it again.
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'belfry';
import pg from 'pg';

const client = await connect(process.env.BELFRY_SERVERS);
const database = new pg.Client(process.env.DATABASE_URL);
await database.connect();
// Other relays wait here until this one's connection ends, which PostgreSQL does itself if this one hangs.
await database.query("SET idle_session_timeout = '30s'");
await database.query("SELECT pg_advisory_lock(hashtext('outbox'))");

for (;;) {
  const { rows } = await database.query('SELECT * FROM outbox ORDER BY id LIMIT 100');
  for (const row of rows) {
    const { duplicate } = await client.publish(row.topic, row.payload, { idempotencyKey: row.idempotency_key });
    if (duplicate) console.log(`row ${row.id} was published before`);
    await database.query('DELETE FROM outbox WHERE id = $1', [row.id]);
  }
  if (rows.length === 0) await delay(200);
}
