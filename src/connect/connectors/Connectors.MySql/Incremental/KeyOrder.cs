namespace Milena.Connectors.MySql;

/// <summary>
/// Writes the SQL that pages through a table by its key. The server compares all keys, so its collations decide their
/// order.
/// </summary>
internal sealed class KeyOrder
{
    private readonly List<Column> _columns;

    private KeyOrder(List<Column> columns) => _columns = columns;

    /// <returns>
    /// Null unless the table has a key with an ordered index and with values that can be written exactly as SQL
    /// literals.
    /// </returns>
    public static KeyOrder? ForTable(TableDefinition table)
    {
        var columns = table.Key.Select(index => table.Columns[index]).ToList();
        var canPage = columns.Count > 0 && table.IsKeyOrdered && columns.TrueForAll(CanPage);
        return canPage ? new KeyOrder(columns) : null;
    }

    /// <exception cref="ConnectException">A user has changed the key in the offset.</exception>
    public string BuildClauses(ChunkQuery query)
    {
        if (query.After is { } stored && !IsValidKey(stored))
        {
            throw new ConnectException($"The offset's last key of {query.Table} does not fit the table's key.");
        }

        var after = query.After is null
            ? "TRUE"
            : BuildKeyComparison(query.After, index: 0, strictOperator: ">", lastOperator: ">");
        var upTo = query.UpTo is null
            ? "TRUE"
            : BuildKeyComparison(query.UpTo, index: 0, strictOperator: "<", lastOperator: "<=");
        var direction = query.IsDescending ? " DESC" : "";
        var order = _columns.Select(column => Session.Quote(column.Name) + direction);
        return $"WHERE {after} AND {upTo} ORDER BY {string.Join(", ", order)} LIMIT {query.MaxRows}";
    }

    /// <returns>Null if the values do not fit the key, because the table was altered since.</returns>
    public string? BuildEqualityCondition(string?[] key)
    {
        if (!IsValidKey(key))
        {
            return null;
        }

        return string.Join(" AND ", _columns.Select((_, index) => BuildColumnComparison(key, index, "=")));
    }

    /// <summary>
    /// Whether a key may differ from the stored bytes. A server can store bytes that are invalid in the character set,
    /// and those bytes are read as replacement characters.
    /// </summary>
    public bool MayBeLossy(string?[]? key)
    {
        foreach (var (column, value) in _columns.Zip(key ?? []))
        {
            var replacement = column.CharacterSet == "ascii" ? '?' : '\uFFFD';
            if (value is not null && value.Contains(replacement, StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    /// <inheritdoc cref="ListedTable.KeyOrder"/>
    public override string ToString() =>
        string.Join(',', _columns.Select(column => $"{column.Name} {column.Kind} {column.Length} {column.Collation}"));

    private static bool CanPage(Column column) => column.Kind switch
    {
        // Other character sets have characters that do not survive a round trip through Unicode.
        ColumnKind.Text => column.CharacterSet is ['u', 't', 'f', ..] or "ucs2" or "latin1" or "ascii",
        ColumnKind.Year => column.Length != 2,
        <= ColumnKind.BigInt or ColumnKind.Decimal or (>= ColumnKind.Date and <= ColumnKind.Timestamp) => true,
        var kind => kind is ColumnKind.Binary or ColumnKind.Uuid or ColumnKind.Inet4 or ColumnKind.Inet6,
    };

    /// <summary>
    /// Compares column by column, because MySQL and MariaDB do not use an index range scan for tuple comparisons.
    /// </summary>
    private string BuildKeyComparison(string?[] key, int index, string strictOperator, string lastOperator)
    {
        if (index == _columns.Count - 1)
        {
            return BuildColumnComparison(key, index, lastOperator);
        }

        var laterColumns = BuildKeyComparison(key, index + 1, strictOperator, lastOperator);
        return $"({BuildColumnComparison(key, index, strictOperator)} OR ({BuildColumnComparison(key, index, "=")} AND {laterColumns}))";
    }

    private string BuildColumnComparison(string?[] key, int index, string comparison) =>
        $"{Session.Quote(_columns[index].Name)} {comparison} {FormatLiteral(_columns[index], key[index])}";

    private bool IsValidKey(string?[] key) =>
        key.Length == _columns.Count && _columns.Zip(key, FormatLiteral).All(literal => literal is not null);

    private static string? FormatLiteral(Column column, string? value)
    {
        if (value is null)
        {
            return null;
        }

        if (column.Kind <= ColumnKind.Year)
        {
            var digits = value.TrimStart('-');
            var isNumber = digits.Length > 0 && digits.All(digit => char.IsAsciiDigit(digit) || digit == '.');
            return isNumber ? value : null;
        }

        if (column.Kind == ColumnKind.Binary)
        {
            return value.All(char.IsAsciiHexDigit) ? $"x'{value}'" : null;
        }

        return Session.FormatLiteral(value);
    }
}
