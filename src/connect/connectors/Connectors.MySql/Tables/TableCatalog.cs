using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.MySql;

/// <summary>Asks the server for its tables as they are now.</summary>
internal sealed partial class TableCatalog(Session session, MySqlSettings settings, bool isMariaDb)
{
    /// <summary>The tables that the lists let through, and on which the user has a right.</summary>
    public async Task<List<TableName>> ListAsync(CancellationToken cancellation)
    {
        // MariaDB would create each table of its catalog to learn its type.
        var rows = await session.QueryAsync(
            "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
            + "WHERE TABLE_SCHEMA <> 'information_schema' AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1, 2",
            cancellation);
        return [.. rows.Select(row => new TableName(row[0]!, row[1]!)).Where(settings.Has)];
    }

    /// <summary>Waits for the table's lock: a statement that changes the table is in the log a moment before the catalog shows its effect.</summary>
    /// <returns>False if there is no such table, or the user may not read it.</returns>
    public async Task<bool> WaitForAsync(TableName table, CancellationToken cancellation)
    {
        try
        {
            await session.QueryAsync($"SELECT 1 FROM {table.Quoted} LIMIT 0", cancellation);
            return true;
        }
        catch (ServerException e) when (e.Code is ServerException.UnknownTable or ServerException.UnknownDatabase or ServerException.TableDenied)
        {
            return false;
        }
    }

    /// <returns>Null if there is no such table, or the user may not read it.</returns>
    public async Task<TableDefinition?> DescribeAsync(TableName table, CancellationToken cancellation)
    {
        if (!await WaitForAsync(table, cancellation))
        {
            return null;
        }

        var where = $"WHERE TABLE_SCHEMA = {Session.Literal(table.Database)} AND TABLE_NAME = {Session.Literal(table.Name)}";
        if (isMariaDb
            && await session.QueryAsync($"SELECT TABLE_TYPE FROM information_schema.TABLES {where}", cancellation) is [["SYSTEM VERSIONED"]])
        {
            throw new ConnectException($"{table} is system-versioned, which is not supported: the log has its history as rows. Exclude the table.");
        }

        var rows = await session.QueryAsync(
            "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IS_NULLABLE, COALESCE(DATETIME_PRECISION, NUMERIC_PRECISION, 0), "
            + "COALESCE(NUMERIC_SCALE, 0), CHARACTER_SET_NAME, COLUMN_DEFAULT, EXTRA, COLUMN_KEY, COLLATION_NAME "
            + $"FROM information_schema.COLUMNS {where} ORDER BY ORDINAL_POSITION",
            cancellation);
        // 1 not unique, 2 name, 3 place in the index, 4 column, 5 direction, 7 length of a prefix, 10 type.
        // Unlike the catalog, it keeps the server's order of the indexes.
        var parts = await session.QueryAsync($"SHOW INDEX FROM {table.Quoted}", cancellation);
        var indexes = parts.Where(row => row[1] == "0");
        // Without a primary key, the server marks the columns of the first unique index that can take its place.
        var marked = rows.Where(row => row[9] == "PRI").Select(row => row[0]).ToHashSet();
        var key = indexes.GroupBy(row => row[2], row => row[4]).OrderBy(index => index.Key != "PRIMARY").FirstOrDefault(marked.SetEquals);
        // MariaDB's index pads a CHAR with blanks, also where its comparisons do not. Each puts 'a' on another side of 'a\t'.
        var hasUnpaddedChar = rows.Exists(
            row => row is [_, "char", .., "PRI", { } collation] && collation.Contains("_nopad_", StringComparison.Ordinal));
        return new TableDefinition(
            [.. rows.Select(row => ColumnOf(table, row))], [.. key?.Select(name => rows.FindIndex(row => row[0] == name)) ?? []])
        {
            // MariaDB adds a hash for each long unique key, and MySQL the value of each expression in an index.
            MaxHiddenColumns = isMariaDb ? indexes.Count(row => row[3] == "1" && row[10] == "HASH") : parts.Count(row => row[4] is null),
            IsKeyOrdered = !hasUnpaddedChar && parts.Where(row => row[2] == key?.Key).ToList() is var own
                && own.TrueForAll(row => row[5] == own[0][5] && row[7] is null && row[10] != "HASH"),
        };
    }

