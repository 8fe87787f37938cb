--liquibase formatted sql
--changeset shop:1
LOCK customers;
SELECT pg_sleep(2);
