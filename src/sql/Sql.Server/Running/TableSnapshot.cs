using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The rows of a table at one moment, in the order of their keys' bytes; on disk, normalized ones.</summary>
/// <param name="rows">A list if the table is in memory. Otherwise they are read from disk, and only once.</param>
/// <param name="release">Closes the snapshot on disk.</param>
internal sealed class TableSnapshot(IEnumerable<StoredRecord> rows, Action? release = null) : IDisposable
{
    private Action? _release = release;

    public IEnumerable<StoredRecord> Rows => rows;

    /// <summary>Null if the rows are on disk.</summary>
    public IReadOnlyList<StoredRecord>? InMemory => rows as IReadOnlyList<StoredRecord>;

    public void Dispose() => Interlocked.Exchange(ref _release, null)?.Invoke();
}
