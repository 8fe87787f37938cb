exports.up = (pgm) => {
    pgm.alterColumn("node_items", "price", { type: "bigint" });
};
