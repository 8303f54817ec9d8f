using System.Text;

namespace Milena.Streams;

/// <summary>A store that can be saved to the local disk when its task closes, and loaded again later.</summary>
internal interface IPersistentStore : IManagedStore
{
    /// <summary>
    /// Identifies the store's saved format. A store loads only what a store with the same string has saved. Null if it
    /// cannot be saved.
    /// </summary>
    string? Shape { get; }

    /// <summary>Saves the entries. Afterwards, the store must not be used, only closed.</summary>
    void Save(StateWriter writer);

    /// <summary>Fills an empty store.</summary>
    void Load(StateReader reader);
}

/// <summary>Writes a store's in-memory entries to a file, and moves its disk maps into the same folder.</summary>
/// <param name="folder">The folder that contains the file.</param>
internal sealed class StateWriter(Stream file, string folder) : BinaryWriter(file, Encoding.UTF8, leaveOpen: true)
{
    private int _mapCount;

    public void WriteBytes(byte[]? bytes)
    {
        // The length plus one, so that 0 stands for null.
        Write7BitEncodedInt((bytes?.Length ?? -1) + 1);
        Write(bytes.AsSpan());
    }

    /// <param name="map">The map to save, or null. This call closes the map.</param>
    public void WriteMap(IDiskMap? map)
    {
        if (map is null)
        {
            Write("");
            return;
        }

        var name = $"disk-{_mapCount}";
        _mapCount++;
        map.Keep(Path.Combine(folder, name));
        Write(name);
    }
}

/// <summary>Reads what a <see cref="StateWriter"/> has written.</summary>
internal sealed class StateReader(Stream file, string folder) : BinaryReader(file, Encoding.UTF8, leaveOpen: true)
{
    public byte[]? ReadBytes()
    {
        var length = Read7BitEncodedInt() - 1;
        return length >= 0 ? ReadBytes(length) : null;
    }

    /// <returns>The path of the map's files; null for none.</returns>
    public string? ReadMap()
    {
        var name = ReadString();
        return name.Length > 0 ? Path.Combine(folder, name) : null;
    }
}
