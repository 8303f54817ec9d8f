using Milena.Model;
using Milena.Network;
using Milena.Security.Quotas;

namespace Milena.Broker.Handlers;

/// <summary>Charges one request to its client's quota of created and deleted partitions (KIP-599).</summary>
/// <param name="strictFrom">
/// The first version that can be refused. Older clients do not know the error, so they are served and throttled
/// afterwards.
/// </param>
internal sealed class MutationQuota(BrokerContext broker, RequestContext context, short strictFrom)
{
    public const string ExceededMessage =
        "The client has used up its quota of changes to partitions (controller_mutation_rate).";

    private readonly Dictionary<string, long> _chargedPartitionsByTopic = [];
    private bool _mustThrottle;

    /// <summary>Charges each topic to the quota, and removes from the list the topics that exceed it.</summary>
    /// <returns>The removed topics.</returns>
    public List<T> TakeExceeding<T>(List<T> topics, Func<T, string> nameOf, Func<T, int> partitionsOf)
    {
        if (!broker.MutationQuotas.AreSet)
        {
            return [];
        }

        var rejected = topics.FindAll(topic => !TryChargeTopic(nameOf(topic), partitionsOf(topic)));
        topics.RemoveAll(rejected.Contains);
        return rejected;
    }

    /// <summary>
    /// Refunds the charge for a topic that the controller has rejected. There is no refund after a timeout or a
    /// controller change, because the request may have taken effect.
    /// </summary>
    public void RefundIfRefused(string topic, ErrorCode result)
    {
        var isRefused = result is not (ErrorCode.None or ErrorCode.RequestTimedOut or ErrorCode.NotController);
        if (isRefused && _chargedPartitionsByTopic.Remove(topic, out var partitions))
        {
            ChargePartitions(-partitions);
        }
    }

    public int GetThrottleTimeMs()
    {
        if (!_mustThrottle)
        {
            return 0;
        }

        // A charge of zero only reads the current throttle time.
        var throttleTime = ChargePartitions(partitions: 0);
        return (int)Math.Ceiling(throttleTime.TotalMilliseconds);
    }

    private bool TryChargeTopic(string topic, int partitions)
    {
        if (partitions == 0)
        {
            return true;
        }

        var principal = context.Connection.Principal;
        if (context.ApiVersion < strictFrom)
        {
            _mustThrottle = ChargePartitions(partitions) > TimeSpan.Zero;
        }
        else if (broker.MutationQuotas.TryTake(
            QuotaKeys.ControllerMutationRate, principal, context.ClientId, partitions)
            > TimeSpan.Zero)
        {
            _mustThrottle = true;
            return false;
        }

        _chargedPartitionsByTopic[topic] = _chargedPartitionsByTopic.GetValueOrDefault(topic) + partitions;
        return true;
    }

    private TimeSpan ChargePartitions(long partitions) =>
        broker.MutationQuotas.Take(
            QuotaKeys.ControllerMutationRate, context.Connection.Principal, context.ClientId, partitions);
}
