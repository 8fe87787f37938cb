exports.up = (pgm) => {
    pgm.addColumn("node_items", { note: "text" });
};