    /// <summary>Finds the given tables whose rows a cascading foreign key deletes or changes.</summary>
    public async Task<List<TableName>> FindCascadingAsync(IReadOnlyCollection<TableName> tables, CancellationToken cancellation)
    {
        var cascading = new List<TableName>();
        foreach (var database in tables.Select(table => table.Database).Distinct())
        {
            // MariaDB shows the rules of foreign keys in its catalog only to users who may write.
            var children = await session.QueryAsync(
                "SELECT DISTINCT TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE "
                + $"WHERE TABLE_SCHEMA = {Session.Literal(database)} AND REFERENCED_TABLE_NAME IS NOT NULL",
                cancellation);
            foreach (var child in children.Select(row => new TableName(database, row[0]!)).Where(settings.Has))
            {
                if (await CascadesAsync(child, cancellation))
                {
                    cascading.Add(child);
                }
            }
        }

        return cascading;
    }

    private async Task<bool> CascadesAsync(TableName table, CancellationToken cancellation)
    {
        try
        {
            return Cascade().IsMatch((await session.QueryAsync($"SHOW CREATE TABLE {table.Quoted}", cancellation))[0][1]!);
        }
        catch (ServerException e) when (e.Code is ServerException.TableDenied)
        {
            // The user may read only some columns, so the rule is unknown.
            return true;
        }
    }

    private Column ColumnOf(TableName table, string?[] row)
    {
        var kind = KindOf(row[1]!) ?? throw new ConnectException($"{table}.{row[0]} has the unsupported type {row[1]}.");
        var declared = row[2]!;
        var column = new Column(row[0]!, kind, row[3] == "YES")
        {
            IsUnsigned = kind < ColumnKind.Year && declared.Contains("unsigned", StringComparison.Ordinal),
            Length = declared == "year(2)" ? 2 : int.Parse(row[4]!, CultureInfo.InvariantCulture),
            Scale = int.Parse(row[5]!, CultureInfo.InvariantCulture),
            IsWideFloat = kind == ColumnKind.Float && declared.Contains(',', StringComparison.Ordinal),
            CharacterSet = row[6] ?? CharacterSets.Binary,
            Collation = row[10],
            Labels = [.. Quoted().Matches(declared).Select(match => Unquote(match.Value))],
            HasAmbiguousLabels = row[6] is "utf8mb4" or "utf16" or "utf16le" or "utf32" or "gb18030",
        };
        var value = row[7] is { } written ? DefaultOf(column, written, row[8] ?? "") : null;
        return column with { Default = value is null || column.IsInvalidDate(value) ? null : value };
    }

    /// <summary>MariaDB writes a default as SQL does. MySQL writes the bare value, and marks expressions.</summary>
    private string? DefaultOf(Column column, string written, string extra) => column.Kind switch
    {
        ColumnKind.DateTime or ColumnKind.Timestamp when written.StartsWith("current_timestamp", StringComparison.OrdinalIgnoreCase) =>
            "1970-01-01 00:00:00",
        ColumnKind.Year when column.Length == 2 => null,
        ColumnKind.Bit when written is ['b', '\'', .. var bits, '\''] => $"{Convert.ToUInt64(bits, 2):X16}"[^((column.Length + 7) / 8 * 2)..],
        _ when column.IsBytes || extra.Contains("DEFAULT_GENERATED", StringComparison.Ordinal) => null,
        _ when !isMariaDb => written,
        _ when Quoted().Match(written).Length == written.Length => Unquote(written),
        <= ColumnKind.Year when double.TryParse(written, CultureInfo.InvariantCulture, out _) => written,
        _ => null,
    };

    private static string Unquote(string text) =>
        Escape().Replace(text[1..^1], match => match.Value[1] switch { '0' => "\0", 'n' => "\n", 'r' => "\r", 'Z' => "\x1A", var same => $"{same}" });

    private static ColumnKind? KindOf(string type) => type switch
    {
        "char" or "varchar" or "tinytext" or "mediumtext" or "longtext" => ColumnKind.Text,
        "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => ColumnKind.Binary,
        "linestring" or "polygon" or "multipoint" or "multilinestring" or "multipolygon" or "geometrycollection" or "geomcollection" =>
            ColumnKind.Geometry,
        _ => Enum.TryParse<ColumnKind>(type, ignoreCase: true, out var kind) ? kind : null,
    };

    [GeneratedRegex(@"'(?:[^'\\]|''|\\.)*'", RegexOptions.Singleline)]
    private static partial Regex Quoted();

    [GeneratedRegex(@"''|\\.", RegexOptions.Singleline)]
    private static partial Regex Escape();

    [GeneratedRegex(" ON (DELETE|UPDATE) (CASCADE|SET NULL)")]
    private static partial Regex Cascade();
}
