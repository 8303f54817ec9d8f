using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.MySql;

/// <summary>Reads the current table definitions from the server's catalog.</summary>
internal sealed partial class TableCatalog(Session session, MySqlSettings settings, bool isMariaDb)
{
    /// <summary>
    /// Lists the tables that match the include and exclude lists, and on which the user has any privilege.
    /// </summary>
    public async Task<List<TableName>> ListAsync(CancellationToken cancellation)
    {
        // Exclude information_schema: MariaDB would materialize each of its tables just to determine the table type.
        var rows = await session.QueryAsync(
            "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
            + "WHERE TABLE_SCHEMA <> 'information_schema' AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1, 2",
            cancellation);
        return [.. rows.Select(row => new TableName(row[0]!, row[1]!)).Where(settings.IsCaptured)];
    }

    /// <summary>
    /// Waits for running DDL on the table by acquiring its metadata lock. DDL appears in the binlog shortly before the
    /// catalog reflects it.
    /// </summary>
    /// <returns>False if there is no such table, or the user may not read it.</returns>
    public async Task<bool> WaitForAsync(TableName table, CancellationToken cancellation)
    {
        try
        {
            await session.QueryAsync($"SELECT 1 FROM {table.Quoted} LIMIT 0", cancellation);
            return true;
        }
        catch (ServerException e)
            when (e.Code is ServerException.UnknownTable or ServerException.UnknownDatabase
                or ServerException.TableDenied)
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

        var where = $"WHERE TABLE_SCHEMA = {Session.FormatLiteral(table.Database)} AND TABLE_NAME = {Session.FormatLiteral(table.Name)}";
        if (isMariaDb)
        {
            switch (await session.QueryAsync($"SELECT TABLE_TYPE FROM information_schema.TABLES {where}", cancellation))
            {
                case [] or [["SEQUENCE"]]:
                    return null;
                case [["SYSTEM VERSIONED"]]:
                    throw new ConnectException(
                        $"{table} is system-versioned, which is not supported: the log has its history as rows. "
                        + "Exclude the table.");
            }
        }

        var rows = await session.QueryAsync(
            "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IS_NULLABLE, COALESCE(DATETIME_PRECISION, NUMERIC_PRECISION, 0), "
            + "COALESCE(NUMERIC_SCALE, 0), CHARACTER_SET_NAME, COLUMN_DEFAULT, EXTRA, COLUMN_KEY, COLLATION_NAME "
            + $"FROM information_schema.COLUMNS {where} ORDER BY ORDINAL_POSITION",
            cancellation);
        // Unlike the catalog, SHOW INDEX keeps the server's order of the indexes.
        var indexRows = await session.QueryAsync($"SHOW INDEX FROM {table.Quoted}", cancellation);
        return CreateDefinition(
            table, rows.ConvertAll(row => new ColumnRow(row)), indexRows.ConvertAll(row => new IndexPart(row)));
    }

    /// <summary>Finds when a table was created, in whole seconds. ALTER TABLE may renew that time.</summary>
    /// <returns>Null unless the table uses InnoDB. Writes can change the time of other engines.</returns>
    public async Task<string?> FindCreationTimeAsync(TableName table, CancellationToken cancellation)
    {
        var rows = await session.QueryAsync(
            "SELECT CREATE_TIME FROM information_schema.TABLES "
            + $"WHERE TABLE_SCHEMA = {Session.FormatLiteral(table.Database)} "
            + $"AND TABLE_NAME = {Session.FormatLiteral(table.Name)} AND ENGINE = 'InnoDB'",
            cancellation);
        return rows.FirstOrDefault()?[0];
    }

