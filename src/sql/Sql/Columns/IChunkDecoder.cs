using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Turns the record batches of one reader into chunks.</summary>
internal interface IChunkDecoder
{
    /// <summary>
    /// Whether the values take so much memory that <see cref="Take"/> must be called before the next record.
    /// </summary>
    bool IsFull { get; }

    /// <summary>Starts a new chunk for the given offset range.</summary>
    void Begin(OffsetSpan span);

    /// <summary>Decodes the records of a batch that belong to the chunk, until <see cref="IsFull"/>.</summary>
    /// <param name="position">
    /// The byte position in the batch's records. It is advanced past the decoded records.
    /// </param>
    /// <returns>Whether the chunk has all its records.</returns>
    bool Decode(in StoredBatch batch, ref int position);

    /// <summary>Returns the rows that were decoded since the last call.</summary>
    Chunk Take();
}

/// <summary>
/// Produces chunks that have no columns, only a row count. If a record batch lies entirely within the chunk, the count
/// is taken from the batch header without reading the records.
/// </summary>
internal sealed class RecordCounter : IChunkDecoder
{
    private OffsetSpan _span;
    private long _nextOffset;
    private int _count;

    public bool IsFull => false;

    public void Begin(OffsetSpan span)
    {
        _span = span;
        _nextOffset = span.FromOffset;
        _count = 0;
    }

    public bool Decode(in StoredBatch batch, ref int position)
    {
        var header = batch.Header;
        var records = batch.Records;
        var isWithinChunk = !records.IsEmpty
            && header.BaseOffset >= _nextOffset
            && header.NextOffset <= _span.EndOffset;
        if (isWithinChunk)
        {
            _count += header.RecordCount;
            position = records.Length;
        }

        while (position < records.Length)
        {
            if (!RecordPlaces.TryRead(records.Span, position, out var record))
            {
                throw batch.CreateMalformedError();
            }

            var offset = header.BaseOffset + record.OffsetDelta;
            if (offset >= _span.EndOffset)
            {
                return true;
            }

            if (offset >= _nextOffset)
            {
                _count++;
            }

            position = record.End;
        }

        _nextOffset = Math.Max(_nextOffset, batch.NextOffset);
        return batch.NextOffset >= _span.EndOffset;
    }

    public Chunk Take() => new(_span.Partition, _span.FromOffset, _count, [], []);
}
