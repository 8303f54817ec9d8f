using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// Produces the rows of a system table. Tables that describe features Milena does not have are empty.
/// </summary>
internal sealed class SystemRows(PgCatalog catalog, SystemTable table)
{
    private readonly List<Func<CatalogRelation, bool>> _conditions = [];

    /// <summary>
    /// Pushes down an equality filter on a column, so that topics excluded by the filter are not sampled.
    /// </summary>
    /// <param name="value">Evaluates the value to compare with, in the column's type.</param>
    public void Narrow(string column, Func<object?> value)
    {
        Func<CatalogRelation, object>? getColumnValue = column switch
        {
            "attrelid" => relation => relation.Oid,
            "table_schema" => relation => relation.Schema,
            "table_name" => relation => relation.Name,
            _ => null,
        };
        if (getColumnValue is not null)
        {
            _conditions.Add(relation => getColumnValue(relation).Equals(value()));
        }
    }

    public async IAsyncEnumerable<object?[]> ReadAsync()
    {
        var name = table.Relation.Name;
        var rows = name switch
        {
            "pg_attribute" => RelationRows.Attributes(await catalog.DescribeAsync(await ListMatchingRelationsAsync()))
                .Concat(RelationRows.IndexAttributes(catalog)),
            "pg_class" => RelationRows.Classes(catalog, await catalog.ListAsync()),
            "pg_description" => RelationRows.Descriptions(catalog, await catalog.ListAsync()),
            "pg_views" => RelationRows.Views(await catalog.ListAsync()),
            "pg_tables" => RelationRows.Tables(await catalog.ListAsync()),
            "milena_queries" => (await catalog.Host.ListQueriesAsync()).Select(query => query.ToCells()),
            "columns" =>
                InformationRows.Columns(catalog, await catalog.DescribeAsync(await ListMatchingRelationsAsync())),
            "tables" => InformationRows.Tables(catalog, await catalog.ListAsync()),
            "views" => InformationRows.Views(catalog, await catalog.ListAsync()),
            "table_privileges" or "role_table_grants" => InformationRows.Privileges(catalog, await catalog.ListAsync()),
            "column_privileges" or "role_column_grants" =>
                InformationRows.ColumnPrivileges(
                    catalog, await catalog.DescribeAsync(await ListMatchingRelationsAsync())),
            _ => GetRowsWithoutListingTopics(name),
        };
        foreach (var cells in rows)
        {
            yield return table.CreateRow(cells);
        }
    }

    private IEnumerable<Cells> GetRowsWithoutListingTopics(string name) => name switch
    {
        "pg_type" => TypeRows.Types(),
        "pg_range" => TypeRows.Ranges(),
        "pg_proc" => Routines.Rows(),
        "pg_matviews" => RelationRows.MaterializedViews(catalog),
        "pg_index" => catalog.TablesWithPrimaryKey.Select(RelationRows.Index),
        "pg_indexes" => catalog.TablesWithPrimaryKey.Select(RelationRows.IndexByName),
        "pg_constraint" => catalog.TablesWithPrimaryKey.Select(table => RelationRows.Constraint(catalog, table))
            .Concat(ConstraintRows.Checks(catalog)),
        "pg_attrdef" => ConstraintRows.Defaults(catalog),
        "pg_rewrite" => ConstraintRows.Rules(catalog),
        "pg_depend" => ConstraintRows.Dependencies(catalog),
        "check_constraints" => InformationRows.Checks(catalog),
        "pg_stat_user_tables" or "pg_stat_all_tables" or "pg_statio_user_tables" or "pg_statio_all_tables"
            or "pg_stat_xact_user_tables"
            or "pg_stat_xact_all_tables" =>
                catalog.Sources.Where(relation => !relation.IsView).Select(RelationRows.Statistics),
        "pg_stat_user_indexes" or "pg_stat_all_indexes" or "pg_statio_user_indexes" or "pg_statio_all_indexes" =>
            catalog.TablesWithPrimaryKey.Select(RelationRows.IndexStatistics),
        "information_schema_catalog_name" => [[("catalog_name", catalog.Session.Database)]],
        "enabled_roles" => [[("role_name", catalog.Session.User)]],
        "collations" => InformationRows.Collations(catalog),
        "constraint_table_usage" => InformationRows.KeyTables(catalog),
        "schemata" => InformationRows.Schemas(catalog),
        "character_sets" => InformationRows.CharacterSets(catalog),
        "table_constraints" => InformationRows.Constraints(catalog),
        "key_column_usage" => InformationRows.KeyColumns(catalog, withPosition: true),
        "constraint_column_usage" => InformationRows.KeyColumns(catalog, withPosition: false),
        _ => ServerRows.GetRows(name, catalog),
    };

    private async Task<IReadOnlyList<CatalogRelation>> ListMatchingRelationsAsync()
    {
        var relations = await catalog.ListAsync();
        return [.. relations.Where(relation => _conditions.TrueForAll(condition => condition(relation)))];
    }
}
