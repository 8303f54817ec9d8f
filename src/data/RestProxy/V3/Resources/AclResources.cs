namespace Milena.RestProxy.V3.Resources;

internal sealed record AclData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ResourceType,
    string ResourceName,
    string PatternType,
    string Principal,
    string Host,
    string Operation,
    string Permission)
{
    public const string Name = "KafkaAcl";

    public static AclData Of(Place cluster, string clusterId, AclRule rule) => new(
        Name,
        new Metadata(BuildUrl(cluster, rule), ResourceName: null),
        clusterId,
        Names.Of(rule.ResourceType),
        rule.ResourceName,
        Names.Of(rule.Pattern),
        rule.Principal,
        rule.Host,
        Names.Of(rule.Operation),
        Names.Of(rule.Permission));

    /// <summary>Builds the URL of a query that matches only this ACL.</summary>
    public static string BuildUrl(Place cluster, AclRule rule) =>
        $"{cluster.Url}/acls?resource_type={Names.Of(rule.ResourceType)}"
            + $"&resource_name={Uri.EscapeDataString(rule.ResourceName)}"
            + $"&pattern_type={Names.Of(rule.Pattern)}"
            + $"&principal={Uri.EscapeDataString(rule.Principal)}"
            + $"&host={Uri.EscapeDataString(rule.Host)}"
            + $"&operation={Names.Of(rule.Operation)}"
            + $"&permission={Names.Of(rule.Permission)}";
}

internal sealed record CreateAclRequest(
    string? ResourceType,
    string? ResourceName,
    string? PatternType,
    string? Principal,
    string? Host,
    string? Operation,
    string? Permission);

internal sealed record CreateAclsRequest(IReadOnlyList<CreateAclRequest>? Data);

internal sealed record DeletedAcls(IReadOnlyList<AclData> Data);
