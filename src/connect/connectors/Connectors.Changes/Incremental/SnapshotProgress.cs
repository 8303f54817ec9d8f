using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Changes;

/// <summary>
/// Tracks which tables have a complete snapshot, and how far the current table has been read. Every offset includes it.
/// </summary>
/// <remarks>
/// Tables are stored as short hashes, because an offset is written every second and a database may have thousands.
/// Offsets written by Debezium or by users list no tables. In that case, all tables in the first listing count as read.
/// </remarks>
internal sealed class SnapshotProgress
{
    private const string TablesKey = "snapshot_tables";
    private const string ScopeKey = "snapshot_scope";
    private const string ChunkTableKey = "chunk_table";
    private const string ChunkAfterKey = "chunk_after";
    private const int HashBytes = 6;
    private const int HashLength = 8;

    /// <summary>An entry has 8 characters for the table, 4 for its storage version and 4 for its columns.</summary>
    private const int EntryLength = 2 * HashLength;
    private const int PartLength = HashLength / 2;

    /// <summary>The storage version of a table that was read with <see cref="TableSync"/>. No hash equals it.</summary>
    private const string SyncedMark = "~~~~";

    private readonly ChangeSettings _settings;
    private readonly string _scope;
    private Dictionary<string, string> _readTableVersions = [];

    /// <param name="offset">Null for the first run.</param>
    /// <exception cref="ConnectException">The offset is not valid.</exception>
    public SnapshotProgress(ChangeSettings settings, IReadOnlyDictionary<string, object?>? offset)
    {
        _settings = settings;
        _scope = HashText(settings.Scope);
        if (settings.HasIncrementalSnapshots && offset is not null && Read(offset) is { } stored)
        {
            Current = stored;
            foreach (var entry in stored.Tables.Chunk(EntryLength).Select(letters => new string(letters)))
            {
                _readTableVersions[entry[..HashLength]] = entry[HashLength..];
            }

            if (settings.SyncsTables)
            {
                _readTableVersions = _readTableVersions
                    .Where(entry => entry.Value.StartsWith(SyncedMark, StringComparison.Ordinal))
                    .ToDictionary();
                Current = new Stored(JoinTables(), stored.Scope);
            }
        }
    }

    /// <summary>The progress to store in an offset now; null until the tables are known.</summary>
    public Stored? Current { get; private set; }

    /// <summary>It is kept here, because it must outlast the streams of a task. It is not stored.</summary>
    public MissingTables MissingTables { get; } = new();

    /// <exception cref="ConnectException">The offset is not valid.</exception>
    public static Stored? Read(IReadOnlyDictionary<string, object?> offset)
    {
        if (offset.GetValueOrDefault(TablesKey) is not { } tables)
        {
            return null;
        }

        var after = offset.GetValueOrDefault(ChunkAfterKey)?.ToString();
        try
        {
            if (tables is not string hashes || hashes.Length % EntryLength != 0)
            {
                throw CreateInvalidOffsetError(null);
            }

            if (after is not null && ParseKey(after) is null or [])
            {
                throw CreateInvalidOffsetError(null);
            }

            var scope = offset.GetValueOrDefault(ScopeKey) as string;
            var chunkTable = offset.GetValueOrDefault(ChunkTableKey) as string;
            return new Stored(hashes, scope, chunkTable, after);
        }
        catch (JsonException e)
        {
            throw CreateInvalidOffsetError(e);
        }

        static ConnectException CreateInvalidOffsetError(Exception? cause) =>
            new($"The offset's {TablesKey} or {ChunkAfterKey} is not valid. Without {TablesKey}, all captured tables count as read.", cause);
    }

    /// <summary>
    /// Marks the tables of a starting full snapshot as read. That is safe because an interrupted snapshot starts over.
    /// </summary>
    /// <remarks>With <see cref="TableSync"/>, only an incremental snapshot makes a table count as read.</remarks>
    public void Reset(IEnumerable<ListedTable> tables)
    {
        if (_settings.HasIncrementalSnapshots)
        {
            var read = _settings.SyncsTables ? [] : tables.Where(IsInSnapshot);
            _readTableVersions = read.ToDictionary(HashTable, HashVersion);
            Current = new Stored(JoinTables(), _scope);
        }
    }

    /// <summary>Counts a table as read, because the log shows that it has just been created.</summary>
    public void Include(ListedTable table)
    {
        _readTableVersions[HashTable(table)] = HashVersion(table);
        Current = Current! with { Tables = JoinTables() };
    }

    /// <summary>
    /// Discards a table's complete or partial progress, so that an incremental snapshot reads it from the start.
    /// </summary>
    public void Forget(ListedTable table)
    {
        if (FindLastKey(table) is not null)
        {
            Current = new Stored(Current!.Tables, Current.Scope);
        }

        if (_readTableVersions.Remove(HashTable(table)))
        {
            Current = Current! with { Tables = JoinTables(), Scope = null };
        }
    }

