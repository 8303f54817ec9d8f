using System.Collections;
using System.Runtime.InteropServices;

namespace Milena.Sql.Limits;

/// <summary>Estimates the bytes that values take on the heap of a 64-bit process.</summary>
internal static class Sizes
{
    /// <summary>An entry of a hash table or list, with the space that the collection keeps for growing.</summary>
    public const int Entry = 48;

    /// <summary>The state of a simple aggregate function.</summary>
    public const int State = 64;

    /// <summary>A token, with its part of the syntax tree.</summary>
    public const int Token = 128;

    /// <summary>A compiled expression excluding its subexpressions, or a column of a planned source.</summary>
    public const int PlanNode = 384;

    /// <summary>A planned SELECT or source, without its expressions and columns.</summary>
    public const int PlanStep = 4096;

    /// <summary>
    /// Lists of up to this many values skip the size check, because even at their maximum length they total only about
    /// <see cref="MaxComputedBytes"/>.
    /// </summary>
    public const int FewValues = 8;

    /// <summary>
    /// The size limit for values that are computed together: a row, an array, a call's arguments, or a statement's
    /// constants.
    /// </summary>
    private const long MaxComputedBytes = 256 << 20;

    private const int ObjectHeader = 24;
    private const int Reference = 8;

    /// <summary>Adds a value's size to the running total in <paramref name="bytes"/>, and returns the value.</summary>
    /// <exception cref="SqlException">The total exceeds <see cref="MaxComputedBytes"/>.</exception>
    public static object? CountAgainstLimit(object? value, ref long bytes)
    {
        bytes += Of(value);
        if (bytes > MaxComputedBytes)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded,
                $"values that are computed together may take {MaxComputedBytes >> 20} MiB");
        }

        return value;
    }

    /// <summary>Whether all values of a type are small.</summary>
    public static bool IsFixed(SqlType type) =>
        type.IsNumber
        || type == SqlType.Boolean
        || type == SqlType.Timestamp
        || type == SqlType.Date
        || type == SqlType.Time;

    public static long Of(object? value) => value switch
    {
        null => 0,
        string text => ObjectHeader + (2L * text.Length),
        long or int or double or bool => ObjectHeader,
        decimal => ObjectHeader + Reference,
        object?[] row => Of(row),
        List<object?> items => Entry + MeasureItems(CollectionsMarshal.AsSpan(items)),
        byte[] bytes => ObjectHeader + bytes.Length,
        WideDecimal wide => Entry + ObjectHeader + wide.Unscaled.GetByteCount(),
        IDictionary<object, object?> map => (4 * Entry) + map.Sum(entry => Entry + Of(entry.Key) + Of(entry.Value)),
        IList items => Entry + ObjectHeader + items.Cast<object?>().Sum(item => Reference + Of(item)),
        _ => ObjectHeader + Reference,
    };

    public static long Of(object?[] row) => MeasureItems(row);

    private static long MeasureItems(ReadOnlySpan<object?> row)
    {
        var size = ObjectHeader + ((long)Reference * row.Length);
        foreach (var value in row)
        {
            size += Of(value);
        }

        return size;
    }
}
