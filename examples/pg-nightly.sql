-- SPDX-License-Identifier: Apache-2.0
-- A nightly job in plain SQL. It needs no code for locks: the table "rollup" refuses outdated
-- fencing tokens (set up by: lockfence pg init --key shop/nightly/rollup rollup), and
-- `lockfence pg run` passes the token of this run to the connection.
BEGIN;
DELETE FROM rollup WHERE day = current_date - 1;
INSERT INTO rollup (day, orders)
SELECT current_date - 1, count(*) FROM orders WHERE day = current_date - 1;
COMMIT;
