-- SPDX-License-Identifier: Apache-2.0
CREATE TABLE outbox (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  -- Not the id, which a restored database can give to another row.
  idempotency_key uuid NOT NULL DEFAULT gen_random_uuid(),
  topic text NOT NULL,
  payload text NOT NULL
);
