using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Types;
using Milena.Sql.Views;

namespace Milena.Sql.Tests.Catalogs;

public sealed class MaterializedViewCatalogTests
{
    private static readonly Source View = new(
        "CITIES", IsTable: true, "cities", [new Column("CITY", SqlType.String)], [])
    {
        View = new ViewDefinition("SELECT DISTINCT city FROM orders"),
    };

    [Theory]
    [InlineData(PgSchemas.Catalog, "pg_class", "relkind", "m")]
    [InlineData(PgSchemas.Catalog, "pg_matviews", "definition", "SELECT DISTINCT city FROM orders")]
    [InlineData(PgSchemas.Catalog, "pg_tables", "tablename", null)]
    [InlineData(PgSchemas.Catalog, "pg_views", "viewname", null)]
    [InlineData(PgSchemas.Catalog, "pg_indexes", "tablename", null)]
    [InlineData(PgSchemas.Information, "tables", "table_name", null)]
    [InlineData(PgSchemas.Information, "columns", "table_name", null)]
    public async Task A_materialized_view_is_listed_where_PostgreSQL_lists_one(
        string schema, string name, string column, string? value)
    {
        var sources = new Catalog { Sources = new Dictionary<string, Source> { [View.Name] = View } };
        var table = SystemTable.All[(schema, name)];
        var rows = await new SystemRows(new PgCatalog(sources, new PlainSession(sources), new NoTopics()), table)
            .ReadAsync()
            .ToListAsync();
        var place = table.Columns.ToList().FindIndex(candidate => candidate.Name == column);
        Assert.Equal(value, rows.SingleOrDefault(row => row.Contains("cities"))?[place]);
    }

    [Fact]
    public void A_dump_exports_a_materialized_view_as_a_table_with_nullable_group_columns()
    {
        var relation = CatalogRelation.FromSource(oid: 1, "cities", View, isAlwaysTable: true);
        Assert.Equal(
            (true, false, 0, false),
            (relation.IsTable, relation.IsMaterialized, relation.KeyCount, relation.Columns[0].IsRequired));
    }

    private sealed class NoTopics : ICatalogHost
    {
        public ISchemaRegistry? Schemas => null;

        public bool MayRead(string topic) => true;

        public bool MayWrite(string topic) => true;

        public Task<IReadOnlyList<string>> ListTopicsAsync() => Task.FromResult<IReadOnlyList<string>>([]);

        public Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(IReadOnlyCollection<string> topics) =>
            throw new NotSupportedException();
    }
}
