using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Platform;

namespace Milena.Host.Membership;

/// <summary>Brokers whose process has ended, as shown by their machine refusing connections.</summary>
/// <remarks>
/// A killed node breaks its connections at once, while heartbeats detect it only after a timeout. Entries hold the
/// broker epoch, so a restarted broker is not affected.
/// </remarks>
/// <param name="owner">
/// The only actor that uses this class. It receives <see cref="Probed"/>, and must pass it to this class.
/// </param>
internal sealed class DeadBrokers(
    MembershipActor.Dependencies node, Cluster cluster, IActorRef owner, ILoggingAdapter logger)
{
    /// <param name="IsGone">True if the machine refuses connections at that address.</param>
    public sealed record Probed(Address Address, bool IsGone) : INoSerializationVerificationNeeded;

    private static readonly TimeSpan ProbeAgainAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    private static readonly Backoff ProbeBackoff = new(TimeSpan.FromMilliseconds(8), ProbeTimeout);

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
    private readonly HashSet<Address> _probing = [];
    private readonly Dictionary<Address, long> _probedAt = [];

    /// <summary>
    /// The members whose address has refused a connection. A later process at that address is another member.
    /// </summary>
    private readonly HashSet<UniqueAddress> _endedMembers = [];

    /// <summary>
    /// Whether the machine refuses connections at that address, now or within half a second. A timeout does not count
    /// as a rejection.
    /// </summary>
    public static async Task<bool> IsConnectionRefusedAsync(Address address, TimeProvider time)
    {
        for (var probe = 1; probe < MaxProbes; probe++)
        {
            if (await IsConnectionRefusedNowAsync(address, time))
            {
                return true;
            }

            await Task.Delay(ProbeBackoff.GetDelay(probe), time);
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

    /// <summary>Checks whether a broker's process is gone after its connection broke.</summary>
    public void OnDisconnected(Address address)
    {
        if (FindOtherBrokersAt(address).Any())
        {
            StartProbe(address);
        }
    }

    /// <summary>Checks an unreachable member now and then, because its end may have broken no connection.</summary>
    public void ProbeAgain(Address address)
    {
        if (!_probedAt.TryGetValue(address, out var probedAt) || node.Time.GetElapsedTime(probedAt) > ProbeAgainAfter)
        {
            StartProbe(address);
        }
    }

    public void OnProbed(Probed probed)
    {
        _probing.Remove(probed.Address);
        if (!probed.IsGone)
        {
            return;
        }

        var members = cluster.State.Members.Select(member => member.UniqueAddress).ToList();
        _endedMembers.IntersectWith(members);
        _endedMembers.UnionWith(members.Where(member => member.Address == probed.Address));
        foreach (var broker in FindOtherBrokersAt(probed.Address))
        {
            _entries[broker.Id] = (broker.Epoch, node.Time.GetTimestamp());
        }
    }

    public void Forget(int brokerId) => _entries.Remove(brokerId);

    public bool HasEnded(UniqueAddress member) => _endedMembers.Contains(member);

    public bool Contains(BrokerRegistration broker) =>
        _entries.TryGetValue(broker.Id, out var entry)
        && entry.Epoch == broker.Epoch
        && node.Time.GetElapsedTime(entry.Since) < node.Configuration.Timeouts.ForSilence(TimeToLive);

    private void StartProbe(Address address)
    {
        if (_probing.Add(address))
        {
            _probedAt[address] = node.Time.GetTimestamp();
            ProbeAsync(address).PipeOrLog(owner, logger, otherwise: new Probed(address, IsGone: false));
        }
    }

    private async Task<Probed> ProbeAsync(Address address) =>
        new(address, await IsConnectionRefusedAsync(address, node.Time));

    private IEnumerable<BrokerRegistration> FindOtherBrokersAt(Address address) =>
        node.Metadata.Current.Brokers.Values.Where(
            broker => broker.Id != node.Configuration.NodeId && NodeAddress.Of(broker) == address);
}
