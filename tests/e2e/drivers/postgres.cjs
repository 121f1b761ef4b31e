// Usage: node postgres.cjs PORT. Prints the results of npm's driver as JSON.
const { Client } = require("pg");

async function main() {
  const client = new Client({ host: "127.0.0.1", port: Number(process.argv[2]), user: "app", database: "shop" });
  await client.connect();
  const update = { name: "annotate", text: "UPDATE orders SET note = $1 WHERE id <= $2" };
  const results = [
    (await client.query({ ...update, values: ["from node", 3] })).rowCount,
    (await client.query({ ...update, values: [null, 2] })).rowCount,
    (await client.query("SELECT length($1::bytea) AS n", [Buffer.alloc(300, 0xab)])).rows[0].n,
    (await client.query({ text: "SELECT id FROM orders WHERE id <= 10", rows: 4 })).rows.length,
    await client.query("SELECT 1 / $1", [0]).catch((error) => error.code),
  ];
  await client.end();
  console.log(JSON.stringify(results));
}

main();
