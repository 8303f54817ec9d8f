namespace Milena.Security.Rules;

/// <summary>The filter of DescribeAcls and DeleteAcls. Null, or the number 1, matches any value.</summary>
/// <param name="Pattern">
/// Kafka's pattern type filter: 1 (ANY), 2 (MATCH: every rule that applies to the named resource, including wildcard
/// and prefix rules), or a <see cref="RulePattern"/> value.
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
    private const sbyte MatchPatternType = 2;

    /// <returns>An error message, or null if the filter is valid.</returns>
    public string? Check()
    {
        if (ResourceType != Any && !Enum.IsDefined((ResourceType)ResourceType))
        {
            return $"No resource has the type {ResourceType}.";
        }

        if (Pattern is not (Any or MatchPatternType) && !Enum.IsDefined((RulePattern)Pattern))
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

    /// <summary>Whether the rule matches this filter.</summary>
    public bool Takes(AccessRule rule) =>
        (ResourceType == Any || ResourceType == (sbyte)rule.ResourceType)
        && (Operation == Any || Operation == (sbyte)rule.Operation)
        && (Permission == Any || Permission == (sbyte)rule.Permission)
        && (Principal is null || Principal == rule.Principal)
        && (Host is null || Host == rule.Host)
        && (Pattern is Any or MatchPatternType || Pattern == (sbyte)rule.Pattern)
        && (ResourceName is null || MatchesName(rule));

    private bool MatchesName(AccessRule rule)
    {
        if (rule.ResourceName == ResourceName)
        {
            return true;
        }

        if (Pattern != MatchPatternType)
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
