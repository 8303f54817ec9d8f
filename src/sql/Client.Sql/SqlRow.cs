using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>A row of a query's results.</summary>
public sealed class SqlRow
{
    private readonly JsonElement[] _values;

    internal SqlRow(IReadOnlyList<SqlColumn> columns, JsonElement[] values)
    {
        Columns = columns;
        _values = values;
    }

    /// <summary>The columns, in the order of the values.</summary>
    public IReadOnlyList<SqlColumn> Columns { get; }

    /// <summary>
    /// Whether the row was deleted from its table. Only its key columns have values then. See
    /// <see cref="SqlClient.OpenChangesAsync"/>.
    /// </summary>
    public bool IsDeleted { get; internal init; }

    /// <summary>A value as the server sent it in JSON.</summary>
    public JsonElement this[int index] => _values[index];

    /// <summary>The value of a column. The name is case-insensitive.</summary>
    /// <typeparam name="T">
    /// Any type that the value fits: <c>long</c>, <c>string</c>, <c>decimal</c>, <c>DateTimeOffset</c> and so on; lists
    /// for ARRAY, dictionaries for MAP, and your own type for STRUCT. A value that may be null needs a nullable type.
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

        throw new ArgumentException(
            $"There is no column {column} among {string.Join(", ", Columns.Select(sqlColumn => sqlColumn.Name))}.",
            nameof(column));
    }

    /// <summary>The value at a zero-based index.</summary>
    /// <exception cref="InvalidCastException">The value is of another type.</exception>
    public T Get<T>(int index) => SqlValues.ReadColumn<T>(_values[index], Columns[index]);

    /// <summary>
    /// The row as an object: each column sets the property with its name, ignoring case and underscores. A row with one
    /// column can also be read as a single value.
    /// </summary>
    /// <exception cref="InvalidCastException">The columns do not fit the type.</exception>
    public T To<T>() => SqlValues.ReadRow<T>(Columns, _values);

    /// <summary>For logs and debuggers.</summary>
    public override string ToString() =>
        string.Join(", ", Columns.Zip(_values, (column, value) => $"{column.Name}={value.GetRawText()}"));
}
