namespace Milena.Connectors.Jdbc;

/// <summary>The columns by which new rows of a table are found.</summary>
/// <param name="Counter">
/// The incrementing column. With <see cref="ReadMode.Timestamp"/> it only orders rows with the same timestamp, and is the table's primary key if that
/// is a single integer.
/// </param>
/// <param name="Times">The timestamp columns. The first that is not null in a row is used.</param>
internal sealed record Cursor(ReadMode Mode, Column? Counter, IReadOnlyList<Column> Times)
{
    private static readonly Cursor Bulk = new(ReadMode.Bulk, null, []);

    private static readonly HashSet<string> NamesOfChange =
    [
        "updated", "updatedat", "updatedon", "updatetime", "updatets", "lastupdate", "lastupdated", "lastupdatedat", "updatedate", "dateupdated",
        "modified", "modifiedat", "modifiedon", "modifytime", "lastmodified", "lastmodifiedat", "modifieddate", "datemodified",
        "changedat", "lastchanged", "lastchange",
    ];

    private static readonly HashSet<string> CreationTimeNames =
        ["created", "createdat", "createdon", "createtime", "createdate", "createddate", "datecreated", "insertedat"];

    /// <summary>Whether a position identifies a single row, so that a query can continue right after it.</summary>
    public bool IsExact => Counter is not null;

    /// <summary>
    /// Set if rows may have no time. Then a catch-up query before the query by time reads the rows that the latter cannot find: with a counter, the
    /// new rows whose time is null or behind the position; in bulk mode, all rows without a time.
    /// </summary>
    public Cursor? CatchUp { get; private init; }

    /// <summary>Whether the counter's position is tracked separately from the timestamp's.</summary>
    public bool CountsApart => CatchUp is { IsExact: true };

