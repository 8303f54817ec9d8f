namespace Milena.Connectors.Jdbc;

/// <summary>The columns by which new rows of a table are found.</summary>
/// <param name="Counter">
/// The incrementing column. With <see cref="ReadMode.Timestamp"/> it only orders rows with the same timestamp, and is
/// the table's primary key if that is a single integer.
/// </param>
/// <param name="Times">The timestamp columns. The first that is not null in a row is used.</param>
internal sealed record Cursor(ReadMode Mode, Column? Counter, IReadOnlyList<Column> Times)
{
    private static readonly Cursor Bulk = new(ReadMode.Bulk, Counter: null, Times: []);

    private static readonly HashSet<string> UpdateTimeNames =
    [
        "updated", "updatedat", "updatedon", "updatetime", "updatets", "lastupdate", "lastupdated", "lastupdatedat",
        "updatedate", "dateupdated",
        "modified", "modifiedat", "modifiedon", "modifytime", "lastmodified", "lastmodifiedat", "modifieddate",
        "datemodified",
        "changedat", "lastchanged", "lastchange",
    ];

    private static readonly HashSet<string> CreationTimeNames =
        ["created", "createdat", "createdon", "createtime", "createdate", "createddate", "datecreated", "insertedat"];

    /// <summary>Whether a position identifies a single row, so that a query can continue right after it.</summary>
    public bool IsExact => Counter is not null;

    /// <summary>
    /// The cursor of the catch-up query, set only if the timestamp column is nullable. That query runs before the
    /// timestamp query and reads the rows which the timestamp query would miss. With an incrementing column, these are
    /// the new rows whose timestamp is null or older than the current position. Without one, they are all rows that
    /// have no timestamp.
    /// </summary>
    public Cursor? CatchUp { get; private init; }

    /// <summary>
    /// Whether this is the catch-up cursor for a mode or timestamp column that the user has chosen. It reads only rows
    /// whose timestamp is null, and leaves the timestamp query and its part of the offset as they are.
    /// </summary>
    public bool ReadsNullTimes { get; private init; }

    /// <summary>Whether the counter's position is tracked separately from the timestamp's.</summary>
    public bool CountsApart => CatchUp is { IsExact: true, ReadsNullTimes: false };

    public bool MissesNullTimes => CatchUp is null && Times.Count > 0 && Times.All(column => column.IsNullable);

