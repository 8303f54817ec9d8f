using Aspire.Hosting.ApplicationModel;

namespace Milena.Aspire.Hosting;

/// <summary>
/// A node that runs as a process of the app host, with endpoints <c>kafka</c>, <c>console</c>, <c>registry</c> and
/// <c>health</c>.
/// </summary>
public sealed class MilenaResource : ExecutableResource, IResourceWithConnectionString
{
    internal const string Kafka = "kafka";
    internal const string Console = "console";
    internal const string Registry = "registry";
    internal const string Health = "health";

    internal MilenaResource(string name, string workingDirectory)
        : base(name, "milena", workingDirectory)
    {
    }

    /// <summary>The <c>host:port</c> where any Kafka client connects.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"{new EndpointReference(this, Kafka).Property(EndpointProperty.HostAndPort)}");

    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties() =>
        [
            new("SchemaRegistryUrl", ReferenceExpression.Create(
                $"{new EndpointReference(this, Registry).Property(EndpointProperty.Url)}")),
        ];
}
