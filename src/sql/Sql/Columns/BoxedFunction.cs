using System.Text.RegularExpressions;
using Milena.Sql.Analysis;

namespace Milena.Sql.Columns;

/// <summary>
/// Evaluates a pure expression for a batch by calling the row-by-row evaluator on boxed values. If the expression reads
/// only one dictionary-encoded column, it is evaluated once per dictionary entry.
/// </summary>
/// <param name="columns">The indexes of the columns that the expression reads.</param>
/// <param name="defaultLayout">The layout of the result if all its values are null.</param>
internal sealed class BoxedFunction(Compiled compiled, int[] columns, Layout defaultLayout)
{
    /// <summary>
    /// If the results of a batch exceed this size, the batch is processed row by row instead, which keeps only one
    /// result in memory at a time.
    /// </summary>
    public const int MaxResultBytes = 512 << 10;

    private const long NotEvaluated = -1;

    /// <returns>
    /// False if the expression or a subexpression fails. The error is reported later by row-by-row evaluation, if the
    /// query reaches that row.
    /// </returns>
    public static bool TryEvaluate(Compiled compiled, object?[] row, out object? value)
    {
        try
        {
            value = compiled.Evaluate(row);
            return RowProblems.TakeFailure(row, null) is null;
        }
        catch (Exception e)
            when (e is SqlException or ArithmeticException or FormatException or ArgumentException
                or InvalidCastException
                or RegexMatchTimeoutException)
        {
            value = null;
            return false;
        }
    }

    /// <inheritdoc cref="VectorFunction"/>
    public ColumnVector? Evaluate(ColumnBatch batch)
    {
        var row = new object?[batch.Columns.Length];
        var results = new List<object>();
        var indexes = batch.Rent();
        var dictionaryColumn = FindSingleDictionaryColumn(batch);

        // Results are cached by dictionary code. The slot after the last code is for null.
        var nullSlot = dictionaryColumn?.Dictionary!.Length ?? 0;
        var resultsByCode = batch.Scratch.Rent(nullSlot + 1);
        resultsByCode.AsSpan(0, nullSlot + 1).Fill(NotEvaluated);
        var bytes = 0L;
        for (var index = 0; index < batch.Count; index++)
        {
            var code = dictionaryColumn?.Codes[index] ?? Layout.Null;
            ref var result = ref resultsByCode[code == Layout.Null ? nullSlot : code];
            if (dictionaryColumn is null || result == NotEvaluated)
            {
                foreach (var columnIndex in columns)
                {
                    row[columnIndex] = batch.Columns[columnIndex]?[index];
                }

                if (!TryEvaluate(compiled, row, out var value))
                {
                    return null;
                }

                bytes += Sizes.Of(value);
                if (bytes > MaxResultBytes)
                {
                    return null;
                }

                if (value is null)
                {
                    result = Layout.Null;
                }
                else
                {
                    result = results.Count;
                    results.Add(value);
                }
            }

            indexes[index] = result;
        }

        batch.Scratch.ReserveValueBytes(bytes);
        return ColumnVector.Of(results, indexes, batch.Count, defaultLayout, batch.Scratch);
    }

    /// <returns>Null unless the expression reads exactly one column, and that is dictionary-encoded.</returns>
    private ColumnVector? FindSingleDictionaryColumn(ColumnBatch batch)
    {
        if (columns.Length != 1)
        {
            return null;
        }

        var column = batch.Columns[columns[0]];
        return column?.Dictionary is null ? null : column;
    }
}
