using System.Buffers.Binary;
using Milena.Model;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>The state that a replica must not lose: its vote, and which records it may have acknowledged.</summary>
internal sealed record QuorumCheckpoint(ElectionState Election, LogExtent Log);

/// <summary>
/// The file <c>milena-quorum-checkpoint</c>, used to detect data loss in the metadata log or <c>quorum-state</c>. It is
/// stored outside their folder, so that it survives even the loss of the whole folder.
/// </summary>
/// <remarks>
/// The file has two slots that are overwritten alternately, so a write needs one fsync and a torn write leaves the
/// other slot intact. Supports only one writer.
/// <code>
/// A slot, little-endian:
/// byte  type      field
///  0    u32       CRC-32C from byte 8 on
///  4    i32       length from byte 8 on
///  8    i64       sequence
/// 16    i32       epoch
/// 20    i32       voted id, or -1
/// 24    16 bytes  voted directory id
/// 40    i32       the log's last epoch
/// 44    i64       the log's end offset
/// 52    u8        1 for a sole voter
/// 53    i32       number of epochs
/// 57    i32, i64  each epoch and its start offset
/// </code>
/// </remarks>
public sealed class QuorumCheckpointFile(IDisk disk, string directory)
{
    public const string FileName = "milena-quorum-checkpoint";

    private const int SlotBytes = 32 << 10;
    private const int HeaderBytes = 2 * sizeof(int);
    private const int GuidBytes = 16;
    private const int NoVote = -1;

    /// <summary>Only this many of the newest epochs are stored, so that they fit into a slot.</summary>
    private const int MaxEpochs = 2048;

    private long _sequence;

    public string Path { get; } = System.IO.Path.Combine(directory, FileName);

    public bool Exists => disk.FileExists(Path);

    /// <summary>The newer of the intact slots; null if there is none.</summary>
    internal QuorumCheckpoint? Read()
    {
        var bytes = Exists ? disk.ReadAll(Path) : [];
        (long Sequence, QuorumCheckpoint? Checkpoint)[] slots =
            [DecodeSlot(bytes), DecodeSlot(bytes.AsMemory(Math.Min(bytes.Length, SlotBytes)))];
        var newest = slots.MaxBy(slot => slot.Sequence);
        _sequence = newest.Sequence;
        return newest.Checkpoint;
    }

    /// <summary>Writes a new file with both slots, which also repairs a damaged one. Durable on return.</summary>
    internal void Replace(QuorumCheckpoint checkpoint)
    {
        var slot = EncodeSlot(checkpoint, ++_sequence);
        disk.Replace(Path, [.. slot, .. new byte[SlotBytes - slot.Length], .. slot], sync: true);
    }

    /// <summary>Durable on return.</summary>
    internal void Write(QuorumCheckpoint checkpoint)
    {
        if (!Exists)
        {
            Replace(checkpoint);
            return;
        }

        // The sequence advances only on success, so that a retry writes the same slot and leaves the intact one alone.
        var next = _sequence + 1;
        using var file = disk.Open(Path, FileOpenMode.Existing);
        file.Write(next % 2 * SlotBytes, EncodeSlot(checkpoint, next));
        file.Sync();
        _sequence = next;
    }

    private static byte[] EncodeSlot(QuorumCheckpoint checkpoint, long sequence)
    {
        var (election, log) = checkpoint;
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(new byte[HeaderBytes]);
        writer.Write(sequence);
        writer.Write(election.Epoch);
        writer.Write(election.Voted?.Id ?? NoVote);
        writer.Write((election.Voted?.DirectoryId ?? Guid.Empty).ToByteArray());
        writer.Write(log.End.Epoch);
        writer.Write(log.End.EndOffset);
        writer.Write(log.IsSoleVoter);
        writer.Write(Math.Min(log.Epochs.Length, MaxEpochs));
        foreach (var start in log.Epochs.TakeLast(MaxEpochs))
        {
            writer.Write(start.Epoch);
            writer.Write(start.StartOffset);
        }

        var slot = stream.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(slot, Crc32C.Compute(slot.AsSpan(HeaderBytes)));
        BinaryPrimitives.WriteInt32LittleEndian(slot.AsSpan(sizeof(int)), slot.Length - HeaderBytes);
        return slot;
    }

    /// <returns>Sequence 0 and no checkpoint for a damaged slot.</returns>
    private static (long Sequence, QuorumCheckpoint? Checkpoint) DecodeSlot(ReadOnlyMemory<byte> bytes)
    {
        var slot = bytes.Span;
        var length = slot.Length < HeaderBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(slot[sizeof(int)..]);
        if (length <= 0 || length > slot.Length - HeaderBytes
            || Crc32C.Compute(slot.Slice(HeaderBytes, length)) != BinaryPrimitives.ReadUInt32LittleEndian(slot))
        {
            return default;
        }

        using var reader = new BinaryReader(new ReadOnlyMemoryStream(bytes.Slice(HeaderBytes, length)));
        var sequence = reader.ReadInt64();
        var epoch = reader.ReadInt32();
        var voted = new ReplicaKey(reader.ReadInt32(), new Guid(reader.ReadBytes(GuidBytes)));
        var end = new EpochEnd(reader.ReadInt32(), reader.ReadInt64());
        var isSoleVoter = reader.ReadBoolean();
        var epochs = Enumerable.Range(0, reader.ReadInt32())
            .Select(_ => new EpochStart(reader.ReadInt32(), reader.ReadInt64()));
        var election = new ElectionState(epoch, LeaderId: null, voted.Id == NoVote ? null : voted);
        return (sequence, new QuorumCheckpoint(election, new LogExtent(end, [.. epochs], isSoleVoter)));
    }
}
