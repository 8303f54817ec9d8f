using System.Data.Common;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>Builds the query for the rows after a position.</summary>
internal static class TableQuery
{
    private const string Time = "@milena_time";
    private const string Counter = "@milena_counter";

    /// <param name="from">The table or subquery for the FROM clause.</param>
    /// <param name="limit">Null for all rows.</param>
    public static DbCommand Create(
        DbConnection connection, Dialect dialect, SourceSettings settings, string from, IReadOnlyList<Column> columns, Cursor cursor,
        TablePosition position, int? limit)
    {
        var command = connection.CreateCommand();
        var text = new StringBuilder($"SELECT {string.Join(", ", columns.Select(dialect.Select))} FROM {from}");
        var counter = cursor.Counter is null ? null : dialect.Quote(cursor.Counter.Name);
        if (cursor.Times.Count > 0)
        {
            var time = cursor.Times.Count == 1 ? TimeOf(cursor.Times[0]) : $"COALESCE({string.Join(", ", cursor.Times.Select(TimeOf))})";
            var type = cursor.Times[0].Type;

            // Exclude the current time, because more rows may still get this timestamp. With a delay, use the earlier of local time and UTC: the
            // later one could be hours ahead of the column.
            text.Append(
                $" WHERE {time} < "
                + $"{dialect.Now(type, settings.Delay, settings.Clock.Zone, isEarly: settings.Delay > TimeSpan.Zero && !cursor.Times[0].IsTouched)}");
            if (position.Time is { } last)
            {
                if (cursor.Mode == ReadMode.TimestampIncrementing || (counter is not null && position.Counter is not null))
                {
                    text.Append($" AND ({time} > {Time} OR ({time} = {Time} AND {counter} > {Counter}))");
                    Add(Counter).Value = position.Counter ?? -1;
                }
                else
                {
                    text.Append($" AND {time} > {Time}");
                }

                var isMoment = dialect.Classify(TypeName.Parse(type)).Kind == ColumnKind.Moment;
                dialect.SetTime(Add(Time), isMoment ? last : settings.Clock.FromUtc(last), type);
            }

            text.Append($" ORDER BY {time}{(counter is null ? "" : ", " + counter)}");
        }
        else if (counter is not null)
        {
            text.Append(position.Counter is null ? $" WHERE {counter} IS NOT NULL" : $" WHERE {counter} > {Counter}");
            if (position.Counter is { } last)
            {
                Add(Counter).Value = last;
            }

            text.Append($" ORDER BY {counter}");
        }

        text.Append(limit is { } rows ? dialect.Limit(rows) : "");
        command.CommandText = settings.Suffix.Length == 0 ? text.ToString() : $"{text} {settings.Suffix}";
        dialect.Expect(command, columns);
        return command;

        string TimeOf(Column column) => dialect.TimeIn(dialect.Select(column));

        DbParameter Add(string name)
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = name;
            command.Parameters.Add(parameter);
            return parameter;
        }
    }

    /// <summary>Builds the query for the row with the highest counter up to a value. If there is none, it returns the table's last row.</summary>
    public static DbCommand CreateLookup(
        DbConnection connection, Dialect dialect, string from, IReadOnlyList<Column> columns, Column counter, long value)
    {
        var command = connection.CreateCommand();
        var (names, name) = (string.Join(", ", columns.Select(dialect.Select)), dialect.Quote(counter.Name));
        var wanted = $"COALESCE((SELECT MAX({name}) FROM {from} WHERE {name} <= {Counter}), (SELECT MAX({name}) FROM {from}))";
        command.CommandText = $"SELECT {names} FROM {from} WHERE {name} = {wanted}";
        var parameter = command.CreateParameter();
        (parameter.ParameterName, parameter.Value) = (Counter, value);
        command.Parameters.Add(parameter);
        dialect.Expect(command, columns);
        return command;
    }
}
