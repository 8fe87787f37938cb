-- Tables with all that can belong to one or depend on one, for test_put_back.py.
CREATE SCHEMA sales AUTHORIZATION app;
CREATE EXTENSION ltree SCHEMA sales;
GRANT CREATE ON SCHEMA public TO app;
SET ROLE app;
CREATE TYPE sales.state AS ENUM ('open', 'paid');
CREATE FUNCTION sales.touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.touched := clock_timestamp(); RETURN NEW; END';
CREATE SEQUENCE sales.numbers;
CREATE TABLE customers (id serial PRIMARY KEY, mail text UNIQUE, last_bill int);
CREATE TABLE sales.bills (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    number int DEFAULT nextval('sales.numbers'),
    customer int REFERENCES customers ON DELETE CASCADE,
    state sales.state NOT NULL DEFAULT 'open',
    net numeric CHECK (net > 0),
    gross numeric GENERATED ALWAYS AS (net * 1.2) STORED,
    extra json DEFAULT '{"a": "\\."}',
    scan oid,
    touched timestamptz
) PARTITION BY RANGE (id);
CREATE TABLE sales.bills_old PARTITION OF sales.bills FOR VALUES FROM (0) TO (50);
CREATE TABLE sales.bills_new PARTITION OF sales.bills DEFAULT PARTITION BY HASH (id);
CREATE TABLE "Bills; rest" PARTITION OF sales.bills_new FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX ON sales.bills (customer) WHERE state = 'open';
CREATE STATISTICS sales.pairs ON customer, state FROM sales.bills;
CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON sales.bills FOR EACH ROW EXECUTE FUNCTION sales.touch();
ALTER TABLE sales.bills ENABLE ROW LEVEL SECURITY;
CREATE POLICY known ON sales.bills USING (customer IN (SELECT id FROM customers));
COMMENT ON COLUMN sales.bills.net IS 'without tax';
GRANT SELECT (id), INSERT ON sales.bills TO pg_monitor;
CREATE TABLE sales.tags (path sales.ltree PRIMARY KEY, bill int REFERENCES sales.bills ON DELETE SET NULL);
ALTER TABLE customers ADD FOREIGN KEY (last_bill) REFERENCES sales.bills;
CREATE VIEW unpaid WITH (security_barrier) AS SELECT id, net FROM sales.bills WHERE state = 'open';
GRANT SELECT ON unpaid TO pg_monitor;
CREATE MATERIALIZED VIEW total AS SELECT sum(net) FROM unpaid;
CREATE UNIQUE INDEX ON total (sum);
CREATE FUNCTION bill_count() RETURNS int8 RETURN (SELECT count(*) FROM sales.bills);

INSERT INTO customers (mail) SELECT i || '@example.com' FROM generate_series(1, 20) i;
INSERT INTO sales.bills (customer, net) SELECT (i - 1) % 20 + 1, i FROM generate_series(1, 100) i;
UPDATE sales.bills SET scan = lo_from_bytea(4711, repeat('x', 5000)::bytea) WHERE id = 1;
GRANT SELECT ON LARGE OBJECT 4711 TO pg_monitor;
INSERT INTO sales.tags VALUES ('a.b', 1), ('a.c', 2);
UPDATE customers SET last_bill = id WHERE id < 3;
REFRESH MATERIALIZED VIEW total;
RESET ROLE;
CREATE PUBLICATION export FOR TABLE sales.tags (path, bill);
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC;
