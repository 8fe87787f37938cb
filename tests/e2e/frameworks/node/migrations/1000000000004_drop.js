exports.up = (pgm) => {
    pgm.sql("SELECT halfway()");
    pgm.dropColumn("node_items", "note");
};
