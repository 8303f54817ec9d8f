using System.Globalization;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>A table of pg_catalog or information_schema, as SystemTables.txt defines it.</summary>
internal sealed class SystemTable
{
    /// <summary>The number that PostgreSQL has for the transaction of a row that every transaction sees.</summary>
    private const long Frozen = 2;

    private readonly Dictionary<string, int> _positions;
    private readonly object?[] _defaults;

    private SystemTable(string entry)
    {
        var words = entry.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var name = words[0].Split('.');
        var columns = words.Skip(2).Select(word => word.Split(':'))
            .Select(parts => new CatalogColumn(parts[0], DefinitionFile.TypeOf(parts[1].TrimEnd('!'))) { IsRequired = parts[1][^1] == '!' })
            .ToList();
        Relation = new CatalogRelation(long.Parse(words[1], CultureInfo.InvariantCulture), name[0], name[1])
        {
            // PostgreSQL's own tables have required columns, and its views have none.
            IsTable = columns.Exists(column => column.IsRequired),
            Columns = columns,
        };
        _positions = columns.Index().ToDictionary(column => column.Item.Name, column => column.Index);
        (CatalogColumn Column, object Value)[] hidden =
            Relation.IsTable ? [(new("tableoid", PgTypes.Oid), Relation.Oid), (new("xmin", PgTypes.Xid), Frozen)] : [];
        Columns = [.. columns, .. hidden.Select(item => item.Column)];
        _defaults = [.. columns.Select(column => column.IsRequired ? DefaultOf(column.Type) : null), .. hidden.Select(item => item.Value)];
    }

    public static IReadOnlyDictionary<(string Schema, string Name), SystemTable> All { get; } =
        DefinitionFile.Entries("SystemTables.txt").Select(entry => new SystemTable(entry))
            .ToDictionary(table => (table.Relation.Schema, table.Relation.Name));

    public CatalogRelation Relation { get; }

    /// <summary>The columns of <see cref="Relation"/>, and then those that a star leaves out.</summary>
    public IReadOnlyList<CatalogColumn> Columns { get; }

    public static long OidOf(string name) => All[(PgSchemas.Catalog, name)].Relation.Oid;

    /// <summary>A row with these values. The other columns have their defaults.</summary>
    public object?[] RowOf((string Column, object? Value)[] cells)
    {
        var row = (object?[])_defaults.Clone();
        foreach (var (column, value) in cells)
        {
            row[_positions[column]] = value;
        }

        return row;
    }

    private static object? DefaultOf(SqlType type) => PgOids.Of(type) switch
    {
        { Name: "bool" } => false,
        { Name: "int2" or "int4" } => 0,
        { Name: "float4" } => 0d,
        { Category: 'N' } => 0L,
        { Category: 'A' } => new List<object?>(),
        { Category: 'S' or 'Z' } => "",
        _ => null,
    };
}
