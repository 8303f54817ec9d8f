using System.Collections;
using System.Globalization;
using System.Text;
using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Reads one column of a captured table from the rows or keys of one schema.</summary>
internal sealed class CapturedField
{
    /// <summary>What CDC sources write for a large value that an update has not changed.</summary>
    private const string Placeholder = "__debezium_unavailable_value";

    private static readonly byte[] PlaceholderBytes = Encoding.UTF8.GetBytes(Placeholder);

    private readonly Column _column;
    private readonly bool _isExact;
    private readonly int _index;
    private readonly Func<object, object?>? _convert;

    /// <param name="column">With its exact type.</param>
    /// <param name="isExact">Whether the reader has PostgreSQL's dialect. Otherwise it gets the record type.</param>
    public CapturedField(DataType row, Column column, bool isExact)
    {
        _column = column;
        _isExact = isExact;
        _index = row.Fields.ToList().FindIndex(field => PostgresViews.ToStoredName(field.Name) == column.Name);
        _convert = _index < 0 ? null : CapturedTypes.FindConverter(row.Fields[_index].Type, column.Type);
    }

    /// <exception cref="ChangeException">The fields have no value that the column holds.</exception>
    public object? Read(object?[] fields)
    {
        if (_index < 0)
        {
            throw new ChangeException("the database's table had no such column when it was written", _column.Name);
        }

        if (fields[_index] is not { } stored)
        {
            return null;
        }

        if (IsPlaceholder(stored))
        {
            throw new ChangeException("the database has not sent a large value that did not change", _column.Name);
        }

        var value = ConvertValue(stored);
        return _isExact ? value : PostgresViews.Instance.RecordValueOf(value, _column.Type);
    }

    private static bool IsPlaceholder(object value) => value switch
    {
        string text => text == Placeholder,
        byte[] bytes => bytes.AsSpan().SequenceEqual(PlaceholderBytes),
        IList { Count: 1 } items => items[0] is { } only && IsPlaceholder(only),
        IList items => items.Count == Placeholder.Length && Placeholder.Zip(items.Cast<object?>()).All(IsCharacterCode),
        _ => false,
    };

    private static bool IsCharacterCode((char Letter, object? Item) pair) =>
        pair.Item is int or long or float or double
        && Convert.ToDouble(pair.Item, CultureInfo.InvariantCulture) == pair.Letter;

    private object? ConvertValue(object stored)
    {
        if (_convert is null)
        {
            throw new ChangeException(
                $"the database's column did not have the type {FormatType()} when it was written", _column.Name);
        }

        try
        {
            return _convert(stored);
        }
        catch (Exception e)
            when (FieldException.IsCausedByValue(e) || e is SqlException { State: not SqlError.OutOfMemory })
        {
            throw new ChangeException($"its value does not fit the type {FormatType()}", _column.Name, e);
        }
    }

    private string FormatType() =>
        _column.Type is DecimalType digits && digits != PgTypes.Numeric
            ? $"numeric({digits.Precision},{digits.Scale})"
            : PgTypes.Display(_column.Type);
}
