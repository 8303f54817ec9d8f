using Akka.Cluster;
using Akka.Event;
using Akka.Util;

namespace Milena.Host.Membership;

/// <summary>Keeps this node from running beside a release that no rolling upgrade starts from.</summary>
/// <remarks>The node that has joined later gives way, so that a running cluster goes on.</remarks>
/// <param name="fail">Ends this node with a reason.</param>
internal sealed class UnsupportedPeers(Cluster cluster, Action<string> fail, ILoggingAdapter logger)
{
    private const string OldestRelease = "0.5.0";

    private static readonly AppVersion OldestVersion = AppVersion.Create(OldestRelease);

    /// <param name="peer">The subject of the first sentence.</param>
    public static string Explain(string peer) =>
        $"{peer} runs a release before {OldestRelease}, which cannot run beside this one. "
        + $"Upgrade the cluster to {OldestRelease} first, or stop all nodes before you start one with this release.";

    public void CheckMember(Member member)
    {
        if (member.AppVersion.CompareTo(OldestVersion) >= 0)
        {
            return;
        }

        var reason = Explain($"The node at {member.Address.Host}:{member.Address.Port}");
        if (member.IsOlderThan(cluster.SelfMember))
        {
            fail(reason);
            return;
        }

        logger.Error("{0}", reason);
        cluster.Down(member.Address);
    }
}
