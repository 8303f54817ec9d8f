using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>What a backup holds. It is written last, so a place without it, or with an older one, tells of a backup that was interrupted.</summary>
/// <param name="Cluster">The id of the cluster that it is from; null where the cluster has none.</param>
/// <param name="Time">When the newest run began.</param>
/// <param name="Rules">What users may do.</param>
/// <param name="Users">Those with passwords, which the cluster does not tell.</param>
/// <param name="Missing">What could not be read, as sentences.</param>
/// <param name="Settings">Those of all brokers and of groups. Older backups have none.</param>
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

    private const int CurrentFormat = 1;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter() },
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>The files that it names.</summary>
    internal IEnumerable<string> Files => Topics.SelectMany(topic => topic.Files);

    /// <summary>Reads and checks the manifest of a backup, and none of the files that it names.</summary>
    /// <returns>Null where there is none.</returns>
    /// <exception cref="BackupException">It is damaged, or newer than this program.</exception>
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
            if (format != CurrentFormat)
            {
                throw new BackupException($"{path} has the format {format}, and this program reads {CurrentFormat}: use a newer one.");
            }

            var text = file.RootElement.GetProperty("backup").GetRawText();
            var manifest = file.RootElement.GetProperty("sha256").GetString() == HashOf(text) ? JsonSerializer.Deserialize<BackupManifest>(text, Json) : null;
            // Names become paths, and must not lead out of the folder.
            return manifest is not null && manifest.Topics.All(topic => TopicNames.IsValid(topic.Name)) ? manifest : throw new BackupException($"{path} is damaged: its checksum is wrong.");
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new BackupException($"{path} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Puts this in place of the manifest that was found, at once or not at all.</summary>
    internal Task WriteAsync(IBackupStore store, CancellationToken cancellation)
    {
        var text = JsonSerializer.Serialize(this, Json);
        return store.ReplaceManifestAsync(Encoding.UTF8.GetBytes($$"""{"format":{{CurrentFormat}},"sha256":"{{HashOf(text)}}","backup":{{text}}}{{"\n"}}"""), cancellation);
    }

    private static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}

/// <param name="Time">When the run began that has read it last.</param>
/// <param name="Settings">Those that were made for this topic.</param>
/// <param name="Partitions">In their order, from 0 on.</param>
public sealed record BackupTopic(string Name, Guid Id, DateTimeOffset Time, int Replicas, IReadOnlyDictionary<string, string> Settings, IReadOnlyList<BackupPartition> Partitions)
{
    internal IEnumerable<string> Files => Partitions.SelectMany((partition, number) => partition.Files.Select(file => NameOf(Name, number, file.First, file.Copy)));

    /// <summary>Where a file of a partition lies in the backup. Brokers name theirs in the same way.</summary>
    internal static string NameOf(string topic, int partition, long first, int copy) => copy == 0 ? $"{topic}-{partition}/{first:D20}.log" : $"{topic}-{partition}/{first:D20}.{copy}.log";
}

/// <param name="End">The offset that the next run begins at. All committed records before it are in the files.</param>
/// <param name="Files">In the order of their offsets; mostly one for each run that found records.</param>
/// <param name="Groups">How far consumer groups had read, by their names. None is behind <paramref name="End"/>.</param>
/// <param name="ShareGroups">The same of share groups: all records before the offset are done with. Older backups have none.</param>
public sealed record BackupPartition(long End, IReadOnlyList<BackupFile> Files, IReadOnlyDictionary<string, BackupOffset> Groups, IReadOnlyDictionary<string, long>? ShareGroups = null)
{
    /// <summary>Of groups of both kinds.</summary>
    internal IEnumerable<GroupPlace> Places =>
        Groups.Select(group => new GroupPlace(group.Key, false, group.Value.Offset, group.Value.Note)).Concat((ShareGroups ?? new Dictionary<string, long>()).Select(group => new GroupPlace(group.Key, true, group.Value, "")));

    [JsonIgnore]
    public long Records => Files.Sum(file => file.Records);
}

/// <param name="First">The offset that the file is named after: none of its records has a lower one.</param>
/// <param name="Copy">Tells files apart that begin at the same offset: how often the topic was copied anew before, and in buckets the number of the run.</param>
public sealed record BackupFile(long First, long Records, long Bytes, string Sha256, int Copy = 0);

/// <param name="Offset">That of the next record to read.</param>
/// <param name="Note">What the group keeps with it.</param>
public sealed record BackupOffset(long Offset, string Note);

/// <summary>How far a group had read in a partition.</summary>
internal sealed record GroupPlace(string Id, bool IsShare, long Offset, string Note);

/// <param name="Name">Empty for all brokers.</param>
public sealed record BackupSettings(ConfigResourceType Type, string Name, IReadOnlyDictionary<string, string> Settings);

public sealed record BackupQuota(QuotaEntity Entity, IReadOnlyDictionary<string, double> Limits);

/// <summary>A backup cannot be made, or is not what it should be. The message says which file or topic is the reason.</summary>
public sealed class BackupException(string message, Exception? inner = null) : Exception(message, inner);
