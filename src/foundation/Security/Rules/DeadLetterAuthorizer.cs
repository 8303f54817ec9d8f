namespace Milena.Security.Rules;

/// <summary>Lets a principal read a default dead-letter topic only if it may also read the source topic.</summary>
/// <remarks>Brokers copy records there unasked, so an ACL that merely matches the name must not reveal them.</remarks>
internal sealed class DeadLetterAuthorizer(IAuthorizer rules) : IAuthorizer
{
    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
    {
        if (!rules.IsAllowed(principal, host, operation, resource))
        {
            return false;
        }

        var readsTopic = operation == Operation.Read && resource.Type == ResourceType.Topic;
        var source = readsTopic ? DefaultDeadLetterTopics.FindSource(resource.Name) : null;
        return source is null || rules.IsAllowed(principal, host, operation, Resource.Topic(source));
    }

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        rules.IsAllowedOnAny(principal, host, operation, type);
}
