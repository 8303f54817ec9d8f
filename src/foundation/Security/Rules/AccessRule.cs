namespace Milena.Security.Rules;

/// <summary>How the name in a rule is compared with that of a resource. The numbers are Kafka's.</summary>
public enum RulePattern : sbyte
{
    /// <summary>The whole name; <c>*</c> fits every name.</summary>
    Literal = 3,

    /// <summary>The beginning of the name.</summary>
    Prefixed = 4,
}

/// <summary>Whether a rule allows or denies. The numbers are Kafka's.</summary>
public enum RulePermission : sbyte
{
    Deny = 2,
    Allow = 3,
}

/// <summary>One entry of an access control list, in Kafka's terms.</summary>
/// <param name="Principal">
/// In text form, such as <c>User:alice</c> or <c>Group:sales</c>; <c>User:*</c> is every principal.
/// </param>
/// <param name="Host">A client's address, or <c>*</c>.</param>
/// <param name="Operation">The operation, or <see cref="Operation.All"/> for every operation.</param>
public sealed record AccessRule(
    ResourceType ResourceType,
    string ResourceName,
    RulePattern Pattern,
    string Principal,
    string Host,
    Operation Operation,
    RulePermission Permission)
{
    public const string Any = "*";

    public const string Everyone = "User:*";

    /// <summary>Every user that is in at least one group.</summary>
    public const string EveryMember = "Group:*";

    /// <returns>An error message, or null if the rule is valid.</returns>
    public string? Check()
    {
        if (!Enum.IsDefined(ResourceType))
        {
            return $"No resource has the type {(sbyte)ResourceType}.";
        }

        if (!Enum.IsDefined(Pattern))
        {
            return $"An ACL is for a whole name or for a prefix, and not for the pattern type {(sbyte)Pattern}.";
        }

        if (!Enum.IsDefined(Operation))
        {
            return $"No operation has the number {(sbyte)Operation}.";
        }

        if (!Enum.IsDefined(Permission))
        {
            return $"An ACL allows or denies; {(sbyte)Permission} is neither.";
        }

        if (ResourceName.Length == 0)
        {
            return "The name of a resource cannot be empty.";
        }

        if (ResourceType == ResourceType.Cluster && ResourceName != Resource.Cluster.Name)
        {
            return $"The only resource of the type cluster is {Resource.Cluster.Name}.";
        }

        if (!Principal.Contains(':'))
        {
            return $"The principal '{Principal}' has no type: write User:{Principal}.";
        }

        if (Host.Length == 0)
        {
            return "The host of an ACL is an address, or * for any.";
        }

        return null;
    }
}
