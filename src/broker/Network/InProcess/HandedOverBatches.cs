using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>The record batches of a produce request that the node writes from the client's own memory.</summary>
/// <remarks>
/// The node writes offset, epoch and perhaps a timestamp into a batch's header before it appends the batch. A client
/// that retries must send the batch unchanged, so the headers are saved and restored.
/// </remarks>
internal readonly struct HandedOverBatches
{
    private readonly List<(Memory<byte> Header, byte[] Original)> _headers = [];

    public HandedOverBatches(ProduceRequest request)
    {
        foreach (var partition in request.TopicData.SelectMany(topic => topic.PartitionData))
        {
            var records = MemoryMarshal.AsMemory(partition.Records.Memory);
            if (records.Length >= RecordBatchHeader.Size)
            {
                var header = records[..RecordBatchHeader.Size];
                // Reset the base offset: after a timeout, this batch may be a copy of one that the node had already
                // stamped.
                BinaryPrimitives.WriteInt64BigEndian(header.Span, 0);
                _headers.Add((header, header.ToArray()));
            }
        }
    }

    /// <summary>
    /// Undoes what the node has written into the batch headers in the client's memory, so that the client can send the
    /// batches again. Call it only when the node no longer reads them.
    /// </summary>
    public void RestoreHeaders()
    {
        foreach (var (header, original) in _headers)
        {
            original.CopyTo(header);
        }
    }
}