    /// <param name="choice">
    /// A message for the user about the automatically chosen mode, or about nullable columns; null if there is none.
    /// </param>
    /// <exception cref="ConfigException">The table has no such column.</exception>
    public static Cursor Choose(
        SourceSettings settings, Dialect dialect, string table, IReadOnlyList<Column> columns, out string? choice)
    {
        var counterName = ColumnMappings.Find(settings.Config, SourceConfig.IncrementingColumnMapping, table)?[0]
            ?? NullIfEmpty(settings.Config.Find(SourceConfig.IncrementingColumn));
        var timeNames = ColumnMappings.Find(settings.Config, SourceConfig.TimestampColumnsMapping, table)
            ?? [.. settings.Config.GetList(SourceConfig.TimestampColumns).Where(name => name.Length > 0)];
        var key = FindIntegerKey(dialect, columns);
        var counter = counterName is null
            ? columns.FirstOrDefault(column => column.IsAutoIncrement)
            : GetColumn(counterName);
        IReadOnlyList<Column> times = timeNames.Count == 0
            ? GuessTimeColumns(dialect, columns)
            : [.. timeNames.Select(GetColumn)];
        if (times.FirstOrDefault(column => !dialect.IsTime(GetKind(dialect, column))) is { } nonTimeColumn)
        {
            throw new ConfigException(
                $"The column {nonTimeColumn.Name} of {table} is {nonTimeColumn.Type}, and {SourceConfig.TimestampColumns} needs a time.");
        }

        times = dialect.Align(times);
        choice = null;
        var needsCatchUp = settings.Mode is null && timeNames.Count == 0 && times is [{ IsNullable: true }];
        if (settings.Mode is not { } mode)
        {
            // If the user named columns, only those decide the mode.
            var hasNamedColumns = counterName is not null || timeNames.Count > 0;
            var hasCounter = hasNamedColumns ? counterName is not null : counter is not null;
            var hasTimes = hasNamedColumns ? timeNames.Count > 0 : times.Count > 0;

            // Without an incrementing column, a new row with an old timestamp would never be found. In that case, rely
            // on the timestamp column only if the database sets it automatically.
            if (needsCatchUp && !hasCounter && !times[0].IsTouched)
            {
                hasTimes = false;
            }

            mode = ChooseMode(hasCounter, hasTimes);
            choice = DescribeMode(settings, table, mode, counter, times);
            if (!hasTimes && times.Count > 0)
            {
                choice += $" If every change sets {times[0].Name}, name it in {SourceConfig.TimestampColumns}.";
            }
        }

        if (DescribeIgnoredSettings(settings, table, mode) is { } ignored)
        {
            choice = $"{choice} {ignored}".Trim();
        }

        if (mode == ReadMode.Bulk)
        {
            return Bulk;
        }

        var cursor = CreateIncremental(table, mode, counter ?? key, key, times);
        if (needsCatchUp && mode == ReadMode.Timestamp)
        {
            cursor = cursor with { CatchUp = Bulk };
            choice += $" Rows without a value in {JoinNames(times)} are all read {settings.BulkIntervalText}.";
        }
        else if (needsCatchUp && mode == ReadMode.TimestampIncrementing)
        {
            cursor = cursor with { CatchUp = new Cursor(ReadMode.Incrementing, cursor.Counter, []) };
            choice += $" Rows without a value in {JoinNames(times)} are read once, when they are new.";
        }
        else if (cursor is { MissesNullTimes: true, IsExact: true } && settings.ExpectsNullTimes)
        {
            var catchUp = new Cursor(ReadMode.Incrementing, cursor.Counter, []) { ReadsNullTimes = true };
            cursor = cursor with { CatchUp = catchUp };
            var how = $"read once, if {cursor.Counter!.Name} counts up";
            choice = $"{choice} Rows of {table} without a value in {JoinNames(times)} are {how}.".Trim();
        }

        if (cursor.FindNullProblem(table) is { } problem)
        {
            if (settings.Config.Find(SourceConfig.NonNull) is "True")
            {
                throw new ConfigException($"{problem} Set {SourceConfig.NonNull}=false to read the others.");
            }

            choice = $"{choice} {problem}".Trim();
        }

        return cursor;

        Column GetColumn(string name) =>
            columns.FirstOrDefault(column => column.Name == name)
            ?? columns.FirstOrDefault(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new ConfigException($"{table} has no column '{name}'. It has {JoinNames(columns)}.");
    }

    private static string? DescribeIgnoredSettings(SourceSettings settings, string table, ReadMode mode)
    {
        string[] timeSettings = [SourceConfig.Delay, SourceConfig.InitialTimestamp];
        var ignored = timeSettings.Where(name => settings.Config.Find(name) is not (null or "0")).ToList();
        if (ignored.Count == 0 || mode is ReadMode.Timestamp or ReadMode.TimestampIncrementing)
        {
            return null;
        }

        return $"{table} is not read by time, so these settings have no effect: {string.Join(", ", ignored)}.";
    }

    private static ReadMode ChooseMode(bool hasCounter, bool hasTimes)
    {
        if (hasCounter)
        {
            return hasTimes ? ReadMode.TimestampIncrementing : ReadMode.Incrementing;
        }

        return hasTimes ? ReadMode.Timestamp : ReadMode.Bulk;
    }

    private static string DescribeMode(
        SourceSettings settings, string table, ReadMode mode, Column? counter, IReadOnlyList<Column> times)
    {
        var limits = $"Deleted rows are not found, nor are changes that leave {JoinNames(times)} as it is or give it an old time.";
        return mode switch
        {
            ReadMode.TimestampIncrementing =>
                $"New and changed rows of {table} are found by {JoinNames(times)} and {counter!.Name} (mode=timestamp+incrementing). {limits}",
            ReadMode.Incrementing => $"New rows of {table} are found by {counter!.Name} (mode=incrementing); changed and deleted rows are not.",
            ReadMode.Timestamp =>
                $"New and changed rows of {table} are found by {JoinNames(times)} (mode=timestamp). {limits}",
            _ => $"{table} has no column that tells new rows, so it is read whole {settings.BulkIntervalText} (mode=bulk). "
                + "Deleted rows are not found.",
        };
    }

    private static Cursor CreateIncremental(
        string table, ReadMode mode, Column? counter, Column? key, IReadOnlyList<Column> times)
    {
        if (mode is ReadMode.Incrementing or ReadMode.TimestampIncrementing && counter is null)
        {
            throw new ConfigException(
                $"{table} has no column that counts up by itself: name one in {SourceConfig.IncrementingColumn}.");
        }

        if (mode is ReadMode.Timestamp or ReadMode.TimestampIncrementing && times.Count == 0)
        {
            throw new ConfigException(
                $"{table} has no column that looks like the time of the last change: name one in {SourceConfig.TimestampColumns}.");
        }

        return mode switch
        {
            ReadMode.Incrementing => new Cursor(ReadMode.Incrementing, counter, []),
            ReadMode.Timestamp => new Cursor(ReadMode.Timestamp, key, times),
            _ => new Cursor(ReadMode.TimestampIncrementing, counter, times),
        };
    }

    /// <returns>A message if this cursor misses rows with nulls in its columns; otherwise null.</returns>
    private string? FindNullProblem(string table)
    {
        List<Column> columns = MissesNullTimes ? [.. Times] : [];
        if (Mode != ReadMode.Timestamp && Counter!.IsNullable)
        {
            columns.Add(Counter);
        }

        return columns.Count == 0 ? null : $"Rows of {table} without a value in {JoinNames(columns)} are never read.";
    }

    /// <returns>The primary key if it is a single integer column; otherwise null.</returns>
    private static Column? FindIntegerKey(Dialect dialect, IReadOnlyList<Column> columns)
    {
        if (columns.Where(column => column.IsKey).ToList() is not [var key])
        {
            return null;
        }

        var isInteger =
            GetKind(dialect, key) is ColumnKind.Int8 or ColumnKind.Int16 or ColumnKind.Int32 or ColumnKind.Int64;
        return isInteger ? key : null;
    }

    private static IReadOnlyList<Column> GuessTimeColumns(Dialect dialect, IReadOnlyList<Column> columns)
    {
        var candidates = columns.Where(column => GetKind(dialect, column) is ColumnKind.Timestamp or ColumnKind.Moment)
            .ToList();
        var updateTime = candidates.Find(column => column.IsTouched)
            ?? candidates.Find(column => UpdateTimeNames.Contains(NormalizeName(column.Name)));
        if (updateTime is null)
        {
            return [];
        }

        if (!updateTime.IsNullable)
        {
            return [updateTime];
        }

        // Some applications leave this column null until the first update. Fall back on the creation time for such
        // rows.
        var creationTime = candidates.Find(
            column => !column.IsNullable && CreationTimeNames.Contains(NormalizeName(column.Name)));
        return creationTime is null ? [updateTime] : [updateTime, creationTime];
    }

    private static ColumnKind GetKind(Dialect dialect, Column column) =>
        dialect.Classify(TypeName.Parse(column.Type)).Kind;

    private static string NormalizeName(string name) => name.Replace("_", "").ToLowerInvariant();

    private static string JoinNames(IEnumerable<Column> columns) =>
        string.Join(", ", columns.Select(column => column.Name));

    private static string? NullIfEmpty(string? text) => string.IsNullOrWhiteSpace(text) ? null : text;
}

/// <summary>
/// Parses settings that map table patterns to columns: <c>shop\.orders:[updated_at|created_at],.*:id</c>.
/// </summary>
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
