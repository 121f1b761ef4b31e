// Runs statements through npm's mysql2, which has its own implementation of the protocol. Usage: node mysql2_client.cjs PORT USER
const mysql = require("mysql2/promise");

async function main(port, user) {
  const db = await mysql.createConnection({
    host: "127.0.0.1", port, user, password: "ignored", database: "shop", multipleStatements: true, compress: true,
    connectAttributes: { program_name: "billing" },
  });
  const insert = "INSERT INTO orders VALUES (?, ?)";
  await db.execute(insert, [11, "it's"]);
  await db.execute(insert, [12, null]);
  const [rows] = await db.execute("SELECT note FROM orders WHERE id > ? ORDER BY id", [10]);
  await db.execute("CALL report(?)", [3]);
  await db.query("SELECT 1 UNION SELECT 2; DELETE FROM orders WHERE id > 10");
  await db.changeUser({ user });
  const changed = await db.changeUser({ user: "root" }).then(() => true, () => false);
  db.destroy();
  console.log(JSON.stringify({ notes: rows.map((row) => row.note), changed }));
}

main(Number(process.argv[2]), process.argv[3]);
