-- A database as Heroku and Supabase have them: postgres owns it, and the provider has added to it.
CREATE ROLE provider SUPERUSER LOGIN;
CREATE ROLE web LOGIN PASSWORD 'short1';
CREATE ROLE staff ROLE web;
CREATE DATABASE hosted TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C.UTF-8';
ALTER ROLE postgres IN DATABASE hosted SET search_path = public, addons;
\connect hosted
SET ROLE provider;
CREATE SCHEMA addons;
GRANT USAGE ON SCHEMA addons TO postgres, web;
CREATE EXTENSION "uuid-ossp" SCHEMA addons;
-- The next version has another argument in this function.
CREATE EXTENSION pg_stat_statements SCHEMA addons VERSION '1.10';
GRANT EXECUTE ON FUNCTION addons.pg_stat_statements_reset, addons.uuid_nil TO web;
GRANT EXECUTE ON FUNCTION pg_replication_origin_session_reset TO web;
CREATE EXTENSION seg;
CREATE SCHEMA "_Private";
CREATE EXTENSION ltree SCHEMA "_Private";
CREATE TABLE "_Private".users (id int UNIQUE);
CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION on_ddl();
COMMENT ON EVENT TRIGGER watch IS 'of the provider';
RESET ROLE;

ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO web;
ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
-- PostgreSQL prints this constraint in another way once it was restored.
CREATE TABLE notes (
    id int NOT NULL UNIQUE, author int REFERENCES "_Private".users (id), stars int,
    state varchar CHECK (state IN ('new', 'done')));
INSERT INTO notes VALUES (1, NULL, 5, 'new');
CREATE STATISTICS together ON stars, state FROM notes;
CREATE VIEW best AS SELECT id FROM notes WHERE stars > 3;
CREATE VIEW authors AS TABLE "_Private".users;
-- Before PostgreSQL 17, this view could be refreshed with the second function, too.
CREATE FUNCTION rank_of(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
CREATE MATERIALIZED VIEW ranks AS SELECT rank_of(stars) FROM notes;
CREATE OR REPLACE FUNCTION rank_of(int) RETURNS int LANGUAGE plpgsql
    AS 'BEGIN RETURN (SELECT count(*) FROM notes WHERE stars >= $1); END';
