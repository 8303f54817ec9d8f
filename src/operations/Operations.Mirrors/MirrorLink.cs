using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>A node's source and local clients for one mirror. Valid until the mirror's settings change.</summary>
/// <param name="own">A client of this cluster. The link disposes it.</param>
public sealed class MirrorLink(StoredMirror mirror, IMirrorHost host, MilenaClient own, TimeProvider time, ILogger log)
    : IAsyncDisposable
{
    /// <summary>
    /// Shorter than the default request timeout, so that an operator who starts a mirror gets the source's error
    /// instead of a timeout.
    /// </summary>
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(15);

    private readonly Lock _gate = new();
    private MilenaClient? _source;
    private bool _isDisposed;

    public string Name => mirror.Name;

    internal MirrorSettings Settings => mirror.Settings;

    internal IMirrorHost Host => host;

    internal MilenaClient Local => own;

    internal TimeProvider Time => time;

    internal ILogger Log => log;

    /// <summary>By topic id: up to which offsets failback has found both clusters to agree since a cutover.</summary>
    internal ConcurrentDictionary<Guid, (DateTimeOffset SwitchedAt, IReadOnlyList<long> Ends)> VerifiedEnds { get; } =
        new();

    /// <summary>The topics whose records cannot flow back until an operator acts, as of the last round.</summary>
    internal IReadOnlySet<string> BlockedTopics { get; set; } = new HashSet<string>();

    /// <summary>The chosen topics that the last round could not mirror.</summary>
    internal IReadOnlySet<string> RejectedTopics { get; set; } = new HashSet<string>();

    /// <summary>
    /// The source client. It is created lazily, so that a missing certificate file fails only one copy pass.
    /// </summary>
    internal MilenaClient Source
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return _source ??= ConnectToSource(mirror.Settings, Timeout);
            }
        }
    }

    /// <summary>Asks a source for its id, and for the topics that the settings choose.</summary>
    /// <exception cref="MirrorRejectedException">The source cannot be used with these settings.</exception>
    public static async Task<(string ClusterId, IReadOnlyList<string> Topics)> CheckAsync(MirrorSettings settings)
    {
        using var limit = new CancellationTokenSource(Timeout + TimeSpan.FromSeconds(5));
        try
        {
            await using var source = ConnectToSource(settings, Timeout / 2);
            var id = await GetClusterIdAsync(source, limit.Token);
            var topics = await source.Admin.ListTopicsAsync(cancellation: limit.Token);
            return (id,
                [.. topics.Select(topic => topic.Name).Where(settings.TakesTopic).Order(StringComparer.Ordinal)]);
        }
        catch (Exception e)
            when (e is ClientException or FormatException or IOException or OperationCanceledException
                or NotSupportedException)
        {
            var reason = e switch
            {
                OperationCanceledException => "It does not respond.",
                NotSupportedException => $"{e.Message} The address may be a controller's: name a listener for clients, of Kafka 2.4 or later.",
                _ => e.Message,
            };
            throw new MirrorRejectedException(
                settings.Hide($"This cluster's broker cannot use the source at {settings.Servers}. {reason}"));
        }
    }

    /// <summary>The mirror as it is now.</summary>
    /// <returns>Null if it was stopped, or has other settings than this link.</returns>
    public MirrorContext? FindContext()
    {
        if (host.Find(Name) is not { } current)
        {
            return null;
        }

        var isUnchanged = current.Settings.Equals(mirror.Settings)
            && current.SourceClusterId == mirror.SourceClusterId
            && current.Owner == mirror.Owner;
        return isUnchanged ? new MirrorContext(this, current) : null;
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        if (_source is not null)
        {
            await _source.DisposeAsync();
        }

        await own.DisposeAsync();
    }

    internal static async Task<string> GetClusterIdAsync(MilenaClient source, CancellationToken cancellation) =>
        (await source.Admin.DescribeClusterAsync(cancellation: cancellation)).Id ?? "";

    private static MilenaClient ConnectToSource(MirrorSettings settings, TimeSpan timeout) => MilenaClient.Connect(
        new TcpTransport(settings.Security),
        settings.Servers,
        new ClientOptions
        {
            ClientId = settings.Find("client.id") ?? "milena-mirror",
            AllowTopicCreation = false,
            CallTimeout = timeout,
        });
}
