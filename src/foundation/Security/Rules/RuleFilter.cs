namespace Milena.Security.Rules;

/// <summary>The filter of DescribeAcls and DeleteAcls. Null, or the number 1, matches any value.</summary>
/// <param name="Pattern">
/// 3 and 4 as in <see cref="RulePattern"/>, 1 for either, 2 for all rules that are in force for a resource of that
/// name.
/// </param>
public sealed record RuleFilter(
    sbyte ResourceType,
    string? ResourceName,
    sbyte Pattern,
    string? Principal,
    string? Host,
    sbyte Operation,
    sbyte Permission)
{
    private const sbyte Any = 1;
    private const sbyte InForce = 2;

    /// <returns>Null for a filter that can be used, else what is wrong with it.</returns>
    public string? Check()
    {
        if (ResourceType != Any && !Enum.IsDefined((ResourceType)ResourceType))
        {
            return $"No resource has the type {ResourceType}.";
        }

        if (Pattern is not (Any or InForce) && !Enum.IsDefined((RulePattern)Pattern))
        {
            return $"No ACL has the pattern type {Pattern}.";
        }

        if (Operation != Any && !Enum.IsDefined((Operation)Operation))
        {
            return $"No operation has the number {Operation}.";
        }

        if (Permission != Any && !Enum.IsDefined((RulePermission)Permission))
        {
            return $"An ACL allows or denies; {Permission} is neither.";
        }

        return null;
    }

    public bool Takes(AccessRule rule) =>
        (ResourceType == Any || ResourceType == (sbyte)rule.ResourceType)
        && (Operation == Any || Operation == (sbyte)rule.Operation)
        && (Permission == Any || Permission == (sbyte)rule.Permission)
        && (Principal is null || Principal == rule.Principal)
        && (Host is null || Host == rule.Host)
        && (Pattern is Any or InForce || Pattern == (sbyte)rule.Pattern)
        && (ResourceName is null || MatchesName(rule));

    private bool MatchesName(AccessRule rule)
    {
        if (rule.ResourceName == ResourceName)
        {
            return true;
        }

        if (Pattern != InForce)
        {
            return false;
        }

        if (rule.Pattern == RulePattern.Prefixed)
        {
            return ResourceName!.StartsWith(rule.ResourceName, StringComparison.Ordinal);
        }

        return rule.ResourceName == AccessRule.Any;
    }
}