    /// <summary>
    /// Updates the progress for the tables that are captured now. Any other table loses its progress: its changes are
    /// being skipped, so it needs a new snapshot if it is included again.
    /// </summary>
    /// <returns>The tables to read, an interrupted one first.</returns>
    public List<ListedTable> Update(IReadOnlyList<ListedTable> listed)
    {
        if (Current is null)
        {
            Reset(listed);
        }

        var isSameScope = Current!.Scope == _scope;
        // The topic of a new table may still have the rows of an earlier table with its name.
        var trustsLog = isSameScope && !_settings.SyncsTables;
        var tablesByIsRead = listed.Where(IsInSnapshot)
            .ToLookup(table => IsRead(table) || (trustsLog && table.IsLoggedSinceCreation));
        _readTableVersions = tablesByIsRead[true].ToDictionary(HashTable, HashVersion);
        var pending = tablesByIsRead[false].OrderBy(table => FindLastKey(table) is null).ToList();
        var scope = isSameScope || pending.Count == 0 ? _scope : null;
        var next = new Stored(JoinTables(), scope);
        var hasInterruptedTable = pending.Count > 0 && FindLastKey(pending[0]) is not null;
        if (hasInterruptedTable)
        {
            next = Current with { Tables = next.Tables, Scope = next.Scope };
        }

        if (next != Current)
        {
            Current = next;
        }

        return pending;
    }

    /// <summary>
    /// Whether a table still counts as read although its storage file has changed since the last <see cref="Update"/>.
    /// </summary>
    public bool HasNewFile(ListedTable table) =>
        IsRead(table) && _readTableVersions[HashTable(table)][..PartLength] != HashVersion(table)[..PartLength];

    /// <summary>Like <see cref="HasNewFile"/>, for the version of the table's columns.</summary>
    public bool HasNewColumns(ListedTable table) =>
        IsRead(table) && _readTableVersions[HashTable(table)][PartLength..] != HashVersion(table)[PartLength..];

    /// <returns>The key up to which a table was read; null at its start.</returns>
    public string?[]? FindLastKey(ListedTable table) =>
        Current is { ChunkAfter: { } after } && Current.ChunkTable == HashChunkTable(table) ? ParseKey(after) : null;

    public void Advance(ListedTable table, string?[] key) =>
        Current = Current! with { ChunkTable = HashChunkTable(table), ChunkAfter = JsonSerializer.Serialize(key) };

    public void Complete(ListedTable table)
    {
        _readTableVersions[HashTable(table)] = HashVersion(table);
        Current = new Stored(JoinTables(), Current!.Scope);
    }

    private bool IsInSnapshot(ListedTable table) => _settings.IsInSnapshot(table.Schema, table.Name);

    /// <remarks>
    /// A table without a key is not read again after a rewrite, because its rows would not replace the old ones.
    /// </remarks>
    private bool IsRead(ListedTable table)
    {
        var version = HashVersion(table);
        if (!_readTableVersions.TryGetValue(HashTable(table), out var readVersion))
        {
            return false;
        }

        if (table.KeyOrder is null)
        {
            return true;
        }

        if (_settings.SyncsTables)
        {
            return readVersion == version;
        }

        var hasSameStorage = readVersion[..PartLength] == version[..PartLength];
        var hasSameColumns = readVersion[PartLength..] == version[PartLength..];
        return hasSameStorage || hasSameColumns;
    }

    private string JoinTables() =>
        string.Concat(_readTableVersions.Select(entry => entry.Key + entry.Value).Order(StringComparer.Ordinal));

    private string HashVersion(ListedTable table)
    {
        var storage = _settings.SyncsTables ? SyncedMark : HashText(table.Version.Storage)[..PartLength];
        return storage + HashText(table.Version.Columns)[..PartLength];
    }

    private static string?[]? ParseKey(string json) => JsonSerializer.Deserialize<string?[]>(json);

    private static string HashTable(ListedTable table) => HashText($"{table.Schema}\0{table.Name}\0{table.Id}");

    private static string HashChunkTable(ListedTable table) =>
        HashText($"{HashTable(table)}\0{table.KeyOrder}\0{table.Version.Storage}");

    private static string HashText(string text) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, HashBytes));

    /// <param name="Scope">
    /// A hash of the table filters for which <paramref name="Tables"/> was complete. Null while tables are still
    /// pending after the filters changed.
    /// </param>
    /// <param name="ChunkAfter">The last key that was read of <paramref name="ChunkTable"/>, as a JSON array.</param>
    public sealed record Stored(string Tables, string? Scope, string? ChunkTable = null, string? ChunkAfter = null)
    {
        public bool Has(ListedTable table) => Tables.Contains(HashTable(table), StringComparison.Ordinal);

        public IReadOnlyDictionary<string, object?> AddTo(IReadOnlyDictionary<string, object?> position)
        {
            var offset = new Dictionary<string, object?>(position) { [TablesKey] = Tables, [ScopeKey] = Scope };
            if (ChunkAfter is not null)
            {
                offset[ChunkTableKey] = ChunkTable;
                offset[ChunkAfterKey] = ChunkAfter;
            }

            return offset;
        }
    }
}
