using System.Collections;

namespace Milena.Sql.Formats;

/// <summary>Rejects the timestamps whose numbers have another unit than their <see cref="Encodings"/> say.</summary>
/// <remarks>
/// A CDC source changes the unit when the database changes a column's precision, and a record without a schema does not
/// show that. The size of the number does: in another unit, a time of our age is near 1970 or beyond the year 11,000.
/// </remarks>
internal static class TimestampCheck
{
    // The distances from 1970, in microseconds, at which a number shows its unit: about 10 to 230 years.
    private const double MinMicros = 3e14;
    private const double MaxMicros = 7.3e15;

    private const string OtherUnit = "its number has another unit than is declared, as after ALTER TABLE";

    private static readonly long[] Units =
        [TimeCount.Nanosecond, TimeCount.Microsecond, TimeCount.Millisecond, TimeCount.Day];

    /// <returns>The unit in nanoseconds; null if the number is a time of our age in none of them.</returns>
    public static long? FindUnit(double number)
    {
        foreach (var unit in Units)
        {
            if (Math.Abs(number) * unit / TimeCount.Microsecond is >= MinMicros and <= MaxMicros)
            {
                return unit;
            }
        }

        return null;
    }

    /// <summary>Creates the check of a stored row, which throws a <see cref="ChangeException"/>.</summary>
    /// <param name="columns">With a <see cref="TimeCount"/> for each time that is not in milliseconds.</param>
    /// <returns>Null if the row has no timestamps.</returns>
    public static Action<object>? Create(IEnumerable<Column> columns)
    {
        var checks = columns.Select((column, index) => (Index: index, Check: Create(column.Name, column.Type)))
            .Where(field => field.Check is not null)
            .ToArray();
        return checks.Length == 0 ? null : CheckFields;

        void CheckFields(object row)
        {
            foreach (var (index, check) in checks)
            {
                if (((object?[])row)[index] is { } value)
                {
                    check!(value);
                }
            }
        }
    }

    private static Action<object>? Create(string path, SqlType type) => type switch
    {
        StructType parent =>
            Create(parent.Fields.Select(field => new Column(Encodings.JoinPath(path, field.Name), field.Type))),
        ArrayType array => ForEachItem(Create(path, array.Item), items => (IEnumerable)items),
        MapType map => ForEachItem(Create(path, map.Value), entries => ((IDictionary<object, object?>)entries).Values),
        TimeCount count when count.Meaning == SqlType.Timestamp => value => Check(path, (long)value, count.UnitNanos),
        _ when type == SqlType.Timestamp => value => Check(path, (long)value, TimeCount.Millisecond),
        _ => null,
    };

    private static Action<object>? ForEachItem(Action<object>? check, Func<object, IEnumerable> listItems)
    {
        return check is null ? null : CheckItems;

        void CheckItems(object collection)
        {
            foreach (var item in listItems(collection).OfType<object>())
            {
                check(item);
            }
        }
    }

    private static void Check(string path, long number, long declaredUnit)
    {
        if (FindUnit(number) is not { } unit || unit == declaredUnit)
        {
            return;
        }

        // A birthday may well be near 1970. Unlike a misread time, it is a whole hour.
        var isWholeHour = number % (TimeCount.Day / 24 / declaredUnit) == 0;
        if (unit < declaredUnit || !isWholeHour)
        {
            throw new ChangeException(OtherUnit, path);
        }
    }
}
