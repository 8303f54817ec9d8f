using System.Globalization;
using System.Text;
using Milena.Model;
using Milena.Streams;

namespace Milena.Sql.Server.Recovery;

/// <summary>The logs that a query of a file had at one commit, as the metadata of an offset names them.</summary>
/// <param name="idsByKey">The log ids. A hash stands for each topic's name, because the metadata is small.</param>
/// <param name="forkId">The newest fork of those logs; 0 if they had none.</param>
internal sealed class CommittedLogs(Dictionary<string, Guid> idsByKey, long forkId)
{
    private const string LogsPrefix = "logs=";
    private const string ForkPrefix = "fork=";

    public long ForkId => forkId;

    public static string Format(IReadOnlyDictionary<string, LogVersion> versions)
    {
        var ids = versions.Select(log => $"{FormatKey(log.Key)}:{Uuid.ToText(log.Value.LogId)}");
        var newestForkId = versions.Values.Max(version => version.ForkId);
        return string.Create(
            CultureInfo.InvariantCulture, $"{LogsPrefix}{string.Join(',', ids)} {ForkPrefix}{newestForkId}");
    }

    /// <summary>Metadata that names no logs, such as that of Kafka's tools, gives none.</summary>
    public static CommittedLogs Parse(string metadata)
    {
        var idsByKey = new Dictionary<string, Guid>();
        foreach (var item in FindEntry(metadata, LogsPrefix).Split(','))
        {
            if (item.Split(':') is [var key, var text] && Uuid.TryParse(text, out var id))
            {
                idsByKey[key] = id;
            }
        }

        var hasFork = long.TryParse(FindEntry(metadata, ForkPrefix), CultureInfo.InvariantCulture, out var forkId);
        return new CommittedLogs(idsByKey, hasFork ? forkId : 0);
    }

    public bool Names(MarkedLog log) => idsByKey.ContainsKey(FormatKey(log.Name));

    public bool HasOtherId(MarkedLog log) =>
        idsByKey.TryGetValue(FormatKey(log.Name), out var id) && !log.History.Continues(id);

    private static string FormatKey(string topic) =>
        $"{unchecked((ulong)Murmur3.Hash(Encoding.UTF8.GetBytes(topic))):x}";

    private static string FindEntry(string metadata, string prefix)
    {
        var entry = Array.Find(metadata.Split(' '), part => part.StartsWith(prefix, StringComparison.Ordinal));
        return entry?[prefix.Length..] ?? "";
    }
}
