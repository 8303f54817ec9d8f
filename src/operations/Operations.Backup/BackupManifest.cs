using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup.Migrations;

namespace Milena.Operations.Backup;

/// <summary>
/// The contents of a backup. The manifest is written last, so it is missing or outdated after an interrupted backup.
/// </summary>
/// <param name="Cluster">The id of the source cluster; null if the cluster has none.</param>
/// <param name="Time">When the newest run began.</param>
/// <param name="Rules">The access rules (ACLs).</param>
/// <param name="Users">The names of the SCRAM users.</param>
/// <param name="Missing">Messages that describe what the backup could not read.</param>
/// <param name="Settings">The cluster-wide broker settings and the group settings; null if none are saved.</param>
public sealed record BackupManifest(
    string? Cluster,
    DateTimeOffset Time,
    IReadOnlyList<BackupTopic> Topics,
    IReadOnlyList<AclRule> Rules,
    IReadOnlyList<BackupQuota> Quotas,
    IReadOnlyList<string> Users,
    IReadOnlyList<string> Missing,
    IReadOnlyList<BackupSettings>? Settings = null)
{
    public const string FileName = "manifest.json";

    private const int Format = 3;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter() },
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>The generations of topics that were created again, or lost records, after they were copied.</summary>
    public IReadOnlyList<BackupTopic> EarlierTopics { get; init; } = [];

    /// <summary>What the cluster stores in place of its users' passwords. Only Milena reveals it.</summary>
    [JsonInclude]
    internal IReadOnlyList<ScramKeys> UserKeys { get; init; } = [];

    internal IEnumerable<BackupTopic> AllGenerations => Topics.Concat(EarlierTopics);

    /// <summary>The relative paths of all record files in the backup.</summary>
    internal IEnumerable<string> Files => AllGenerations.SelectMany(topic => topic.Files);

    /// <summary>Reads and checks the manifest of a backup. The files that it lists are not checked.</summary>
    /// <returns>Null if the store has no manifest.</returns>
    /// <exception cref="BackupException">The manifest is damaged, or has an unsupported newer format.</exception>
    public static async Task<BackupManifest?> FindAsync(IBackupStore store, CancellationToken cancellation = default)
    {
        var path = store.PathOf(FileName);
        if (await store.FindManifestAsync(cancellation).ConfigureAwait(false) is not { } bytes)
        {
            return null;
        }

        try
        {
            using var file = JsonDocument.Parse(bytes);
            var format = file.RootElement.GetProperty("format").GetInt32();
            if (format is < OldManifests.FirstFormat or > Format)
            {
                throw new BackupException(
                    $"{path} has the format {format}, and this program reads up to {Format}: use a newer one.");
            }

            var text = file.RootElement.GetProperty("backup").GetRawText();
            var hasValidChecksum = file.RootElement.GetProperty("sha256").GetString() == ComputeSha256(text);
            var manifest = hasValidChecksum ? JsonSerializer.Deserialize<BackupManifest>(text, Json) : null;
            // Topic names are used in paths. Validate them to prevent path traversal.
            if (manifest is null || !manifest.AllGenerations.All(topic => TopicNames.IsValid(topic.Name)))
            {
                throw new BackupException($"{path} is damaged: its checksum is wrong.");
            }

            return OldManifests.Upgrade(manifest);
        }
        catch (Exception e)
            when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new BackupException($"{path} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Atomically replaces the manifest that was read from the store.</summary>
    internal Task WriteAsync(IBackupStore store, CancellationToken cancellation)
    {
        var text = JsonSerializer.Serialize(this, Json);
        return store.ReplaceManifestAsync(
            Encoding.UTF8.GetBytes(
                $$"""{"format":{{Format}},"sha256":"{{ComputeSha256(text)}}","backup":{{text}}}{{"\n"}}"""),
            hasSecrets: UserKeys.Count > 0,
            cancellation);
    }

    private static string ComputeSha256(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}

/// <param name="Time">The start of the last run that read this topic.</param>
/// <param name="Settings">The topic's own settings.</param>
/// <param name="Partitions">Ordered by number, from 0.</param>
public sealed record BackupTopic(
    string Name,
    Guid Id,
    DateTimeOffset Time,
    int Replicas,
    IReadOnlyDictionary<string, string> Settings,
    IReadOnlyList<BackupPartition> Partitions)
{
    /// <summary>
    /// The settings that Milena's brokers return only by name, such as the log id and the note; null if unknown.
    /// </summary>
    public IReadOnlyDictionary<string, string>? HiddenSettings { get; init; }

    /// <summary>Numbers the different logs that the backup has seen under this name.</summary>
    public int Generation { get; init; } = 1;

    internal LogHistory History => LogHistory.Parse(
        Id,
        HiddenSettings?.GetValueOrDefault(LogHistory.IdSetting),
        HiddenSettings?.GetValueOrDefault(TopicForks.Setting));

    /// <summary>What a feature has declared about the topic; null for an ordinary one.</summary>
    internal StateTopic? Declaration => StatefulFeatures.FindTopic(Name, Settings);

    internal CopyStage Stage => Declaration?.Stage ?? CopyStage.Records;

    internal bool IsPurgedByOwner => Declaration is { IsPurgedByOwner: true };

    internal IEnumerable<string> Files =>
        Partitions.SelectMany(
            (partition, number) => partition.Files.Select(file => BackupPaths.PathOf(Name, number, file)));
}

/// <param name="End">The offset that the next run begins at. All committed records before it are in the files.</param>
/// <param name="Files">The record files in offset order; usually one for each run that found new records.</param>
/// <param name="Groups">The committed offsets by consumer group. None is greater than <paramref name="End"/>.</param>
/// <param name="ShareGroups">
/// The start offsets by share group: all earlier records are processed. Null for none.
/// </param>
public sealed record BackupPartition(
    long End,
    IReadOnlyList<BackupFile> Files,
    IReadOnlyDictionary<string, BackupOffset> Groups,
    IReadOnlyDictionary<string, long>? ShareGroups = null)
{
    /// <summary>
    /// The log start offset at the last run; null if unknown. The files may contain records before this offset.
    /// </summary>
    public long? Start { get; init; }

    /// <summary>
    /// The offsets of the transactions that were open at the last run's moment, in order. A restore leaves their
    /// records out. The files have them, because they are committed by the next run.
    /// </summary>
    [JsonInclude]
    internal IReadOnlyList<OffsetSpan> Uncommitted { get; init; } = [];

    /// <summary>Whether the cluster has deleted offsets after the first run began, and before one read them.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool HasGap { get; init; }

    /// <summary>The offset from which the runs have read every offset; null if that is unknown.</summary>
    [JsonInclude]
    internal long? CompleteFrom { get; init; }

    /// <summary>The last record in the files; null if there is none, or it is unknown.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal RecordFingerprint? LastRecord { get; init; }

    /// <summary>The offsets of both consumer groups and share groups.</summary>
    internal IEnumerable<GroupPlace> Places =>
        Groups.Select(group => new GroupPlace(group.Key, IsShare: false, group.Value.Offset, group.Value.Note))
            .Concat(
                (ShareGroups ?? new Dictionary<string, long>())
                    .Select(group => new GroupPlace(group.Key, IsShare: true, group.Value, Note: "")));

    [JsonIgnore]
    public long Records => Files.Sum(file => file.Records);
}

/// <param name="First">The base offset, which appears in the file name. No record in the file is below it.</param>
/// <param name="Copy">
/// Distinguishes files with the same base offset. In a folder store, it counts how often the topic was copied again
/// from its start. In a bucket store, it is the id of the backup run.
/// </param>
public sealed record BackupFile(long First, long Records, long Bytes, string Sha256, int Copy = 0)
{
    /// <summary>
    /// Whether the name of its folder has a hash, because the topic's name alone would not work on every system.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasHashedFolder { get; init; }
}

/// <param name="Offset">The offset of the next record to read.</param>
/// <param name="Note">The metadata that the group committed with the offset.</param>
public sealed record BackupOffset(long Offset, string Note);

/// <param name="End">The offset after the last one.</param>
internal sealed record OffsetSpan(long Start, long End);

/// <summary>The saved offset of a consumer group or share group in one partition.</summary>
internal sealed record GroupPlace(string Id, bool IsShare, long Offset, string Note);

/// <param name="Name">The group id, or empty for the cluster-wide broker settings.</param>
public sealed record BackupSettings(ConfigResourceType Type, string Name, IReadOnlyDictionary<string, string> Settings);

public sealed record BackupQuota(QuotaEntity Entity, IReadOnlyDictionary<string, double> Limits);

/// <summary>A backup cannot be made, or is damaged or incomplete. The message names the file or topic.</summary>
public sealed class BackupException(string message, Exception? inner = null) : Exception(message, inner);
