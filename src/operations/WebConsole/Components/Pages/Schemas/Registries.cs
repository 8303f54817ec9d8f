using Milena.Operations;
using Milena.Operations.Schemas;
using Milena.Schemas.Serdes;
using Milena.WebConsole.Hosting;

namespace Milena.WebConsole.Components.Pages.Schemas;

internal static class Registries
{
    /// <summary>Creates a schema registry client; null if no registry is available.</summary>
    public static SubjectRegistry? SchemasOf(ClusterAccess cluster) =>
        cluster.Clients.Registry is { } address ? new SubjectRegistry(cluster.Http, address) : null;

    /// <summary>
    /// A registry client for decoding records; null if the node serves no registry. It fails fast, because a user is
    /// waiting and records without a schema need no registry.
    /// </summary>
    public static SchemaRegistryClient? ClientOf(ClusterAccess cluster)
    {
        if (cluster.Clients.Registry is not { } address)
        {
            return null;
        }

        var options = new SchemaRegistryOptions
        {
            Retries = 0,
            RequestTimeout = ResponseTimeout.FromSeconds(5),
            Handler = cluster.Clients.Handler,
        };
        return new SchemaRegistryClient(address.AbsoluteUri, options);
    }

    /// <summary>Returns the URL of a subject's page. The name is escaped, as it may contain any character.</summary>
    public static string AddressOf(string subject, int? version = null)
    {
        var address = $"schema?subject={Uri.EscapeDataString(subject)}";
        return version is { } number ? $"{address}&version={number}" : address;
    }
}
