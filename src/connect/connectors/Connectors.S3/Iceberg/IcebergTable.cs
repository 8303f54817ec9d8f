namespace Milena.Connectors.S3.Iceberg;

/// <summary>A Parquet object that is in the store.</summary>
internal sealed record DataFile(string Name, long Rows, long Bytes);

/// <summary>
/// One task's view of an Iceberg table. It validates the schemas of open objects, and commits uploaded objects.
/// </summary>
internal sealed class IcebergTable(TableFolder folder)
{
    /// <summary>
    /// The number of small manifests that are merged into one. Otherwise each commit would add a manifest for readers
    /// to open.
    /// </summary>
    public const int ManifestMergeThreshold = 32;

    /// <summary>A manifest that lists at least this many files is not merged again.</summary>
    private const int FullManifestFileCount = 5000;

    private const int BackoffStepMs = 20;
    private const int MaxBackoffMs = 1000;

    private TableVersion? _version;

    public string Location => folder.Location;

    /// <summary>The columns that the table had when it was last loaded.</summary>
    public TableSchema CommittedSchema => _version!.Schema;

    /// <summary>The stored columns, and those that open objects will add.</summary>
    public TableSchema PlannedSchema { get; private set; } = TableSchema.Empty;

    /// <summary>
    /// Reserves the columns of an open object. A record that conflicts with them is then rejected individually, instead
    /// of failing its whole object later.
    /// </summary>
    /// <exception cref="DataException">The table cannot take the schema.</exception>
    public void ReserveColumns(Schema schema, bool isGuessed)
    {
        int? lastStoredId = isGuessed ? CommittedSchema.LastColumnId : null;
        PlannedSchema = PlannedSchema.MergeWith(schema, lastStoredId);
    }

    public async Task<TableVersion> LoadAsync(CancellationToken cancellation)
    {
        var before = _version?.Schema;
        _version = await folder.LoadAsync(_version, cancellation);
        if (_version.Schema != before)
        {
            try
            {
                PlannedSchema = _version.Schema.MergeWith(PlannedSchema.ToSchema(), _version.Schema.LastColumnId);
            }
            catch (DataException)
            {
                // Another task has given a new column another type. The open objects with that column fail when they
                // are completed.
                PlannedSchema = _version.Schema;
            }
        }

        return _version;
    }

    /// <summary>
    /// Commits the columns of data files before the files are written. A file contains field ids, and an id is final
    /// only once it is committed.
    /// </summary>
    /// <exception cref="ConnectException">Another task has added a column that the files contradict.</exception>
    public Task AddColumnsAsync(IReadOnlyList<Schema> files, CancellationToken cancellation)
    {
        if (WidenSchema(CommittedSchema, files) == CommittedSchema)
        {
            return Task.CompletedTask;
        }

        return CommitWithRetriesAsync(FindChange, cancellation);

        TableChange? FindChange(TableVersion version)
        {
            var wider = WidenSchema(version.Schema, files);
            return wider == version.Schema ? null : new TableChange(wider, Files: []);
        }
    }

    /// <summary>
    /// Atomically adds files and updates the partition's <see cref="Mark"/>, the offset stored in the table. After a
    /// failure, the call can be repeated with the same arguments.
    /// </summary>
    /// <param name="expected">The mark that the table had when the task read the files' first record.</param>
    /// <exception cref="ConnectException">Another task has moved the mark.</exception>
    public Task CommitAsync(
        IReadOnlyList<DataFile> files,
        SinkPartition partition,
        Mark? expected,
        Mark mark,
        CancellationToken cancellation)
    {
        return CommitWithRetriesAsync(FindChange, cancellation);

        TableChange? FindChange(TableVersion version)
        {
            var current = version.FindMark(partition);
            if (current == mark)
            {
                return null;
            }

            if (current != expected)
            {
                throw new ConnectException(
                    $"Another task has written records of {partition.Topic}-{partition.Partition} into the table {Location}. "
                    + "This task continues behind them when it restarts.");
            }

            return new TableChange(version.Schema, files, (partition, mark));
        }
    }

