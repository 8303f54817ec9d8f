using System.Globalization;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>A table of pg_catalog or information_schema, as SystemTables.txt defines it.</summary>
internal sealed class SystemTable
{
    /// <summary>The transaction ID that PostgreSQL gives to rows that are visible to every transaction.</summary>
    private const long FrozenTransactionId = 2;

    private readonly Dictionary<string, int> _positions;
    private readonly object?[] _defaults;

    /// <param name="entry"><c>schema.name oid column:type …</c>, with <c>!</c> after a required column.</param>
    private SystemTable(string entry)
    {
        var words = entry.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var name = words[0].Split('.');
        var columns = words.Skip(2).Select(ParseColumn).ToList();
        Relation = new CatalogRelation(long.Parse(words[1], CultureInfo.InvariantCulture), name[0], name[1])
        {
            // PostgreSQL's own tables have required columns, and its views have none.
            IsTable = columns.Exists(column => column.IsRequired),
            Columns = columns,
        };
        _positions = columns.Index().ToDictionary(column => column.Item.Name, column => column.Index);
        var defaults = columns.ConvertAll(column => column.IsRequired ? GetDefaultValue(column.Type) : null);
        if (Relation.IsTable)
        {
            Columns = [.. columns, new("tableoid", PgTypes.Oid), new("xmin", PgTypes.Xid)];
            _defaults = [.. defaults, Relation.Oid, FrozenTransactionId];
        }
        else
        {
            Columns = columns;
            _defaults = [.. defaults];
        }
    }

    public static IReadOnlyDictionary<(string Schema, string Name), SystemTable> All { get; } =
        DefinitionFile.ReadEntries("SystemTables.txt").Select(entry => new SystemTable(entry))
            .ToDictionary(table => (table.Relation.Schema, table.Relation.Name));

    public CatalogRelation Relation { get; }

    /// <summary>
    /// The columns of <see cref="Relation"/>, followed by the system columns that <c>SELECT *</c> omits.
    /// </summary>
    public IReadOnlyList<CatalogColumn> Columns { get; }

    public static long OidOf(string name) => All[(PgSchemas.Catalog, name)].Relation.Oid;

    /// <summary>A row with these values. The other columns have their defaults.</summary>
    public object?[] CreateRow((string Column, object? Value)[] cells)
    {
        var row = (object?[])_defaults.Clone();
        foreach (var (column, value) in cells)
        {
            row[_positions[column]] = value;
        }

        return row;
    }

    private static CatalogColumn ParseColumn(string definition)
    {
        var parts = definition.Split(':');
        var type = DefinitionFile.ParseType(parts[1].TrimEnd('!'));
        return new CatalogColumn(parts[0], type) { IsRequired = parts[1].EndsWith('!') };
    }

    private static object? GetDefaultValue(SqlType type) => PgOids.Of(type) switch
    {
        { Name: "bool" } => false,
        { Name: "int2" or "int4" } => 0,
        { Name: "float4" } => 0d,
        // Type categories: N is numeric, A array, S string, Z internal.
        { Category: 'N' } => 0L,
        { Category: 'A' } => new List<object?>(),
        { Category: 'S' or 'Z' } => "",
        _ => null,
    };
}
