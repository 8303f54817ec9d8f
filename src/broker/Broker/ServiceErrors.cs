using System.Collections.Concurrent;
using System.Numerics;
using Microsoft.Extensions.Logging;
using Milena.Security;

namespace Milena.Broker;

/// <summary>
/// Logs the permissions that the node's services lack. A service gets only a general authorization error, and its
/// clients see only that it fails.
/// </summary>
public sealed partial class ServiceErrors(ILogger logger)
{
    /// <summary>
    /// Bounds the table, because the clients of the REST proxy choose the resources that it asks for.
    /// </summary>
    private const int MaxTrackedRejections = 1000;

    private readonly ConcurrentDictionary<(Principal, Operation, Resource), int> _counts = new();

    /// <returns>False if the same rejection was seen before and is not due to be reported again.</returns>
    internal bool TryReport(Principal principal, Operation operation, Resource resource)
    {
        var key = (principal, operation, resource);
        if (_counts.Count >= MaxTrackedRejections && !_counts.ContainsKey(key))
        {
            // The table is full: do not log the rejection, but let the audit record it.
            return true;
        }

        // Services retry constantly, so a rejection is logged only when its count reaches a power of two.
        var occurrences = _counts.AddOrUpdate(key, 1, (_, count) => count + 1);
        if (!BitOperations.IsPow2(occurrences))
        {
            return false;
        }

        Lacks(logger, principal, operation, resource.Type, resource.Name);
        return true;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message =
            "{Principal} lacks permission {Operation} on {Type}:{Name}: add an ACL, or add the service and the users of brokers to super.users")]
    private static partial void Lacks(
        ILogger logger, Principal principal, Operation operation, ResourceType type, string name);
}
