using Milena.Metadata.Image;
using Milena.Security;

namespace Milena.Host;

/// <summary>Grants the mirror service the permissions that it needs in this cluster, in addition to the ACLs.</summary>
/// <remarks>
/// The permissions are kept minimal, because any principal with ClusterAction can log in as a service. Nothing is
/// granted while no mirror exists. The service may change ACLs, users and quotas only while a mirror copies them.
/// </remarks>
public sealed class MirrorAuthorizer(IAuthorizer rules, MetadataStore metadata, string? auditTopic) : IAuthorizer
{
    public const string ServiceName = "mirror";

    private static readonly Principal MirrorPrincipal = Principal.Service(ServiceName);

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
        IsNeededByMirrors(principal, operation, resource) || rules.IsAllowed(principal, host, operation, resource);

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        IsNeededByMirrors(principal, operation, new Resource(type, ""))
        || rules.IsAllowedOnAny(principal, host, operation, type);

    private bool IsNeededByMirrors(Principal principal, Operation operation, Resource resource)
    {
        if (principal != MirrorPrincipal || metadata.Current.Mirrors is not { IsEmpty: false } mirrors)
        {
            return false;
        }

        if (operation is Operation.Describe or Operation.DescribeConfigs)
        {
            return true;
        }

        return resource.Type switch
        {
            ResourceType.Topic => resource.Name != auditTopic,
            ResourceType.Group => true,
            ResourceType.Cluster => IsNeededOnCluster(mirrors.ByName.Values, operation),
            _ => false,
        };
    }

    private static bool IsNeededOnCluster(IEnumerable<MirrorImage> mirrors, Operation operation) =>
        operation is Operation.Alter or Operation.AlterConfigs && mirrors.Any(mirror => mirror.Settings.CopiesAccess);
}