    /// <summary>Finds the given tables whose rows a cascading foreign key deletes or changes.</summary>
    public async Task<List<TableName>> FindCascadingAsync(
        IReadOnlyCollection<TableName> tables, CancellationToken cancellation)
    {
        var cascading = new List<TableName>();
        foreach (var database in tables.Select(table => table.Database).Distinct())
        {
            // MariaDB shows the rules of foreign keys in its catalog only to users who may write.
            var children = await session.QueryAsync(
                "SELECT DISTINCT TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE "
                + $"WHERE TABLE_SCHEMA = {Session.FormatLiteral(database)} AND REFERENCED_TABLE_NAME IS NOT NULL",
                cancellation);
            foreach (var child in children.Select(row => new TableName(database, row[0]!)).Where(settings.IsCaptured))
            {
                if (await HasCascadingForeignKeyAsync(child, cancellation))
                {
                    cascading.Add(child);
                }
            }
        }

        return cascading;
    }

    private async Task<bool> HasCascadingForeignKeyAsync(TableName table, CancellationToken cancellation)
    {
        try
        {
            var rows = await session.QueryAsync($"SHOW CREATE TABLE {table.Quoted}", cancellation);
            return Cascade().IsMatch(rows[0][1]!);
        }
        catch (ServerException e) when (e.Code is ServerException.TableDenied)
        {
            // The user may read only some columns and cannot see the foreign key's rule. Assume that it cascades.
            return true;
        }
    }

    private TableDefinition CreateDefinition(TableName table, List<ColumnRow> rows, List<IndexPart> indexParts)
    {
        // Without a primary key, the server marks the columns of the first unique index that can take its place.
        var keyRows = rows.FindAll(row => row.IsKey);
        var keyNames = keyRows.Select(row => row.Name).ToHashSet<string?>();
        var keyIndex = indexParts
            .Where(part => part.IsUnique)
            .GroupBy(part => part.IndexName, part => part.ColumnName)
            .OrderBy(index => index.Key != "PRIMARY")
            .FirstOrDefault(keyNames.SetEquals);
        var keyParts = indexParts.FindAll(part => part.IndexName == keyIndex?.Key);
        var isSorted =
            keyParts.TrueForAll(part => part.Direction == keyParts[0].Direction && !part.IsPrefix && !part.IsHash);

        // With a NO PAD collation, MariaDB pads CHAR values with spaces in the index but not in comparisons. The index
        // and the comparisons then disagree on whether 'a' sorts before 'a\t'.
        var hasUnpaddedChar = keyRows.Exists(
            row => row.DataType == "char" && row.Collation?.Contains("_nopad_", StringComparison.Ordinal) == true);
        var columns = rows.ConvertAll(row => CreateColumn(table, row));
        var keyOrdinals = keyIndex?.Select(name => rows.FindIndex(row => row.Name == name)) ?? [];
        return new TableDefinition(columns, [.. keyOrdinals])
        {
            MaxHiddenColumns = CountHiddenColumns(indexParts),
            IsKeyOrdered = isSorted && !hasUnpaddedChar,
        };
    }

    /// <summary>MariaDB adds a hash for each long unique key, and MySQL the value of each indexed expression.</summary>
    private int CountHiddenColumns(List<IndexPart> indexParts)
    {
        if (isMariaDb)
        {
            return indexParts.Count(part => part.IsUnique && part.IsFirst && part.IsHash);
        }

        return indexParts.Count(part => part.ColumnName is null);
    }

    private Column CreateColumn(TableName table, ColumnRow row)
    {
        var kind = FindColumnKind(row.DataType)
            ?? throw new ConnectException($"{table}.{row.Name} has the unsupported type {row.DataType}.");
        var declared = row.DeclaredType;
        var column = new Column(row.Name, kind, row.IsNullable)
        {
            IsUnsigned = kind < ColumnKind.Year && declared.Contains("unsigned", StringComparison.Ordinal),
            Length = declared == "year(2)" ? 2 : row.Precision,
            Scale = row.Scale,
            IsWideFloat = kind == ColumnKind.Float && declared.Contains(',', StringComparison.Ordinal),
            CharacterSet = row.CharacterSet ?? CharacterSets.Binary,
            Collation = row.Collation,
            Labels = [.. Quoted().Matches(declared).Select(match => Unquote(match.Value))],
            HasAmbiguousLabels = row.CharacterSet is "utf8mb4" or "utf16" or "utf16le" or "utf32" or "gb18030",
        };
        var defaultValue = row.Default is null ? null : ParseDefault(column, row.Default, row.Extra);
        if (defaultValue is null || column.IsInvalidDate(defaultValue))
        {
            return column;
        }

        return column with { Default = defaultValue };
    }