    /// <param name="choice">A message for the user about the automatically chosen mode, or about nullable columns; null if there is none.</param>
    /// <exception cref="ConfigException">The table has no such column.</exception>
    public static Cursor Choose(SourceSettings settings, Dialect dialect, string table, IReadOnlyList<Column> columns, out string? choice)
    {
        var counterName = ColumnMappings.Find(settings.Config, SourceConfig.CounterMapping, table)?[0]
            ?? NullIfEmpty(settings.Config.Find(SourceConfig.Counter));
        var timeNames = ColumnMappings.Find(settings.Config, SourceConfig.TimesMapping, table)
            ?? [.. settings.Config.GetList(SourceConfig.Times).Where(name => name.Length > 0)];
        var key = columns.Where(column => column.IsKey).ToList() is [var only] && IsWhole(only) ? only : null;
        var counter = counterName is null ? columns.FirstOrDefault(column => column.IsAutoIncrement) : Find(counterName);
        IReadOnlyList<Column> times = timeNames.Count == 0 ? GuessTimes() : [.. timeNames.Select(Find)];
        if (times.FirstOrDefault(column => !dialect.IsTime(dialect.Classify(TypeName.Parse(column.Type)).Kind)) is { } other)
        {
            throw new ConfigException($"The column {other.Name} of {table} is {other.Type}, and {SourceConfig.Times} needs a time.");
        }

        (choice, times) = (null, dialect.Align(times));
        var mode = settings.Mode;
        var needsCatchUp = mode is null && timeNames.Count == 0 && times is [{ IsNullable: true }];
        if (mode is null)
        {
            // If the user named columns, only those decide the mode.
            var hasCounter = counterName is not null || (timeNames.Count == 0 && counter is not null);
            var hasTimes = timeNames.Count > 0 || (counterName is null && times.Count > 0);
            // Without a counter, a new row with an old time would never be found. Only a column that the database sets is trusted then.
            hasTimes &= !needsCatchUp || hasCounter || times[0].IsTouched;
            mode = (hasCounter, hasTimes) switch
            {
                (true, true) => ReadMode.TimestampIncrementing,
                (true, false) => ReadMode.Incrementing,
                (false, true) => ReadMode.Timestamp,
                _ => ReadMode.Bulk,
            };
            var unseen = $"Deleted rows are not found, nor are changes that leave {Names(times)} as it is or give it an old time.";
            choice = mode switch
            {
                ReadMode.TimestampIncrementing =>
                    $"New and changed rows of {table} are found by {Names(times)} and {counter!.Name} (mode=timestamp+incrementing). {unseen}",
                ReadMode.Incrementing => $"New rows of {table} are found by {counter!.Name} (mode=incrementing); changed and deleted rows are not.",
                ReadMode.Timestamp => $"New and changed rows of {table} are found by {Names(times)} (mode=timestamp). {unseen}",
                _ => $"{table} has no column that tells new rows, so it is read whole {settings.BulkIntervalText} (mode=bulk). "
                    + "Deleted rows are not found.",
            };
            if (!hasTimes && times.Count > 0)
            {
                choice += $" If every change sets {times[0].Name}, name it in {SourceConfig.Times}.";
            }
        }

        switch (mode)
        {
            case ReadMode.Bulk:
                return Bulk;
            case ReadMode.Incrementing or ReadMode.TimestampIncrementing when (counter ??= key) is null:
                throw new ConfigException($"{table} has no column that counts up by itself: name one in {SourceConfig.Counter}.");
            case ReadMode.Timestamp or ReadMode.TimestampIncrementing when times.Count == 0:
                throw new ConfigException($"{table} has no column that looks like the time of the last change: name one in {SourceConfig.Times}.");
        }

        var cursor = mode switch
        {
            ReadMode.Incrementing => new Cursor(ReadMode.Incrementing, counter, []),
            ReadMode.Timestamp => new Cursor(ReadMode.Timestamp, key, times),
            _ => new Cursor(ReadMode.TimestampIncrementing, counter, times),
        };
        if (needsCatchUp && cursor.Times.Count > 0)
        {
            cursor = cursor with { CatchUp = mode == ReadMode.Timestamp ? Bulk : new Cursor(ReadMode.Incrementing, counter, []) };
            choice += mode == ReadMode.Timestamp
                ? $" Rows without a value in {Names(times)} are all read {settings.BulkIntervalText}."
                : $" Rows without a value in {Names(times)} are read once, when they are new.";
        }

        if ((cursor.Mode != ReadMode.Timestamp && cursor.Counter!.IsNullable)
            || (!needsCatchUp && cursor.Times.Count > 0 && cursor.Times.All(column => column.IsNullable)))
        {
            var columnsWithNulls = Names([.. cursor.Times, .. cursor.Mode == ReadMode.Timestamp ? [] : new[] { cursor.Counter! }]);
            var problem = $"Rows of {table} without a value in {columnsWithNulls} are never read.";
            if (settings.Config.Find(SourceConfig.NonNull) is "True")
            {
                throw new ConfigException($"{problem} Set {SourceConfig.NonNull}=false to read the others.");
            }

            choice = $"{choice} {problem}".Trim();
        }

        return cursor;

        Column Find(string name) =>
            columns.FirstOrDefault(column => column.Name == name)
            ?? columns.FirstOrDefault(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new ConfigException($"{table} has no column '{name}'. It has {Names(columns)}.");

        bool IsWhole(Column column) =>
            dialect.Classify(TypeName.Parse(column.Type)).Kind is ColumnKind.Int8 or ColumnKind.Int16 or ColumnKind.Int32 or ColumnKind.Int64;

        IReadOnlyList<Column> GuessTimes()
        {
            var all = columns
                .Where(column => dialect.Classify(TypeName.Parse(column.Type)).Kind is ColumnKind.Timestamp or ColumnKind.Moment)
                .ToList();
            if ((all.FirstOrDefault(column => column.IsTouched)
                ?? all.FirstOrDefault(column => NamesOfChange.Contains(Plain(column.Name)))) is not { } changed)
            {
                return [];
            }

            // Some applications leave this column null until the first update. Fall back on the creation time for such rows.
            return !changed.IsNullable ? [changed]
                : all.FirstOrDefault(column => !column.IsNullable && CreationTimeNames.Contains(Plain(column.Name))) is { } born ? [changed, born]
                : [changed];
        }
    }

    private static string Plain(string name) => name.Replace("_", "").ToLowerInvariant();

    private static string Names(IEnumerable<Column> columns) => string.Join(", ", columns.Select(column => column.Name));

    private static string? NullIfEmpty(string? text) => string.IsNullOrWhiteSpace(text) ? null : text;
}

/// <summary>Parses settings that map table patterns to columns: <c>shop\.orders:[updated_at|created_at],.*:id</c>.</summary>
internal static class ColumnMappings
{
    /// <returns>Null if no pattern matches the table.</returns>
    public static IReadOnlyList<string>? Find(ConfigValues config, string setting, string table)
    {
        foreach (var mapping in config.GetList(setting).Where(text => text.Length > 0))
        {
            var colon = mapping.LastIndexOf(':');
            if (colon <= 0)
            {
                throw new ConfigException(setting, mapping, "Expected pattern:column");
            }

            if (TableFilter.Compile(mapping[..colon]).IsMatch(table))
            {
                return mapping[(colon + 1)..].Trim('[', ']').Split('|', StringSplitOptions.TrimEntries);
            }
        }

        return null;
    }
}
