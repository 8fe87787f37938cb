const fs = require("fs");
const readline = require("readline");
const { Pool } = require("pg");

const env = process.env;
env.DB_HOST = env.DB_HOST.split(",").at(-1); // it accepts only one address
const pool = new Pool({
    host: env.DB_HOST, port: Number(env.DB_PORT), database: env.DB_NAME, user: "app",
    password: env.DB_PASSWORD, max: 1,
    // node-postgres verifies an address only if it is here, too.
    ssl: { ca: fs.readFileSync("/srv/drivers/ca.crt"), host: env.DB_HOST },
});
pool.on("error", () => {}); // a switchover has ended an idle connection; the pool replaces it
const transaction = env.DB_WRITES === "yes"
    ? "INSERT INTO visits DEFAULT VALUES" : "SELECT count(*) FROM visits";

async function work() {
    for (let number = 0; number < 3; number++) {
        const { rows } = await pool.query(
            { name: "next", text: "SELECT $1::int + 1 AS next", values: [number] });
        if (rows[0].next !== number + 1) throw new Error("wrong answer");
    }
    const client = await pool.connect();
    let broken;
    try {
        await client.query("BEGIN");
        await client.query(transaction);
        await client.query("COMMIT");
    } catch (error) {
        broken = error;
        throw error;
    } finally {
        client.release(broken);
    }
    const code = await pool.query("SELECT 1 / 0").then(() => "none", (error) => error.code);
    if (code !== "22012") throw new Error(`expected a division by zero, got ${code}`);
}

async function main() {
    await work();
    console.log("ready");
    await new Promise((resolve) => readline.createInterface({ input: process.stdin }).once("line", resolve));
    const deadline = Date.now() + 60000;
    for (;;) {
        try {
            await work();
            break;
        } catch (error) {
            if (Date.now() > deadline) throw error;
            await new Promise((resolve) => setTimeout(resolve, 500));
        }
    }
    console.log("done");
    process.exit(0);
}

main().catch((error) => { console.error(error); process.exit(1); });
