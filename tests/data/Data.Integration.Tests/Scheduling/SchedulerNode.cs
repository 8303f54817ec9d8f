using Milena.Client;
using Milena.Host;
using Milena.Node;
using Milena.Security;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Data.Integration.Tests.Scheduling;

/// <summary>
/// One node with ACLs, so that every test also shows that the scheduler has the rights that it needs.
/// </summary>
public sealed class SchedulerNode : IAsyncLifetime
{
    public static string[] Settings =>
    [
        .. NodeProcess.SmallCoordinators,
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "super.users=User:ANONYMOUS",
    ];

    public InProcessCluster Cluster { get; private set; } = null!;

    public MilenaNode Node => Cluster[1];

    /// <summary>A client with all permissions.</summary>
    public MilenaClient Client { get; private set; } = null!;

    public MilenaClient ClientOf(Principal principal) =>
        Node.Context.CreateClient(new Requester(principal, "127.0.0.1"), "test", false);

    public async Task InitializeAsync()
    {
        Cluster = await InProcessCluster.StartedAsync(NodeModules.All, 1, Settings);
        Client = Node.CreateClient();
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}
