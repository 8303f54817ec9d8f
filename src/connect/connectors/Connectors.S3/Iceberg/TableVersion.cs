using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>
/// Records up to which offset a table contains one partition's records. It is stored as a table property, so that it
/// is committed atomically with the rows.
/// </summary>
/// <param name="Next">The offset after the last record.</param>
/// <param name="LatestMs">
/// The latest timestamp among the records. A record with a lower offset but a later timestamp shows that the topic was
/// recreated.
/// </param>
/// <param name="File">
/// The name of the commit's first data file. It lets a task recognize its own commit after a lost response.
/// </param>
internal sealed record Mark(long Next, long LatestMs, string File);

/// <summary>What one commit changes: it adds columns, or it adds files and moves the mark of their partition.</summary>
internal sealed record TableChange(
    TableSchema Schema, IReadOnlyList<DataFile> Files, (SinkPartition Partition, Mark Mark)? Progress = null);

/// <summary>
/// One version of a table: the content of its file <c>vN.metadata.json</c>. Immutable, and without I/O.
/// </summary>
internal sealed class TableVersion
{
    /// <summary>The number of snapshots that a version lists for time travel queries.</summary>
    public const int MaxSnapshots = 100;

    /// <summary>
    /// The property that stores the version number. Other writers copy it unchanged, so a mismatch with the file name
    /// reveals them.
    /// </summary>
    private const string NumberKey = "milena.version";

    private static readonly JsonDocumentOptions ReaderOptions = new() { MaxDepth = 4 * ColumnNames.MaxDepth };
    private static readonly JsonSerializerOptions WriterOptions = new() { MaxDepth = ReaderOptions.MaxDepth };

    private readonly JsonObject _json;

    private TableVersion(long number, JsonObject json)
    {
        Number = number;
        _json = json;
        Schema = TableSchema.Empty;
        if (FindLastEntry("schemas") is { } schema)
        {
            Schema = new TableSchema(schema["fields"]!.DeepClone().AsArray(), (int)json["last-column-id"]!);
        }
    }

    /// <summary>
    /// The version's number, which is also the sequence number of its snapshot. 0 for a table that does not exist yet.
    /// </summary>
    public long Number { get; }

    public TableSchema Schema { get; }

    /// <summary>The address of the current snapshot's list of manifests; null in version 0.</summary>
    public string? ManifestList => (string?)FindLastEntry("snapshots")?["manifest-list"];

    public static TableVersion Empty(string location) => new(0, new JsonObject
    {
        ["format-version"] = 2,
        ["table-uuid"] = Guid.NewGuid().ToString(),
        ["location"] = location,
        ["current-schema-id"] = -1,
        ["schemas"] = new JsonArray(),
        ["default-spec-id"] = 0,
        ["partition-specs"] = JsonNode.Parse("""[{"spec-id":0,"fields":[]}]"""),
        // Ids of partition fields begin with 1000.
        ["last-partition-id"] = 999,
        ["default-sort-order-id"] = 0,
        ["sort-orders"] = JsonNode.Parse("""[{"order-id":0,"fields":[]}]"""),
        ["properties"] = new JsonObject(),
        ["snapshots"] = new JsonArray(),
    });

    /// <exception cref="ConnectException">
    /// Another program wrote the version, or the version was copied from a different location.
    /// </exception>
    public static TableVersion Read(long number, byte[] file, string location)
    {
        try
        {
            var json = JsonNode.Parse(file, documentOptions: ReaderOptions) as JsonObject;
            if ((string?)json?["properties"]?[NumberKey] != $"{number}" || (string?)json!["location"] != location)
            {
                throw new ConnectException(
                    $"Another program has written version {number} of the table {location}, or has copied it there. The connector must be the only "
                    + $"writer of its tables. Another {IcebergConfig.Folder} begins new ones.");
            }

            return new TableVersion(number, json);
        }
        catch (JsonException e)
        {
            throw new ConnectException($"Version {number} of the table {location} is damaged: {e.Message}", e);
        }
    }

    public Mark? FindMark(SinkPartition partition)
    {
        var property = (string?)_json["properties"]![GetMarkKey(partition)];
        if (property?.Split(',', 3) is not [var next, var latestMs, var file])
        {
            return null;
        }

        return new Mark(
            long.Parse(next, CultureInfo.InvariantCulture), long.Parse(latestMs, CultureInfo.InvariantCulture), file);
    }

