using System.Net;
using Milena.Client;
using Milena.Model;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>Formats ACLs as text or shell commands, and detects likely mistakes in them.</summary>
public static class RuleText
{
    public static string WordOf(AclResourceType type) => type switch
    {
        AclResourceType.TransactionalId => "transactional id",
        AclResourceType.DelegationToken => "delegation token",
        _ => type.ToString().ToLowerInvariant(),
    };

    public static string WordOf(AclPermission permission) => permission == AclPermission.Deny ? "deny" : "allow";

    /// <summary>Describes an ACL's resource, such as <c>the topic 'orders'</c> or <c>all topics</c>.</summary>
    public static string ResourceOf(AclRule rule) => rule switch
    {
        { ResourceType: AclResourceType.Cluster } => "the cluster",
        { Pattern: AclPattern.Prefixed } => $"{WordOf(rule.ResourceType)}s that begin with '{rule.ResourceName}'",
        { ResourceName: "*" } => $"all {WordOf(rule.ResourceType)}s",
        _ => $"the {WordOf(rule.ResourceType)} '{rule.ResourceName}'",
    };

    /// <summary>Describes an ACL, such as <c>allow User:alice read on the topic 'orders' from 10.0.0.7</c>.</summary>
    public static string Of(AclRule rule) =>
        $"{WordOf(rule.Permission)} {rule.Principal} {AccessGrant.WordOf(rule.Operation)} on {ResourceOf(rule)}"
        + (rule.Host == "*" ? "" : $" from {rule.Host}");

    /// <summary>The command that adds a rule.</summary>
    public static string CommandToAdd(AclRule rule) =>
        $"milena acl {WordOf(rule.Permission)} {QuoteForShell(UserOf(rule.Principal))} {AccessGrant.WordOf(rule.Operation)} {FormatResourceOptions(rule)}"
        + (rule.Host == "*" ? "" : $" --host {QuoteForShell(rule.Host)}");

    /// <summary>The command that deletes this rule and no other.</summary>
    public static string CommandToDelete(AclRule rule) =>
        $"milena acl delete --user {QuoteForShell(UserOf(rule.Principal))} {FormatResourceOptions(rule)}{(rule.Pattern == AclPattern.Literal ? " --literal" : "")} "
        + $"--only {WordOf(rule.Permission)} --operation {AccessGrant.WordOf(rule.Operation)} --host {QuoteForShell(rule.Host)}";

    /// <summary>
    /// Removes the <c>User:</c> prefix from a principal. This is the inverse of <see cref="AccessGrant.PrincipalOf"/>.
    /// </summary>
    public static string UserOf(string principal) => principal.Split(':') is ["User", var name] ? name : principal;

    /// <summary>
    /// Returns warnings about likely mistakes in a valid ACL, which brokers would accept silently.
    /// </summary>
    /// <param name="prefixed">How the user asks for a prefix, such as <c>--prefixed</c>.</param>
    public static IEnumerable<string> WarningsFor(AclRule rule, string prefixed)
    {
        var name = rule.ResourceName;
        if (name != "*" && name.Contains('*'))
        {
            yield return DescribeLiteralStar(rule, prefixed);
        }
        else if (rule is { ResourceType: AclResourceType.Topic, ResourceName: not "*" })
        {
            // "." and ".." are valid prefixes but not valid topic names, so append a letter before validating.
            var sampleName = name.StartsWith('.') && rule.Pattern == AclPattern.Prefixed ? $"{name}a" : name;
            if (!TopicNames.TryValidate(sampleName, out var reason))
            {
                yield return $"The ACL for '{name}' fits no topic. {reason}";
            }
        }

        if (rule.Principal.Contains('*') && rule.Principal is not (AccessRule.Everyone or AccessRule.EveryMember))
        {
            yield return $"The * in '{rule.Principal}' is no wildcard: an ACL is for one user, or with * alone for all.";
        }
        else if (CorrectTypeCase(rule.Principal) is { } corrected)
        {
            yield return $"The ACL for '{rule.Principal}' fits no user: write {corrected}.";
        }

        if (rule.Host != "*" && !IsAddress(rule.Host))
        {
            yield return $"The ACL for the host '{rule.Host}' fits no client: a host is one IP address, or * alone for all.";
        }
    }

    /// <summary>
    /// Whether the host is an IP address. Rejects short forms like <c>10.1</c>: brokers compare text.
    /// </summary>
    internal static bool IsAddress(string host) =>
        IPAddress.TryParse(host, out var address) && (host.Contains(':') || address.ToString() == host);

    private static string DescribeLiteralStar(AclRule rule, string prefixed)
    {
        var name = rule.ResourceName;
        var type = WordOf(rule.ResourceType);
        var scope = rule.Pattern switch
        {
            AclPattern.Prefixed => $"{type}s that begin with these very characters. ",
            _ => $"a {type} with this very name. ",
        };
        var problem = $"The * in '{name}' is no wildcard: the ACL is only for {scope}";
        var start = name[..name.IndexOf('*')].TrimEnd();
        if (start.Length > 0)
        {
            return problem + $"For all {type}s that begin with '{start}', write '{start}' with {prefixed}.";
        }

        return problem
            + $"ACLs are for a whole name, for the beginning of names ({prefixed}), or with * alone for all.";
    }

    /// <returns><c>User:alice</c> for <c>user:alice</c>; null unless the principal's type has the wrong case.</returns>
    private static string? CorrectTypeCase(string principal)
    {
        var type = principal.Split(':')[0];
        var correctType = Array.Find(
            ["User", "Group"], known => known != type && known.Equals(type, StringComparison.OrdinalIgnoreCase));
        return correctType is null ? null : correctType + principal[type.Length..];
    }

    private static string FormatResourceOptions(AclRule rule)
    {
        if (rule.ResourceType == AclResourceType.Cluster)
        {
            return "--cluster";
        }

        var patternOption = rule.Pattern == AclPattern.Prefixed ? " --prefixed" : "";
        return $"--{WordOf(rule.ResourceType).Replace(' ', '-')} {QuoteForShell(rule.ResourceName)}{patternOption}";
    }

    /// <summary>Quotes a value, if necessary, as a single POSIX shell argument.</summary>
    private static string QuoteForShell(string word)
    {
        if (word.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-' or ':'))
        {
            return word;
        }

        return $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }
}
