using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Reads and writes the package list topic. Reading stops on an error, or when the topic is deleted. Thread-safe.
/// </summary>
/// <remarks>
/// Write access to the topic must not be enough to install code, so each value is signed:
/// <code>
/// 64 bytes   HMAC-SHA256 of the topic's log id, the record's key and the JSON, in hexadecimal
/// the rest   JSON
/// </code>
/// A list also names its own offset. Readers therefore ignore a replayed list, and of two lists that are written at
/// once they accept only the first. Restores and mirrors keep the log id and the offsets, so their copies are valid
/// on a node that <see cref="HubOptions.AcceptsCopies"/>. A list that was written to this very topic is valid under
/// any log id. Otherwise a change of that setting could hide the newer lists, and so bring back an old one.
/// </remarks>
internal sealed class PackageLog : IAsyncDisposable
{
    private const string ListKey = "list";
    private const string ReportKey = "report";
    private const int SignatureLength = 2 * HMACSHA256.HashSizeInBytes;

    /// <summary>The topic is not compacted, or a client without the signing key could overwrite the list.</summary>
    private static readonly Dictionary<string, string> Configs =
        new() { ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1" };

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web);

    private readonly Producer _producer;
    private readonly LogHistory _history;
    private readonly byte[] _key;
    private readonly bool _acceptsCopies;
    private readonly TopicFollower<string> _follower;
    private volatile PackageList? _list;
    private volatile ImmutableSortedDictionary<int, NodeReport> _reports =
        ImmutableSortedDictionary<int, NodeReport>.Empty;

    /// <summary>The JSON of the newest list that was refused, unless a valid list has followed it.</summary>
    private volatile byte[]? _foreignList;