    /// <summary>
    /// Whether this version lists a different snapshot under the attempt's sequence number, which proves that the
    /// attempt was not committed.
    /// </summary>
    public bool ExcludesSnapshotOf(TableVersion attempt) => _json["snapshots"]!.AsArray().Any(
        snapshot => (long)snapshot!["sequence-number"]! == attempt.Number
            && (string?)snapshot["manifest-list"] != attempt.ManifestList);

    /// <summary>The id that a schema has in the next version.</summary>
    public int GetSchemaId(TableSchema schema)
    {
        var currentId = (int)_json["current-schema-id"]!;
        return schema == Schema ? currentId : currentId + 1;
    }

    /// <summary>
    /// Creates the next version. It gets its own snapshot even if no files are added, because deleting an old version
    /// also deletes that version's manifest list.
    /// </summary>
    public TableVersion Append(long snapshot, string manifestList, TableChange change, long nowMs)
    {
        var (schema, files, progress) = change;
        var json = _json.DeepClone().AsObject();
        var parent = FindLastEntry("snapshots");
        var number = Number + 1;
        // Readers refuse a history that goes back in time, and the clocks of two nodes may differ.
        nowMs = Math.Max(nowMs, (long?)parent?["timestamp-ms"] ?? 0);
        var summary = CreateSummary(files, parent);
        var added = new JsonObject
        {
            ["snapshot-id"] = snapshot,
            ["sequence-number"] = number,
            ["timestamp-ms"] = nowMs,
            ["manifest-list"] = manifestList,
            ["summary"] = summary,
            ["schema-id"] = GetSchemaId(schema),
        };
        if (parent is not null)
        {
            added["parent-snapshot-id"] = (long)parent["snapshot-id"]!;
        }

        var snapshots = json["snapshots"]!.AsArray();
        var schemas = json["schemas"]!.AsArray();
        snapshots.Add(added);
        snapshots.RemoveRange(0, Math.Max(0, snapshots.Count - MaxSnapshots));
        if (schema != Schema)
        {
            schemas.Add(schema.ToJson(GetSchemaId(schema)));
            json["properties"]!["schema.name-mapping.default"] = schema.ToNameMapping();
        }

        schemas.RemoveAll(node => (int)node!["schema-id"]! < (int)snapshots[0]!["schema-id"]!);
        json["properties"]![NumberKey] = $"{number}";
        if (progress is not null)
        {
            var (partition, mark) = progress.Value;
            json["properties"]![GetMarkKey(partition)] = string.Create(
                CultureInfo.InvariantCulture, $"{mark.Next},{mark.LatestMs},{mark.File}");
        }

        json["last-sequence-number"] = number;
        json["last-updated-ms"] = nowMs;
        json["last-column-id"] = schema.LastColumnId;
        json["current-schema-id"] = GetSchemaId(schema);
        json["current-snapshot-id"] = snapshot;
        json["refs"] = new JsonObject { ["main"] = new JsonObject { ["snapshot-id"] = snapshot, ["type"] = "branch" } };
        json["snapshot-log"] = new JsonArray([.. snapshots.Select(CreateSnapshotLogEntry)]);
        return new TableVersion(number, json);
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(_json, WriterOptions);

    private static JsonObject CreateSummary(IReadOnlyList<DataFile> files, JsonNode? parent)
    {
        var summary = new JsonObject { ["operation"] = "append" };
        AddCounts("data-files", files.Count);
        AddCounts("records", files.Sum(file => file.Rows));
        AddCounts("files-size", files.Sum(file => file.Bytes));
        return summary;

        void AddCounts(string name, long added)
        {
            var parentTotal = (string?)parent?["summary"]![$"total-{name}"] ?? "0";
            var total = long.Parse(parentTotal, CultureInfo.InvariantCulture) + added;
            summary[$"added-{name}"] = $"{added}";
            summary[$"total-{name}"] = $"{total}";
        }
    }

    private static JsonObject CreateSnapshotLogEntry(JsonNode? snapshot) => new()
    {
        ["snapshot-id"] = (long)snapshot!["snapshot-id"]!,
        ["timestamp-ms"] = (long)snapshot["timestamp-ms"]!,
    };

    private static string GetMarkKey(SinkPartition partition) =>
        $"milena.offset.{partition.Topic}.{partition.Partition}";

    private JsonNode? FindLastEntry(string list) => _json[list]!.AsArray().LastOrDefault();
}
