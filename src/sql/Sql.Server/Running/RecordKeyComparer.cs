namespace Milena.Sql.Server.Running;

/// <summary>Compares record keys by their bytes.</summary>
internal sealed class RecordKeyComparer : IEqualityComparer<byte[]>, IComparer<byte[]>
{
    public static RecordKeyComparer Instance { get; } = new();

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode(byte[] obj)
    {
        var hash = default(HashCode);
        hash.AddBytes(obj);
        return hash.ToHashCode();
    }
}
