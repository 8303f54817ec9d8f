using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>A row of a query's results.</summary>
public sealed class SqlRow
{
    private readonly JsonElement[] _values;

    internal SqlRow(IReadOnlyList<SqlColumn> columns, JsonElement[] values) => (Columns, _values) = (columns, values);

    /// <summary>The columns, in the order of the values.</summary>
    public IReadOnlyList<SqlColumn> Columns { get; }

    /// <summary>A value as the server's JSON has it.</summary>
    public JsonElement this[int index] => _values[index];

    /// <summary>The value of a column. Capitals do not matter.</summary>
    /// <typeparam name="T">
    /// Any type that the value fits: <c>long</c>, <c>string</c>, <c>decimal</c>, <c>DateTimeOffset</c> and so on; lists for ARRAY, dictionaries for MAP, and a type of one's own for STRUCT. Whatever may be null
    /// needs a type that can be.
    /// </typeparam>
    /// <exception cref="ArgumentException">There is no such column.</exception>
    /// <exception cref="InvalidCastException">The value is of another type.</exception>
    public T Get<T>(string column)
    {
        for (var i = 0; i < Columns.Count; i++)
        {
            if (Columns[i].Name.Equals(column, StringComparison.OrdinalIgnoreCase))
            {
                return Get<T>(i);
            }
        }

        throw new ArgumentException($"There is no column {column} among {string.Join(", ", Columns.Select(one => one.Name))}.", nameof(column));
    }

    /// <summary>The value at a place, from 0.</summary>
    /// <exception cref="InvalidCastException">The value is of another type.</exception>
    public T Get<T>(int index) => SqlValues.Read<T>(_values[index], Columns[index]);

    /// <summary>The row as an object: each column becomes the property of its name, whatever its capitals and underscores. A row of one column may become a single value.</summary>
    /// <exception cref="InvalidCastException">The columns do not fit the type.</exception>
    public T To<T>() => SqlValues.Read<T>(Columns, _values);

    /// <summary>For logs and debuggers.</summary>
    public override string ToString() => string.Join(", ", Columns.Zip(_values, (column, value) => $"{column.Name}={value.GetRawText()}"));
}
