using System.Data.Common;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>Builds the query for the rows after a position.</summary>
internal static class TableQuery
{
    /// <param name="from">The table or subquery for the FROM clause.</param>
    /// <param name="isCatchUp">Whether to build the query of the cursor's <see cref="Cursor.CatchUp"/>.</param>
    /// <param name="limit">Null for all rows.</param>
    public static async Task<DbCommand> CreateAsync(
        DbConnection connection, Dialect dialect, SourceSettings settings, string from, IReadOnlyList<Column> columns, Cursor cursor,
        bool isCatchUp, TablePosition position, int? limit, CancellationToken cancellation)
    {
        var command = connection.CreateCommand();
        var parameters = new Parameters(dialect, command);
        var text = new StringBuilder($"SELECT {string.Join(", ", columns.Select(dialect.Select))} FROM {from}");
        var counter = cursor.Counter is null ? null : dialect.Quote(cursor.Counter.Name);
        if (isCatchUp)
        {
            text.Append($" WHERE ({dialect.HasNoTime(cursor.Times[0])}");
            if (!cursor.CountsApart)
            {
                text.Append(')');
            }
            else
            {
                text.Append(position is { Time: { } last, Counter: not null } ? $" OR NOT {After(dialect.TimeIn(cursor.Times[0]), last)})" : ")");
                text.Append(position.Counter is { } first ? $" AND {counter} > {parameters.Add(first)}" : "");
                text.Append($" AND {counter} IS NOT NULL ORDER BY {counter}");
            }
        }
        else if (cursor.Times.Count > 0)
        {
            var time = cursor.Times.Count == 1
                ? dialect.TimeIn(cursor.Times[0])
                : $"COALESCE({string.Join(", ", cursor.Times.Select(dialect.TimeIn))})";
            var type = cursor.Times[0].Type;

            // Exclude the current time, because more rows may still get this timestamp. With a delay, use the earlier of local time and UTC: the
            // later one could be hours ahead of the column.
            var isEarly = settings.Delay > TimeSpan.Zero && !cursor.Times[0].IsTouched;
            var now = await dialect.ReadNowAsync(connection, type, settings.Delay, settings.Clock.Zone, isEarly, cancellation) is { } read
                ? Add(read)
                : dialect.Now(type, settings.Delay, settings.Clock.Zone, isEarly);
            text.Append($" WHERE {time} < {now}");
            text.Append(position.Time is { } last ? $" AND {After(time, last)}" : "");
            if (position.Invalid is { } invalid && dialect.FormatTime(time) is { } formatted)
            {
                text.Append($" AND ({formatted} > {parameters.Add(invalid.Time)}");
                text.Append(counter is not null && invalid.Counter is { } tie
                    ? $" OR ({formatted} = {parameters.Add(invalid.Time)} AND {counter} > {parameters.Add(tie)}))"
                    : ")");
            }

            text.Append(cursor.CatchUp is null ? "" : $" AND NOT ({dialect.HasNoTime(cursor.Times[0])})");

            // Newer rows wait for the next catch-up. Otherwise it would find them behind the position, and read them a second time.
            text.Append(!cursor.CountsApart ? "" : position.Counter is { } end ? $" AND {counter} <= {parameters.Add(end)}" : " AND 1 = 0");
            text.Append($" ORDER BY {time}{(counter is null ? "" : ", " + counter)}");
        }
        else if (counter is not null)
        {
            text.Append(position.Counter is { } last ? $" WHERE {counter} > {parameters.Add(last)}" : $" WHERE {counter} IS NOT NULL");
            text.Append($" ORDER BY {counter}");
        }

        text.Append(limit is { } rows ? dialect.Limit(rows) : "");
        command.CommandText = settings.Suffix.Length == 0 ? text.ToString() : $"{text} {settings.Suffix}";
        dialect.Expect(command, columns);
        return command;

        string After(string time, WideTime last)
        {
            var shown = dialect.Classify(TypeName.Parse(cursor.Times[0].Type)).Kind == ColumnKind.Moment ? last : settings.Clock.FromUtc(last);
            var tieBreaker = cursor.CountsApart ? position.TieBreaker : position.Counter;
            return cursor.Mode == ReadMode.TimestampIncrementing || (counter is not null && tieBreaker is not null)
                ? $"({time} > {Add(shown)} OR ({time} = {Add(shown)} AND {counter} > {parameters.Add(tieBreaker ?? -1)}))"
                : $"({time} > {Add(shown)})";
        }

        string Add(WideTime value) => parameters.Add(parameter => dialect.SetTime(parameter, value, cursor.Times[0].Type));
    }

    /// <summary>Builds the query for the row with the highest counter up to a value. Otherwise it returns the table's last row.</summary>
    public static DbCommand CreateLookup(
        DbConnection connection, Dialect dialect, string from, IReadOnlyList<Column> columns, Column counter, long? value)
    {
        var command = connection.CreateCommand();
        var names = string.Join(", ", columns.Select(dialect.Select));
        var name = dialect.Quote(counter.Name);
        var highest = $"SELECT MAX({name}) FROM {from}";
        var wanted = value is { } last
            ? $"COALESCE(({highest} WHERE {name} <= {new Parameters(dialect, command).Add(last)}), ({highest}))"
            : $"({highest})";
        command.CommandText = $"SELECT {names} FROM {from} WHERE {name} = {wanted}";
        dialect.Expect(command, columns);
        return command;
    }
}