    /// <summary>
    /// Parses a constant default. MariaDB reports it as an SQL literal; MySQL reports the unquoted value, and flags
    /// expressions in EXTRA.
    /// </summary>
    private string? ParseDefault(Column column, string written, string extra) => column.Kind switch
    {
        ColumnKind.DateTime or ColumnKind.Timestamp
            when written.StartsWith("current_timestamp", StringComparison.OrdinalIgnoreCase) =>
            "1970-01-01 00:00:00",
        ColumnKind.Year when column.Length == 2 => null,
        ColumnKind.Bit when written is ['b', '\'', .. var bits, '\''] => ConvertBitsToHex(bits, column.Length),
        _ when column.IsBytes || extra.Contains("DEFAULT_GENERATED", StringComparison.Ordinal) => null,
        _ when !isMariaDb => written,
        _ when Quoted().Match(written).Length == written.Length => Unquote(written),
        <= ColumnKind.Year when double.TryParse(written, CultureInfo.InvariantCulture, out _) => written,
        _ => null,
    };

    private static string ConvertBitsToHex(string bits, int bitCount)
    {
        var byteCount = (bitCount + 7) / 8;
        var hex = $"{Convert.ToUInt64(bits, 2):X16}";
        return hex[^(byteCount * 2)..];
    }

    private static string Unquote(string text) => Escape().Replace(text[1..^1], Unescape);

    private static string Unescape(Match escape) => escape.Value[1] switch
    {
        '0' => "\0",
        'n' => "\n",
        'r' => "\r",
        'Z' => "\x1A",
        var literal => $"{literal}",
    };

    private static ColumnKind? FindColumnKind(string type) => type switch
    {
        "char" or "varchar" or "tinytext" or "mediumtext" or "longtext" => ColumnKind.Text,
        "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => ColumnKind.Binary,
        "linestring" or "polygon" or "multipoint" or "multilinestring" or "multipolygon" or "geometrycollection"
            or "geomcollection" =>
            ColumnKind.Geometry,
        _ => Enum.TryParse<ColumnKind>(type, ignoreCase: true, out var kind) ? kind : null,
    };

    /// <summary>Matches a single-quoted SQL string.</summary>
    [GeneratedRegex(@"'(?:[^'\\]|''|\\.)*'", RegexOptions.Singleline)]
    private static partial Regex Quoted();

    [GeneratedRegex(@"''|\\.", RegexOptions.Singleline)]
    private static partial Regex Escape();

    [GeneratedRegex(" ON (DELETE|UPDATE) (CASCADE|SET NULL)")]
    private static partial Regex Cascade();

    /// <summary>A row of the query for a table's columns.</summary>
    private sealed class ColumnRow(string?[] values)
    {
        public string Name => values[0]!;

        public string DataType => values[1]!;

        public string DeclaredType => values[2]!;

        public bool IsNullable => values[3] == "YES";

        public int Precision => int.Parse(values[4]!, CultureInfo.InvariantCulture);

        public int Scale => int.Parse(values[5]!, CultureInfo.InvariantCulture);

        public string? CharacterSet => values[6];

        public string? Default => values[7];

        public string Extra => values[8] ?? "";

        public bool IsKey => values[9] == "PRI";

        public string? Collation => values[10];
    }

    /// <summary>A row of SHOW INDEX: one column or expression of an index.</summary>
    private sealed class IndexPart(string?[] values)
    {
        public bool IsUnique => values[1] == "0";

        public string? IndexName => values[2];

        public bool IsFirst => values[3] == "1";

        public string? ColumnName => values[4];

        public string? Direction => values[5];

        public bool IsPrefix => values[7] is not null;

        public bool IsHash => values[10] == "HASH";
    }
}
