namespace Milena.Streams;

/// <summary>A map in memory, and on the disk as far as there is no room for it.</summary>
internal sealed class GrowingMap(string name, StateMemory memory) : ByteMap
{
    private readonly Generations<byte[], Format> _entries = new(name, memory);

    /// <summary>An estimate once there are entries on the disk.</summary>
    public override long Count => _entries.Count;

    public override byte[]? Get(ReadOnlySpan<byte> key) => _entries.Get(key);

    public override void Put(ReadOnlySpan<byte> key, byte[] value) => _entries.Put(key, value);

    public override void Remove(ReadOnlySpan<byte> key) => _entries.Put(key, null);

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null) => _entries.Scan(from, to);

    public override void Save(StateWriter writer) => _entries.Save(writer);

    public override void Load(StateReader reader) => _entries.Load(reader);

    public override void Close() => _entries.Close();

    private readonly struct Format : IDiskFormat<byte[]>
    {
        public static int SizeOf(byte[] value) => value.Length;

        public static byte[] Write(byte[] value) => value;

        public static byte[] Read(byte[] bytes) => bytes;
    }
}
