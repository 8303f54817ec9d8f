using System.Buffers;
using Milena.Client;
using Milena.Sql.Analysis;

namespace Milena.Sql.Execution;

/// <summary>Serializes the rows of a replacing query with the columns of the original query.</summary>
/// <remarks>
/// An internal topic stores values by position, and both queries read it: the new query reads the remaining records,
/// and the old query reads until its node learns of the replacement. Grouping and aggregate functions cannot change, so
/// no step after the topic needs a newer column.
/// </remarks>
internal sealed class OriginalColumns(IReadOnlyList<ScopeColumn> original, IReadOnlyList<ScopeColumn> current)
    : ISerde<object?[]>
{
    private readonly RowSerde _originalSerde = new([.. original.Select(column => column.Type)]);

    /// <summary>
    /// The current position of each original column in a row; -1 for a header column that the source no longer has.
    /// </summary>
    private readonly int[] _currentIndexes =
        [
            .. original.Select(
                column => current.ToList()
                    .FindIndex(scopeColumn => (scopeColumn.Name, scopeColumn.Type) == (column.Name, column.Type))),
        ];

    public void Write(object?[] value, IBufferWriter<byte> destination)
    {
        var originalRow = new object?[_currentIndexes.Length];
        for (var i = 0; i < originalRow.Length; i++)
        {
            originalRow[i] = _currentIndexes[i] < 0 ? null : value[_currentIndexes[i]];
        }

        _originalSerde.Write(originalRow, destination);
    }

    public object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var originalRow = _originalSerde.Read(bytes);
        var row = new object?[current.Count];
        for (var i = 0; i < originalRow.Length; i++)
        {
            if (_currentIndexes[i] >= 0)
            {
                row[_currentIndexes[i]] = originalRow[i];
            }
        }

        return row;
    }
}
