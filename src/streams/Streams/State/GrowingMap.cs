namespace Milena.Streams;

/// <summary>A map in memory that spills to the disk when the memory is full.</summary>
internal sealed class GrowingMap(string name, StateMemory memory) : ByteMap
{
    private const int AccountingStepsPerSpill = 32;

    private readonly Generations<byte[], RawFormat> _entries = new(name, memory);

    /// <summary>
    /// The restored changes that are not yet written to the disk; null unless a restore is running.
    /// </summary>
    private Generation<byte[], RawFormat>? _restored;

    /// <summary>The bytes of <see cref="_restored"/> that have been charged to the shared memory budget.</summary>
    private long _accountedBytes;

    /// <summary>An estimate once there are entries on the disk.</summary>
    public override long Count => _entries.Count;

    public override byte[]? Get(ReadOnlySpan<byte> key) => _entries.Get(key);

    public override void Put(ReadOnlySpan<byte> key, byte[] value) => PutOrRemove(key, value);

    public override void PutSmall(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_restored is not { } restored)
        {
            base.PutSmall(key, value);
            return;
        }

        restored.PutPacked(key, value);
        SpillIfFull(restored);
    }

    public override void Remove(ReadOnlySpan<byte> key) => PutOrRemove(key, null);

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null) =>
        _entries.Scan(from, to);

    public override IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from = null, byte[]? to = null) =>
        _entries.Scan(from, to, isBack: true);

    public override IEnumerable<byte[]> ScanUnsortedKeys(byte[] from, byte[] to) => _entries.ScanUnsortedKeys(from, to);

    public override void BeginRestore()
    {
        _restored ??= new();
        _entries.BeginRestore();
    }

    public override void EndRestore()
    {
        if (_restored is { } restored)
        {
            ReleaseAccountedBytes();
            _restored = null;
            _entries.TakeRestored(restored);
        }
    }

    public override void Save(StateWriter writer) => _entries.Save(writer);

    public override void Load(StateReader reader) => _entries.Load(reader);

    public override void Close()
    {
        ReleaseAccountedBytes();
        _restored?.Clear();
        _restored = null;
        _entries.Close();
    }

    private void PutOrRemove(ReadOnlySpan<byte> key, byte[]? value)
    {
        if (_restored is not { } restored)
        {
            _entries.Put(key, value);
            return;
        }

        restored.Put(key, value);
        SpillIfFull(restored);
    }

    private void SpillIfFull(Generation<byte[], RawFormat> restored)
    {
        // Update the shared memory counter in batches, because concurrent restores would contend for it.
        if (restored.Bytes - _accountedBytes < memory.MinSpillBytes / AccountingStepsPerSpill)
        {
            return;
        }

        memory.Add(restored.Bytes - _accountedBytes);
        _accountedBytes = restored.Bytes;
        if (memory.IsFull && restored.Bytes >= memory.MinSpillBytes)
        {
            _entries.WriteRestored(restored);
            restored.Clear(willRefill: true);
            ReleaseAccountedBytes();
        }
    }

    private void ReleaseAccountedBytes()
    {
        memory.Add(-_accountedBytes);
        _accountedBytes = 0;
    }
}
