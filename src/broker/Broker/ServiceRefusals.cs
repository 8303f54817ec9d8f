using System.Collections.Concurrent;
using System.Numerics;
using Microsoft.Extensions.Logging;
using Milena.Security;

namespace Milena.Broker;

/// <summary>Names the rights that services on nodes lack: a service hears only that it has one too few, and its clients see that it does not work.</summary>
public sealed partial class ServiceRefusals(ILogger logger)
{
    /// <summary>Of the REST proxy, clients choose what it asks for.</summary>
    private const int MaxKnown = 1000;

    private readonly ConcurrentDictionary<(Principal, Operation, Resource), int> _counts = new();

    /// <returns>False where the same was refused before, and it is not time to tell of it again.</returns>
    internal bool Note(Principal principal, Operation operation, Resource resource)
    {
        var key = (principal, operation, resource);
        // Services try again and again: each line comes after twice as many refusals as the one before.
        if (_counts.Count >= MaxKnown && !_counts.ContainsKey(key))
        {
            // Not told in the log, and still news to an audit.
            return true;
        }

        if (!BitOperations.IsPow2(_counts.AddOrUpdate(key, 1, (_, count) => count + 1)))
        {
            return false;
        }

        Lacks(logger, principal, operation, resource.Type, resource.Name);
        return true;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Principal} lacks the right {Operation} on {Type}:{Name}: add a rule for it, or the service and the users of brokers to super.users")]
    private static partial void Lacks(ILogger logger, Principal principal, Operation operation, ResourceType type, string name);
}
