using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Deploys three nodes as the manual says, adds a fourth, and takes one out of service.</summary>
[Trait("Set", "Full")]
public sealed class ClusterGuideTests : IDisposable
{
    private const int NodeCount = 4;

    private static readonly Page Deploy = Page.Guide("operate/deploy");
    private static readonly Page Monitoring = Page.Guide("operate/monitoring");
    private static readonly Page Scaling = Page.Guide("operate/scaling");

    private readonly Dictionary<int, NodeProcess> _nodes = [];

    /// <summary>The test's address for each one that the pages show.</summary>
    private readonly Dictionary<string, string> _addresses = [];

    public void Dispose()
    {
        foreach (var node in _nodes.Values)
        {
            node.Dispose();
        }
    }

    [SkippableFact]
    public async Task A_cluster_is_deployed_grown_and_drained_with_the_output_that_the_pages_show()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts four nodes.");
        Skip.IfNot(OperatingSystem.IsLinux(), "The checklist shows a finding about Linux.");
        Clients.Require("curl", "apt-get install curl");
        ChooseAddresses();
        using var shell = new GuideShell($"export MILENA_SERVER={_addresses["host1:9092"]}");

        await Task.WhenAll(StartNodeAsync(1), StartNodeAsync(2), StartNodeAsync(3));
        shell.RunUntil(FindCommand(Deploy, "milena status"), @"(?s)healthy\s+yes.*brokers\s+3\s.*voters\s+1,2,3\s");
        CheckMachine(shell);

        shell.Run(new CodeBlock("bash", "milena topic create invoices --partitions 12"));
        shell.RunUntil(FindCommand(Scaling, "replace 3 5"), "Move 12 replicas");
        shell.RunUntil(FindCommand(Scaling, "add 4 --dry-run"), "9 partitions");
        await StartNodeAsync(4);
        var lastLine = shell.Run(FilterOutput(FindCommand(Scaling, "add 4 --yes"), "tail -1"));
        Assert.StartsWith("Node 4 has joined", lastLine, StringComparison.Ordinal);
        shell.RunUntil(FindCommand(Scaling, "remove 4"), "(?s)Move 9 replicas.*Stop node 4");

        StopThirdNode(shell);
    }

    /// <summary>For a page that shows only a part of the output, because the rest depends on the machine.</summary>
    /// <remarks>So does the exit code, which is ignored.</remarks>
    private static CodeBlock FilterOutput(CodeBlock block, string filter) =>
        block with { Text = $"set +o pipefail\n{block.Text.TrimEnd()} 2>&1 | {filter}" };

    private void CheckMachine(GuideShell shell)
    {
        var doctor = FindCommand(Page.Guide("operate/checklist"), "milena doctor")
            .With("/var/lib/milena", _nodes[1].Data);
        var withFewFiles = doctor with { Text = $"ulimit -n 1024\n{doctor.Text}" };
        shell.RunUntil(FilterOutput(withFewFiles, "grep 'files open'"), "1024");
    }

    private void StopThirdNode(GuideShell shell)
    {
        shell.RunUntil(FindCommand(Monitoring, "safe-to-restart"), "\"safe\":true");
        shell.RunUntil(FindCommand(Monitoring, "/drain"), "\"drained\":true");
        Assert.Equal(0, _nodes[3].Stop());

        shell.RunUntil(
            FindCommand(Scaling, "milena status"),
            @"(?s)silent brokers\s+3\s.*unknown partitions\s+0\s.*absent voters\s+3\s",
            exitCode: 1);
        var doctor = FindCommand(Page.Guide("operate/alerts"), "milena doctor");
        shell.RunUntil(FilterOutput(doctor, "grep 'would lose the metadata quorum'"), "nodes 1, 2");
        shell.RunUntil(FindCommand(Scaling, "replace 3 --dry-run"), "Start node 3");
    }

    private void ChooseAddresses()
    {
        for (var id = 1; id <= NodeCount; id++)
        {
            _addresses[$"host{id}:9092"] = $"127.0.0.1:{FreePorts.One()}";
            _addresses[$"host{id}:9404"] = $"127.0.0.1:{FreePorts.One()}";
            // The quorum takes the next port.
            _addresses[$"host{id}:4053"] = $"127.0.0.1:{FreePorts.InARow(2)}";
        }
    }

    private CodeBlock FindCommand(Page page, string mark) => UseOwnAddresses(page.GetSingleBlock("bash", mark));

    private CodeBlock UseOwnAddresses(CodeBlock block) =>
        _addresses.Aggregate(block, (replaced, address) => replaced.WithEverywhere(address.Key, address.Value));

    private Task<NodeProcess> StartNodeAsync(int id)
    {
        var node = new NodeProcess();
        _nodes[id] = node;
        var file = Path.Combine(node.Data, "node.conf");
        var settings = new CodeBlock("hocon", File.ReadAllText(Checkout.PathOf("config", "cluster", "node.conf")));
        File.WriteAllText(file, UseOwnAddresses(settings).With("\"data\"", $"\"{node.Data}/data\"").Text);
        var start = Deploy.GetSingleBlock("bash", "--node-id 1")
            .With("node.conf", file)
            .With("--node-id 1", $"--node-id {id}")
            .With("host1", $"host{id}");
        return Task.Run(() => node.StartCommand("bash", "-c", $"exec {UseOwnAddresses(start).Text}"));
    }
}
