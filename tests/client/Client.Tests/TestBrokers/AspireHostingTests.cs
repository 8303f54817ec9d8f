using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Milena.Aspire.Hosting;
using Milena.Host.Configuration;
using Milena.Node;

namespace Milena.Client.Tests.TestBrokers;

public sealed class AspireHostingTests
{
    [Fact]
    public async Task A_node_has_a_health_check_and_a_connection_string_and_listens_on_the_allocated_endpoints()
    {
        var builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions { Args = [], DisableDashboard = true });
        var events = builder.AddMilena("events", port: 9092);
        var shop = builder.AddExecutable("shop", "shop", ".").WithReference(events);
        foreach (var (index, endpoint) in events.Resource.Annotations.OfType<EndpointAnnotation>().Index())
        {
            endpoint.AllocatedEndpoint = new AllocatedEndpoint(
                endpoint, "localhost", endpoint.Port ?? 5000 + index, targetPortExpression: $"{6000 + index}");
        }

        var settings = new EnvironmentCallbackContext(builder.ExecutionContext);
        foreach (var annotation in shop.Resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
        {
            await annotation.Callback(settings);
        }

        var arguments = new CommandLineArgsCallbackContext([]);
        await Assert.Single(events.Resource.Annotations.OfType<CommandLineArgsCallbackAnnotation>())
            .Callback(arguments);
        var commandLine = await Task.WhenAll(arguments.Args.Select(ResolveValueAsync));

        Assert.Equal(
            "localhost:9092", await ResolveValueAsync(settings.EnvironmentVariables["ConnectionStrings__events"]));
        Assert.Equal(
            "http://localhost:5002",
            await ResolveValueAsync(settings.EnvironmentVariables["EVENTS_SCHEMAREGISTRYURL"]));
        Assert.Contains(
            "/health/ready",
            Assert.Single(events.Resource.Annotations.OfType<HealthCheckAnnotation>()).Key,
            StringComparison.Ordinal);
        Assert.Contains(
            "--listen 127.0.0.1:6000 --console-listen 127.0.0.1:6001 --registry-listen 127.0.0.1:6002 --metrics-listen 127.0.0.1:6003",
            string.Join(' ', commandLine), StringComparison.Ordinal);
        // Throws for an option that the program does not know.
        NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, commandLine), []);

        static async Task<string> ResolveValueAsync(object value) =>
            value as string ?? (await ((IValueProvider)value).GetValueAsync())!;
    }
}
