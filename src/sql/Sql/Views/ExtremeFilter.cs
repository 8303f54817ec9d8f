using System.Buffers;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>A result column of an aggregation, and the input column that it comes from.</summary>
/// <param name="Input">The rows that are aggregated.</param>
/// <param name="Key">Their grouping columns.</param>
/// <param name="Sign">1 for the highest value of append-only rows, -1 for the lowest, 0 for a grouping column.</param>
internal sealed record GroupColumn(ViewNode Input, int[] Key, int Column, int Sign);

/// <summary>
/// Keeps rows out of a join with the maximum of their group if they are already below it. The maximum of append-only
/// rows never falls, so they could never match. The same holds for a minimum.
/// </summary>
/// <remarks>
/// The aggregation emits its results only at a flush, so the filter watches the aggregation's input. It needs no store:
/// if it has forgotten a group, more rows reach the join, and the results stay the same.
/// </remarks>
/// <param name="Key">The columns of the filtered rows that are joined with the grouping columns.</param>
/// <param name="Column">Their column that is joined with the extreme.</param>
internal sealed record ExtremeFilter(GroupColumn Extreme, int[] Key, int Column)
{
    /// <param name="joinKey">The join key of the rows to filter.</param>
    /// <param name="partners">For each of its columns, what the other side's column is.</param>
    /// <returns>Null unless the key has an extreme, and all grouping columns of its aggregation.</returns>
    public static ExtremeFilter? Find(int[] joinKey, List<GroupColumn?> partners)
    {
        if (partners.Find(partner => partner is { Sign: not 0 }) is not { } extreme)
        {
            return null;
        }

        var indexes = Array.ConvertAll(
            extreme.Key, column => partners.IndexOf(extreme with { Column = column, Sign = 0 }));
        if (indexes.Contains(-1))
        {
            return null;
        }

        var key = Array.ConvertAll(indexes, index => joinKey[index]);
        return new ExtremeFilter(extreme, key, joinKey[partners.IndexOf(extreme)]);
    }

    /// <param name="rows">Append-only, and without nulls in the join key.</param>
    public KRelation<object?[]> Apply(KRelation<object?[]> rows, ViewTopology topology, Comparison<object> compare)
    {
        var filtered = rows.Map(row => new Sided<object?[], object?[]>(IsLeft: true, row, null!));
        var aggregated = topology.GetOrBuild(Extreme.Input)
            .Map(row => new Sided<object?[], object?[]>(IsLeft: false, null!, row));
        var node = filtered.Concat(aggregated).Node
            .AddStep<object?[]>("EXTREME", output => new Step(output, this, topology.Keys, compare));
        return new KRelation<object?[]>(node, rows: null, isAppendOnly: true);
    }

    /// <summary>Filters the left rows. The right rows are the input of the aggregation.</summary>
    private sealed class Step(
        RowOutput<object?[]> output, ExtremeFilter filter, KeyCodec keys, Comparison<object> compare)
        : RelationStep<Sided<object?[], object?[]>, object?[]>(output)
    {
        private const int MaxBytes = 2 << 20;
        private const int GroupOverheadBytes = 64;

        private readonly Dictionary<byte[], object>.AlternateLookup<ReadOnlySpan<byte>> _extremesByGroup =
            new Dictionary<byte[], object>(ByteKeys.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();

        private readonly ArrayBufferWriter<byte> _keyBuffer = new();

        /// <summary>Includes the extremes that were replaced.</summary>
        private long _bytes;

        public override void Change(Sided<object?[], object?[]> row, long count)
        {
            if (!row.IsLeft)
            {
                UpdateExtreme(row.Right);
            }
            else if (CompareWithExtreme(WriteKey(row.Left, filter.Key), row.Left[filter.Column]!) >= 0)
            {
                Output.Change(row.Left, count);
            }
        }

        private void UpdateExtreme(object?[] row)
        {
            var key = WriteKey(row, filter.Extreme.Key);
            if (row[filter.Extreme.Column] is not { } value || CompareWithExtreme(key, value) <= 0)
            {
                return;
            }

            _extremesByGroup[key] = value;
            _bytes += GroupOverheadBytes + key.Length + Sizes.Of(value);
            if (_bytes > MaxBytes)
            {
                _extremesByGroup.Dictionary.Clear();
                _bytes = 0;
            }
        }

        /// <returns>Positive if the value is beyond the group's extreme, or none is known.</returns>
        private int CompareWithExtreme(ReadOnlySpan<byte> key, object value)
        {
            if (!_extremesByGroup.TryGetValue(key, out var extreme))
            {
                return 1;
            }

            return filter.Extreme.Sign * Math.Sign(compare(value, extreme));
        }

        private ReadOnlySpan<byte> WriteKey(object?[] row, int[] columns)
        {
            _keyBuffer.ResetWrittenCount();
            keys.Write(new RowKey(row, columns), _keyBuffer);
            return _keyBuffer.WrittenSpan;
        }
    }
}
