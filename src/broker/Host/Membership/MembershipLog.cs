using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;

namespace Milena.Host.Membership;

internal static partial class MembershipLog
{
    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node has no metadata, and the cluster {ClusterId} expects its node {NodeId} at this address. "
            + "It joins that cluster through {Sender}")]
    public static partial void JoinsClaimingCluster(ILogger log, string clusterId, int nodeId, HostPort sender);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Port {Port} of the metadata quorum is taken; it listens on {Chosen}. Choose one with --quorum-listen.")]
    public static partial void QuorumPortTaken(ILogger log, int port, int chosen);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "This node leads the metadata quorum in epoch {Epoch}: the controller runs here")]
    public static partial void Controller(ILogger log, int epoch);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The cluster id {Wanted} has no effect: this node's cluster was bootstrapped as {ClusterId}, and keeps that id")]
    public static partial void KeepsClusterId(ILogger log, string wanted, string clusterId);

    [LoggerMessage(
        Level = LogLevel.Error, Message = "No snapshot could be written in place of the damaged metadata log: {Error}")]
    public static partial void ImageNotSaved(ILogger log, string error);
}
