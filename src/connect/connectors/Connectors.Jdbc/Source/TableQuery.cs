using System.Data.Common;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>Builds the query for the rows after a position.</summary>
internal static class TableQuery
{
    /// <param name="from">The table or subquery for the FROM clause.</param>
    /// <param name="isCatchUp">Whether to build the query of the cursor's <see cref="Cursor.CatchUp"/>.</param>
    /// <param name="settledCounter">See <see cref="SettledCounter.Value"/>.</param>
    /// <param name="limit">Null for all rows.</param>
    public static async Task<DbCommand> CreateAsync(
        DbConnection connection,
        Dialect dialect,
        SourceSettings settings,
        string from,
        IReadOnlyList<Column> columns,
        Cursor cursor,
        bool isCatchUp,
        TablePosition position,
        long? settledCounter,
        int? limit,
        CancellationToken cancellation)
    {
        var command = connection.CreateCommand();
        var parameters = new Parameters(dialect, command);
        var text = new StringBuilder($"SELECT {string.Join(", ", columns.Select(dialect.Select))} FROM {from}");
        var counter = cursor.Counter is null ? null : dialect.Quote(cursor.Counter.Name);
        if (isCatchUp && cursor.CatchUp!.ReadsNullTimes)
        {
            text.Append(" WHERE " + BuildNullTimeCondition(dialect, cursor));
            if (settings.Delay > TimeSpan.Zero)
            {
                AppendCounterBound(settledCounter);
            }

            text.Append(" AND " + BuildIncrementingClauses(position.NullTimeCounter));
        }
        else if (isCatchUp)
        {
            AppendCatchUpClauses();
        }
        else if (cursor.Times.Count > 0)
        {
            var time = BuildTimeExpression(dialect, cursor);
            AppendTimestampFilter(time, await BuildUpperTimeBoundAsync());
            text.Append($" ORDER BY {time}");
            if (counter is not null)
            {
                text.Append(", " + counter);
            }
        }
        else if (counter is not null)
        {
            text.Append(" WHERE " + BuildIncrementingClauses(position.Counter));
        }

        if (limit is { } rows)
        {
            text.Append(dialect.Limit(rows));
        }

        command.CommandText = settings.Suffix.Length == 0 ? text.ToString() : $"{text} {settings.Suffix}";
        dialect.Expect(command, columns);
        return command;

        void AppendCatchUpClauses()
        {
            text.Append($" WHERE ({dialect.HasNoTime(cursor.Times[0])}");
            if (!cursor.CountsApart)
            {
                text.Append(')');
                return;
            }

            if (position is { Time: { } last, Counter: not null })
            {
                text.Append($" OR NOT {BuildAfterCondition(dialect.TimeIn(cursor.Times[0]), last)}");
            }

            text.Append(')');
            if (position.Counter is { } first)
            {
                text.Append($" AND {counter} > {parameters.Add(first)}");
            }

            text.Append($" AND {counter} IS NOT NULL ORDER BY {counter}");
        }

        async Task<string?> BuildUpperTimeBoundAsync()
        {
            // With a delay, use the earlier of local time and UTC: the later one could be hours ahead of the column.
            var isEarly = settings.Delay > TimeSpan.Zero && !cursor.Times[0].IsTouched;
            var type = cursor.Times[0].Type;
            var zone = settings.Clock.Zone;
            if (await dialect.ReadNowAsync(connection, type, settings.Delay, zone, isEarly, cancellation) is { } now)
            {
                return AddTimeParameter(now);
            }

            return dialect.Now(type, settings.Delay, zone, isEarly);
        }

        void AppendTimestampFilter(string time, string? now)
        {
            // Exclude the current time, because more rows may still get this timestamp.
            text.Append($" WHERE {time} < {now}");
            if (position.Time is { } last)
            {
                text.Append($" AND {BuildAfterCondition(time, last)}");
            }

            if (position.Invalid is { } invalid && dialect.FormatTime(time) is { } formatted)
            {
                text.Append($" AND ({formatted} > {parameters.Add(invalid.Time)}");
                if (counter is not null && invalid.Counter is { } tie)
                {
                    text.Append(
                        $" OR ({formatted} = {parameters.Add(invalid.Time)} AND {counter} > {parameters.Add(tie)})");
                }

                text.Append(')');
            }

            if (cursor.CatchUp is { ReadsNullTimes: false })
            {
                text.Append($" AND NOT ({dialect.HasNoTime(cursor.Times[0])})");
            }

            // Exclude rows that were inserted after the last catch-up query. If they were read now, the next catch-up
            // would see new rows with timestamps before the position, and read them a second time.
            if (cursor.CountsApart)
            {
                AppendCounterBound(position.Counter);
            }
        }

        void AppendCounterBound(long? highest) =>
            text.Append(highest is { } end ? $" AND {counter} <= {parameters.Add(end)}" : " AND 1 = 0");

        string BuildIncrementingClauses(long? after)
        {
            var condition = after is { } last ? $"> {parameters.Add(last)}" : "IS NOT NULL";
            return $"{counter} {condition} ORDER BY {counter}";
        }

        string BuildAfterCondition(string time, WideTime last)
        {
            var isInstant = dialect.Classify(TypeName.Parse(cursor.Times[0].Type)).Kind == ColumnKind.Moment;
            var columnTime = isInstant ? last : settings.Clock.FromUtc(last);
            var tieBreaker = cursor.CountsApart ? position.TieBreaker : position.Counter;
            var hasTieBreaker = counter is not null && tieBreaker is not null;
            var laterTime = $"{time} > {AddTimeParameter(columnTime)}";
            if (cursor.Mode == ReadMode.TimestampIncrementing || hasTieBreaker)
            {
                var sameTime = $"{time} = {AddTimeParameter(columnTime)}";
                return $"({laterTime} OR ({sameTime} AND {counter} > {parameters.Add(tieBreaker ?? -1)}))";
            }

            return $"({laterTime})";
        }

        string AddTimeParameter(WideTime value) =>
            parameters.Add(parameter => dialect.SetTime(parameter, value, cursor.Times[0].Type));
    }

    /// <summary>
    /// Builds a query for the row with the highest counter that does not exceed the value. If there is no such row or
    /// no value, the query returns the table's last row.
    /// </summary>
    public static DbCommand CreateLookup(
        DbConnection connection,
        Dialect dialect,
        string from,
        IReadOnlyList<Column> columns,
        Column counter,
        long? value)
    {
        var command = connection.CreateCommand();
        var names = string.Join(", ", columns.Select(dialect.Select));
        var name = dialect.Quote(counter.Name);
        var highest = $"SELECT MAX({name}) FROM {from}";
        var targetCounterSql = $"({highest})";
        if (value is { } last)
        {
            var upperBound = new Parameters(dialect, command).Add(last);
            targetCounterSql = $"COALESCE(({highest} WHERE {name} <= {upperBound}), ({highest}))";
        }

        command.CommandText = $"SELECT {names} FROM {from} WHERE {name} = {targetCounterSql}";
        dialect.Expect(command, columns);
        return command;
    }

    public static string BuildNullTimeCondition(Dialect dialect, Cursor cursor) =>
        string.Join(" AND ", cursor.Times.Select(time => $"{dialect.TimeIn(time)} IS NULL"));

    private static string BuildTimeExpression(Dialect dialect, Cursor cursor)
    {
        if (cursor.Times.Count == 1)
        {
            return dialect.TimeIn(cursor.Times[0]);
        }

        return $"COALESCE({string.Join(", ", cursor.Times.Select(dialect.TimeIn))})";
    }
}
