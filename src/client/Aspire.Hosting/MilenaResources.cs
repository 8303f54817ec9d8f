using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Milena.Aspire.Hosting;

/// <summary>Adds Milena to an Aspire app host.</summary>
public static class MilenaResources
{
    /// <summary>
    /// Adds a node for development, without logins, on ports of 127.0.0.1 that Aspire chooses. It is healthy when it
    /// serves clients, and the dashboard links to its console.
    /// </summary>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">
    /// The name of the resource, and of the connection string that <c>WithReference</c> gives to an application.
    /// </param>
    /// <param name="port">A fixed port for Kafka clients, such as 9092; null for any free one.</param>
    /// <param name="data">
    /// The node's data directory, which is kept between runs. It is relative to the app host's directory. Null for
    /// <c>obj/milena/&lt;name&gt;</c>.
    /// </param>
    /// <remarks>
    /// The program <c>milena</c> must be on the PATH, or named with <c>WithCommand</c>; otherwise the resource fails to
    /// start. The node is not published: a deployment names its cluster with <c>AddConnectionString</c>.
    /// </remarks>
    /// <exception cref="ArgumentException">Aspire allows no resource of this name.</exception>
    /// <exception cref="DistributedApplicationException">Another resource has this name.</exception>
    public static IResourceBuilder<MilenaResource> AddMilena(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, string? data = null)
    {
        var resource = new MilenaResource(name, builder.AppHostDirectory);
        return builder.AddResource(resource)
            .WithEndpoint(port, name: MilenaResource.Kafka)
            .WithHttpEndpoint(name: MilenaResource.Console)
            .WithHttpEndpoint(name: MilenaResource.Registry)
            .WithHttpEndpoint(name: MilenaResource.Health)
            .WithArgs(
                "start", "--data",
                Path.GetFullPath(data ?? Path.Combine("obj", "milena", name), builder.AppHostDirectory),
                "--listen", GetListenAddress(MilenaResource.Kafka), "--console-listen",
                GetListenAddress(MilenaResource.Console),
                "--registry-listen", GetListenAddress(MilenaResource.Registry), "--metrics-listen",
                GetListenAddress(MilenaResource.Health),
                "--cluster-listen", "127.0.0.1:0", "--rest-listen", "127.0.0.1:0", "--connect-listen", "127.0.0.1:0",
                "--sql-listen", "127.0.0.1:0",
                "--set", "group.initial.rebalance.delay.ms=0")
            .WithHttpHealthCheck("/health/ready", endpointName: MilenaResource.Health)
            .WithUrlForEndpoint(MilenaResource.Console, url => url.DisplayText = "Console")
            .WithUrlForEndpoint(MilenaResource.Registry, url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .WithUrlForEndpoint(MilenaResource.Health, url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .ExcludeFromManifest();

        ReferenceExpression GetListenAddress(string endpoint) =>
            ReferenceExpression.Create(
                $"127.0.0.1:{new EndpointReference(resource, endpoint).Property(EndpointProperty.TargetPort)}");
    }
}