    private PackageLog(MilenaClient client, LogHistory history, HubOptions options, Action onRecordsRead)
    {
        _producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });
        _history = history;
        _key = Encoding.UTF8.GetBytes(options.Key);
        _acceptsCopies = options.AcceptsCopies;
        var following = new FollowOptions<string>(HubOptions.ListTopic, ApplyRecord)
        {
            IsOrdered = true,
            Moved = _ => onRecordsRead(),
        };
        _follower = new TopicFollower<string>(client, following, history.TopicId, partitions: 1);
    }

    /// <summary>The newest list that is read so far; null for none.</summary>
    public PackageList? List => _list;

    /// <summary>The newest report of each node.</summary>
    public ImmutableSortedDictionary<int, NodeReport> Reports => _reports;

    /// <summary>Whether a refused list was written after <see cref="List"/>.</summary>
    public bool HasForeignList => _foreignList is not null;

    /// <inheritdoc cref="TopicFollower{TKey}.Ended"/>
    public Task<Exception> Ended => _follower.Ended;

    /// <summary>
    /// Whether the list has come from another cluster. Its reports are those of that cluster's nodes, and the topic may
    /// be read-only here.
    /// </summary>
    private bool IsListCopied => (_list?.TopicId ?? _history.LogId) != _history.TopicId;

    public static Task CreateTopicAsync(MilenaClient client, CancellationToken cancellation) =>
        HubTopics.PrepareAsync(client.Admin, HubOptions.ListTopic, Configs, cancellation);

    /// <summary>Begins to read the topic.</summary>
    /// <param name="moved">Called after records were read.</param>
    public static async Task<PackageLog> OpenAsync(
        MilenaClient client, HubOptions options, Action moved, CancellationToken cancellation)
    {
        await HubTopics.CorrectSettingsAsync(client.Admin, HubOptions.ListTopic, Configs, cancellation);
        var histories = await client.Admin.DescribeLogHistoriesAsync([HubOptions.ListTopic], cancellation);
        return new PackageLog(client, histories[HubOptions.ListTopic], options, moved);
    }

    /// <summary>Completes when all that was written before the call is read.</summary>
    /// <param name="pastOpenTransactions">
    /// See <see cref="TopicFollower{TKey}.GetEndOffsetsAsync"/>. A writer passes true to predict its record's offset.
    /// </param>
    /// <returns>The offset up to which it has read.</returns>
    public async Task<long> CatchUpAsync(bool pastOpenTransactions, CancellationToken cancellation)
    {
        try
        {
            await _follower.VerifyTopicIdAsync(cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            // The topic was deleted. Stop the follower, which would otherwise keep waiting for records.
            _follower.End(e);
            throw;
        }

        var ends = await _follower.GetEndOffsetsAsync(pastOpenTransactions, cancellation);
        await _follower.WaitAsync(ends, cancellation);
        return ends.Values.Single();
    }

    /// <returns>False if another record has taken the list's offset.</returns>
    /// <exception cref="ClientException">The list may or may not have taken effect.</exception>
    public async Task<bool> TryWriteAsync(PackageList list, CancellationToken cancellation)
    {
        var placed = list with { TopicId = _history.TopicId, LogId = _history.LogId };
        var offset = await SendSignedAsync(ListKey, placed, cancellation);
        await CatchUpAsync(pastOpenTransactions: true, cancellation);
        if (offset < 0)
        {
            throw new ClientException(ErrorCode.RequestTimedOut, "The broker has named no offset.");
        }

        return offset == list.Offset;
    }

    public Task ReportAsync(NodeReport report, CancellationToken cancellation)
    {
        if (!IsListCopied)
        {
            return SendSignedAsync(ReportKey, report, cancellation);
        }

        _reports = _reports.SetItem(report.Node, report);
        return Task.CompletedTask;
    }

    /// <summary>
    /// After a change of the key, signs the newest list again if it has exactly the packages that this node accepted
    /// under the former key. So no unknown code is signed, and a node that has missed a change does not undo it.
    /// </summary>
    public async Task SignAgainAsync(IReadOnlyList<SharedPackage> accepted, CancellationToken cancellation)
    {
        while (IsSignatureOutdated(accepted))
        {
            var offset = await CatchUpAsync(pastOpenTransactions: true, cancellation);
            if (IsSignatureOutdated(accepted))
            {
                await TryWriteAsync(new PackageList(offset, PackageList.None.Offset, accepted), cancellation);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _follower.DisposeAsync();
        await _producer.DisposeAsync();
    }

    private bool IsSignatureOutdated(IReadOnlyList<SharedPackage> accepted)
    {
        if (_list is not null || accepted.Count == 0 || _foreignList is not { } foreignList)
        {
            return false;
        }

        // Unsigned JSON is compared, and never parsed.
        return foreignList.AsSpan().IndexOf(JsonSerializer.SerializeToUtf8Bytes(accepted, Json)) >= 0;
    }

    private async Task<long> SendSignedAsync<T>(string key, T content, CancellationToken cancellation)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(content, Json);
        byte[] value = [.. ComputeSignature(_history.LogId, key, json), .. json];
        var delivery = await _producer.SendAsync(
            HubOptions.ListTopic, key, value, Serdes.For<string>(), Serdes.For<byte[]>(), headers: null, partition: 0,
            cancellation: cancellation);
        return delivery.Offset;
    }

    private byte[] ComputeSignature(Guid logId, string key, ReadOnlySpan<byte> json)
    {
        byte[] signed = [.. Encoding.ASCII.GetBytes($"{logId:N} {key} "), .. json];
        return Encoding.ASCII.GetBytes(Convert.ToHexString(HMACSHA256.HashData(_key, signed)));
    }

    private bool IsSignedFor(Guid logId, string key, ReadOnlySpan<byte> value) =>
        CryptographicOperations.FixedTimeEquals(
            ComputeSignature(logId, key, value[SignatureLength..]), value[..SignatureLength]);

    private void ApplyList(byte[] value, long offset)
    {
        var json = PackageListMigration.AddIds(
            value[SignatureLength..], _history, id => IsSignedFor(id, ListKey, value));
        if (PackageList.FindLogId(json) is not { } logId || !IsSignedFor(logId, ListKey, value))
        {
            _foreignList = json;
            return;
        }

        if (JsonSerializer.Deserialize<PackageList>(json, Json) is not { } list || list.Offset != offset)
        {
            return;
        }

        var mayBeCopy = _acceptsCopies && logId == _history.LogId;
        if (list.TopicId != _history.TopicId && !mayBeCopy)
        {
            _foreignList = json;
            return;
        }

        _list = list;
        _foreignList = null;
    }

    private void ApplyRecord(ConsumedRecord<string, byte[]> record)
    {
        if (record.Value is not { Length: > SignatureLength } value)
        {
            return;
        }

        if (record.Key == ListKey)
        {
            ApplyList(value, record.Offset);
        }
        else if (record.Key == ReportKey && !IsListCopied && IsSignedFor(_history.LogId, ReportKey, value))
        {
            ApplyReport(value.AsSpan(SignatureLength));
        }
    }

    private void ApplyReport(ReadOnlySpan<byte> json)
    {
        if (JsonSerializer.Deserialize<NodeReport>(json, Json) is { } report)
        {
            var lastReportedList = _reports.GetValueOrDefault(report.Node)?.List ?? -1;
            if (report.List >= lastReportedList)
            {
                _reports = _reports.SetItem(report.Node, report);
            }
        }
    }
}