    /// <param name="findChange">
    /// Returns the change to apply to a version, or null if the version already contains it.
    /// </param>
    private async Task CommitWithRetriesAsync(
        Func<TableVersion, TableChange?> findChange, CancellationToken cancellation)
    {
        // After creating a version, reload the table to confirm the commit. A stalled task may have recreated an old
        // version that was deleted long ago, and that is not reachable from the version hint.
        long? created = null;
        for (var attempt = 1; ; attempt++)
        {
            var version = await LoadAsync(cancellation);
            if (findChange(version) is not { } change)
            {
                break;
            }

            var (next, written) = await PrepareNextVersionAsync(version, change, cancellation);
            created = await folder.TryCreateAsync(next, cancellation) ? next.Number : null;
            if (created is not null)
            {
                continue;
            }

            // A retried HTTP request can conflict with its own first attempt. Therefore delete the written files only
            // if the version with this number is known to come from another commit.
            var winner = await LoadAsync(cancellation);
            if (winner.Number >= next.Number && winner.ExcludesSnapshotOf(next))
            {
                await Task.WhenAll(written.Select(address => folder.DeleteAsync(address, cancellation)));
            }

            var backoffMs = Math.Min(MaxBackoffMs, BackoffStepMs * attempt);
            await Task.Delay(Random.Shared.Next(backoffMs), cancellation);
        }

        if (created is { } number)
        {
            await folder.DeleteExpiredVersionAsync(number, cancellation);
        }
    }

    /// <returns>The next version, and the addresses of the files that were written for it.</returns>
    private async Task<(TableVersion Next, List<string> Written)> PrepareNextVersionAsync(
        TableVersion version, TableChange change, CancellationToken cancellation)
    {
        var snapshot = Random.Shared.NextInt64(1, long.MaxValue);
        var sequence = version.Number + 1;
        var written = new List<string>();
        var manifests = new List<Manifest>();
        if (version.ManifestList is { } list)
        {
            manifests.AddRange(Manifests.ReadList(await folder.ReadAsync(list, cancellation)));
        }

        if (change.Files.Count > 0)
        {
            var small = manifests.FindAll(manifest => manifest.Files < FullManifestFileCount);
            var merged = small.Count >= ManifestMergeThreshold ? small : [];
            var contents = await Task.WhenAll(merged.Select(manifest => folder.ReadAsync(manifest.Path, cancellation)));
            var existing = contents.SelectMany(Manifests.ReadEntries).ToList();
            var added = change.Files.Select(
                file => new ManifestEntry(snapshot, sequence, folder.GetAddress(file.Name), file.Rows, file.Bytes))
                .ToList();
            var bytes = Manifests.WriteEntries(
                [.. existing, .. added], snapshot, change.Schema, version.GetSchemaId(change.Schema));
            written.Add(await folder.PutAsync($"{snapshot}-m0.avro", bytes, cancellation));
            var leastSequence = existing.Concat(added).Min(entry => entry.Sequence);
            manifests.RemoveAll(merged.Contains);
            manifests.Add(
                new Manifest(
                    written[0], bytes.Length, sequence, leastSequence, snapshot, CountFilesAndRows(added),
                    CountFilesAndRows(existing)));
        }

        written.Add(
            await folder.PutAsync(
                $"snap-{snapshot}.avro", Manifests.WriteList(manifests, snapshot, sequence), cancellation));
        return (version.Append(snapshot, written[^1], change, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), written);

        static (long, long) CountFilesAndRows(List<ManifestEntry> entries) =>
            (entries.Count, entries.Sum(entry => entry.Rows));
    }

    private TableSchema WidenSchema(TableSchema schema, IReadOnlyList<Schema> files)
    {
        try
        {
            return files.Aggregate(schema, (table, file) => table.MergeWith(file));
        }
        catch (DataException e)
        {
            throw new ConnectException(
                $"Another task has changed the columns of the table {Location}. This task reads its records again when it restarts. {e.Message}",
                e);
        }
    }
}
