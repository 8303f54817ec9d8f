using System.Buffers;
using Milena.Client;
using Milena.Sql.Analysis;

namespace Milena.Sql.Execution;

/// <summary>Writes the rows of a query that has replaced another one with the columns that the first query had.</summary>
/// <remarks>
/// A topic within a query has values by position, and both queries read it: the new one what is left there, and the old one until its node
/// has heard of the replacement. Groups and aggregate functions stay the same, so no step behind the topic needs a later column.
/// </remarks>
internal sealed class FirstColumns(IReadOnlyList<ScopeColumn> first, IReadOnlyList<ScopeColumn> now) : ISerde<object?[]>
{
    private readonly RowSerde _rows = new([.. first.Select(column => column.Type)]);

    /// <summary>Where each of the first columns is in a row now; -1 for a header's column that the source no longer has.</summary>
    private readonly int[] _places = [.. first.Select(column => now.ToList().FindIndex(one => (one.Name, one.Type) == (column.Name, column.Type)))];

    public void Write(object?[] value, IBufferWriter<byte> destination)
    {
        var written = new object?[_places.Length];
        for (var i = 0; i < written.Length; i++)
        {
            written[i] = _places[i] < 0 ? null : value[_places[i]];
        }

        _rows.Write(written, destination);
    }

    public object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var written = _rows.Read(bytes);
        var row = new object?[now.Count];
        for (var i = 0; i < written.Length; i++)
        {
            if (_places[i] >= 0)
            {
                row[_places[i]] = written[i];
            }
        }

        return row;
    }
}
