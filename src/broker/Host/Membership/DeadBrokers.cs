using System.Net.Sockets;
using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>Brokers whose process has ended, as shown by their machine refusing connections.</summary>
/// <remarks>
/// A killed node breaks its connections at once, while heartbeats detect it only after a timeout. Entries hold the
/// broker epoch, so a restarted broker is not affected.
/// </remarks>
internal sealed class DeadBrokers(TimeProvider time, FailureTimeouts timeouts)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The pause after the first probe. It doubles after each further probe.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(8);

    /// <summary>
    /// Several probes are needed: the system closes a dying process's sockets one by one, so it may still listen after
    /// its connections broke.
    /// </summary>
    private const int MaxProbes = 7;

    /// <summary>
    /// How long an entry is valid. By then, either missing heartbeats have confirmed the failure or the broker is
    /// alive.
    /// </summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(5);

    private readonly Dictionary<int, (long Epoch, long Since)> _entries = [];

    /// <summary>
    /// Whether the machine refuses connections at that address, now or within half a second. A timeout does not count
    /// as a rejection.
    /// </summary>
    public static async Task<bool> IsConnectionRefusedAsync(Address address, TimeProvider time)
    {
        var pause = FirstPause;
        for (var probe = 1; probe < MaxProbes; probe++)
        {
            if (await IsConnectionRefusedNowAsync(address, time))
            {
                return true;
            }

            await Task.Delay(pause, time);
            pause *= 2;
        }

        return await IsConnectionRefusedNowAsync(address, time);
    }

    private static async Task<bool> IsConnectionRefusedNowAsync(Address address, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(ProbeTimeout, time);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address.Host!, address.Port!.Value, timeout.Token);
            return false;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }

    public void Add(BrokerRegistration broker) => _entries[broker.Id] = (broker.Epoch, time.GetTimestamp());

    public bool Contains(BrokerRegistration broker) =>
        _entries.TryGetValue(broker.Id, out var entry)
        && entry.Epoch == broker.Epoch
        && time.GetElapsedTime(entry.Since) < timeouts.ForSilence(TimeToLive);
}
