using Milena.Faults.Nodes;

namespace Milena.Faults.Tests;

/// <summary>The networks that nodes are cut off in.</summary>
public sealed class NodeNetworkTests
{
    [SkippableFact]
    public void Two_networks_in_one_process_are_independent()
    {
        using var first = CreateNetworkOrSkip();
        using (var second = new NodeNetwork(1))
        {
            Assert.NotEqual(first.HostOf(1), second.HostOf(1));
            Assert.NotEqual(first.LauncherOf(1), second.LauncherOf(1));
        }

        // Cutting a link would fail if disposing the second network had removed the first.
        first.Cut(1, NodeNetwork.Clients);
        first.Heal();
    }

    private static NodeNetwork CreateNetworkOrSkip()
    {
        try
        {
            return new NodeNetwork(1);
        }
        catch (InvalidOperationException e)
        {
            throw new SkipException($"network namespaces are not permitted here: {e.Message}");
        }
    }
}
