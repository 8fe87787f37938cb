const pool = require("./from_manual");

const query = (name, text, values) => pool.query({ name: process.env.PREPARED && name, text, values });

async function load() {
    for (;;) {
        try {
            const added = await query("add", "INSERT INTO node_items (price) VALUES ($1) RETURNING id", [7]);
            const found = await query("find", "SELECT * FROM node_items WHERE id = $1", [added.rows[0].id]);
            console.log(found.rows[0].price == 7 ? "ok" : "wrong price");
        } catch (error) {
            console.log(error.message);
        }
        await new Promise((resolve) => setTimeout(resolve, 250));
    }
}

async function migrate(number) {
    await require("node-pg-migrate").default({
        dbClient: await pool.connect(), dir: "migrations", migrationsTable: "node_migrations",
        direction: "up", timestamp: true, count: 1e12 + number,
    });
    process.exit();
}

process.argv[2] ? migrate(Number(process.argv[2])) : load();
