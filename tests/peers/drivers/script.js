// SPDX-License-Identifier: Apache-2.0
// Runs a script with a pool of node-postgres. README.md describes the lines of a script.
const { execSync } = require("child_process");
const { readFileSync } = require("fs");
const { Pool } = require("pg");

async function main() {
  const { LOCK_KEY, LOCK_TOKEN, LOCK_SESSION } = process.env;
  const pool = new Pool();
  let target = pool;
  let n;
  for (let line of readFileSync(process.argv[2], "utf8").trim().split("\n")) {
    line = line.replace(":n", n);
    if (line.startsWith("BEGIN")) target = await pool.connect();
    if (line.startsWith("\\!")) {
      execSync(line.slice(2));
    } else if (line.endsWith("\\gset")) {
      n = (await target.query(line.replace("\\gset", ""))).rows[0].n;
    } else {
      await target.query(line, line.includes("$1") ? [LOCK_KEY, LOCK_TOKEN, LOCK_SESSION] : []);
    }
    if (line.startsWith("COMMIT")) {
      target.release();
      target = pool;
    }
  }
  await pool.end();
}

main().catch((error) => {
  console.error(error.code, error.message);
  process.exit(1);
});
