using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>The record batches of a produce request that the node writes from the client's own memory.</summary>
/// <remarks>
/// The node stamps offset, epoch and perhaps its time into a batch's header before it appends it. A client that has to send the batch again must send it as it was, so
/// the headers are kept and put back.
/// </remarks>
internal readonly struct HandedOverBatches
{
    private readonly List<(Memory<byte> Header, byte[] Was)> _headers = [];

    public HandedOverBatches(ProduceRequest request)
    {
        foreach (var partition in request.TopicData.SelectMany(topic => topic.PartitionData))
        {
            var records = MemoryMarshal.AsMemory(partition.Records.Memory);
            if (records.Length >= RecordBatchHeader.Size)
            {
                var header = records[..RecordBatchHeader.Size];
                // It may be the copy of one that the node was just writing, when its answer was late.
                BinaryPrimitives.WriteInt64BigEndian(header.Span, 0);
                _headers.Add((header, header.ToArray()));
            }
        }
    }

    /// <summary>The node needs the batches no longer.</summary>
    public void GiveBack()
    {
        foreach (var (header, was) in _headers)
        {
            was.CopyTo(header);
        }
    }
}
