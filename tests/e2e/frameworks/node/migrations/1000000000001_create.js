exports.up = (pgm) => {
    pgm.createTable("node_items", { id: "id", price: "integer" });
};
