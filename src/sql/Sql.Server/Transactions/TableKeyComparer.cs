using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Sql.Views;

namespace Milena.Sql.Server.Transactions;

/// <summary>Compares the keys of a table as its queries do: keys that decode alike are equal. Thread-safe.</summary>
internal sealed class TableKeyComparer(Source table) : IEqualityComparer<byte[]>
{
    private readonly Lock _lock = new();
    private readonly Func<byte[], byte[]> _normalize = TableKeys.CreateNormalizer(table);

    public bool Equals(byte[]? x, byte[]? y) =>
        RecordKeyComparer.Instance.Equals(x, y) || RecordKeyComparer.Instance.Equals(Normalize(x!), Normalize(y!));

    public int GetHashCode(byte[] obj) => RecordKeyComparer.Instance.GetHashCode(Normalize(obj));

    private byte[] Normalize(byte[] key)
    {
        lock (_lock)
        {
            return _normalize(key);
        }
    }
}
