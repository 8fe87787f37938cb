"""The libraries that PostgreSQL loads for extensions."""

from pgha.model.postgres.patroni_config import parameters
from pgha.model.systems.extensions import libraries, without_new_libraries
from tests.support.clusters import DEFAULTS, cluster_with


def test_libraries_are_loaded_in_a_fixed_order_after_those_of_the_settings() -> None:
    extensions = ["vector", "pg_cron", "pg_stat_statements", "hypopg"]
    assert libraries(extensions) == "pg_stat_statements,pg_cron"
    assert libraries(extensions, "timescaledb, pg_cron") == "timescaledb,pg_cron,pg_stat_statements"
    assert libraries(["vector"]) == "pg_stat_statements"


def test_a_database_brings_the_parameters_of_its_extensions() -> None:
    given = DEFAULTS["postgresql_parameters"] | {"shared_preload_libraries": "auto_explain"}
    databases = {"app": {}, "jobs": {"owner": "app", "extensions": ["pg_cron", "vector"]}}
    values = parameters(cluster_with(postgresql_databases=databases, postgresql_parameters=given))
    assert values["shared_preload_libraries"] == "auto_explain,pg_stat_statements,pg_cron"
    assert values["cron.database_name"] == "jobs"
    assert parameters(cluster_with())["shared_preload_libraries"] == "pg_stat_statements"


def test_libraries_of_new_extensions_are_tested_after_their_installation() -> None:
    name = "shared_preload_libraries"
    new = {name: "auto_explain,pgaudit,pg_cron", "work_mem": "8MB"}
    assert without_new_libraries(new, {name: "pgaudit"}, {name: "auto_explain"}) == {
        name: "auto_explain,pgaudit",
        "work_mem": "8MB",
    }
    assert without_new_libraries({name: "pgaudit"}, {}, {}) == {}
