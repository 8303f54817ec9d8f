using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Damages a log and a quorum, and repairs them as the runbooks say.</summary>
[Trait("Set", "Full")]
public sealed class RepairGuideTests : IDisposable
{
    private const string Segment = "invoices-0/00000000000000000000.log";

    private static readonly Page Durability = Page.Guide("operate/durability");
    private static readonly Page Recovery = Page.Guide("operate/recovery");

    private readonly List<NodeProcess> _nodes = [];
    private GuideShell? _shell;

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _shell?.Dispose();
    }

    [SkippableFact]
    public void Damaged_records_are_restored_from_a_copy_or_given_up()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node five times.");
        using var reader = new ReaderOfGuide(new CodeBlock("bash", "milena start --set milena.scrub.interval-ms=200"));
        var node = reader.Node;
        var check = Durability.GetSingleBlock("bash", "milena consume");
        reader.Run("milena topic create invoices");
        ConfluentClient.ProduceBatches(node.Address, "invoices", Invoices(0, 5), Invoices(5, 3), Invoices(8, 2));
        node.Stop();
        reader.Run($"mkdir copy; cp -r '{node.Data}/invoices-0' copy");

        DamageAndAwaitAlert(reader);
        node.Stop();
        reader.Run(Durability.GetSingleBlock("bash", "cp ").With("/mnt/", "").With("/var/lib/milena", node.Data));
        node.Start();
        reader.RunUntil(check with { Output = null }, "(?s)invoice 4.*invoice 5.*invoice 9");

        node.Stop();
        DamageAndAwaitAlert(reader);
        node.Stop();
        node.Start(Durability.GetSingleBlock("bash", "accept-loss").Text.TrimEnd().Split(' ')[^2..]);
        reader.RunUntil(check, @"invoice 4\s+invoice 8");
    }

    [SkippableFact]
    public async Task A_lost_quorum_is_diagnosed_and_forced_from_one_survivor()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes twice.");
        var port = FreePorts.InARow(3);
        var clusterPort = FreePorts.InARow(6);
        var shell = new GuideShell($"export MILENA_SERVER=127.0.0.1:{port}");
        _shell = shell;
        var healthy = Recovery.GetSingleBlock("bash", "milena status");
        int[] ids = [1, 2, 3];
        Array.ForEach(ids, id => WriteSettings(shell.Folder, id, port, clusterPort));
        await StartAsync(shell.Folder, ids);
        shell.RunUntil(healthy with { Output = null }, @"brokers\s+3\s");
        shell.Run(new CodeBlock("bash", "milena topic create invoices --partitions 6 --replicas 3"));
        shell.RunUntil(healthy with { Output = null }, @"partitions\s+6\s");

        // Freeze both first. The others would notice a killed node at once, and fence it while they have a quorum.
        var lost = _nodes[1..];
        lost.ForEach(node => node.Pause(true));
        lost.ForEach(node => node.Kill());
        var diagnosis = Page.Guide("operate/troubleshooting").GetSingleBlock("bash", "milena status");
        shell.RunUntil(diagnosis, @"brokers without quorum\s+1,2,3\s", exitCode: 1);

        _nodes[0].Kill();
        shell.Run(new CodeBlock("bash", "rm -r data-2 data-3"));
        shell.Run(
            Recovery.GetSingleBlock("bash", "--yes").WithEverywhere("host1:4054", $"127.0.0.1:{clusterPort + 1}"));
        await StartAsync(shell.Folder, [1]);
        await StartAsync(shell.Folder, [2, 3]);
        shell.RunUntil(healthy, @"(?s)voters\s+1,2,3\s.*unsafe to restart\s+-");
    }

    [SkippableFact]
    public void A_stray_log_with_later_leader_epochs_returns_through_a_temporary_node()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node five times.");
        var storage = Page.Guide("operate/storage");
        using var reader = new ReaderOfGuide();
        var node = reader.Node;
        reader.Run("milena topic create invoices");
        // A restart raises the leader epoch above that of a new topic.
        node.Stop();
        node.Start();
        ConfluentClient.ProduceBatches(node.Address, "invoices", Invoices(0, 5));
        node.Stop();
        reader.Run($"cd '{node.Data}'; cp -r invoices-0 drafts-0");
        node.Start();
        node.AwaitOutput("-stray");

        var address = $"127.0.0.1:{FreePorts.One()}";
        // The quorum takes the next port.
        var clusterPort = FreePorts.InARow(2);
        var folder = reader.Run("pwd").TrimEnd();
        using var temporary = new NodeProcess(folder) { WorkingDirectory = folder };
        string[] start = ["bash", "-c", $"exec {FindCommand("milena start").Text}"];
        temporary.StartCommand(start).Stop();
        reader.Run(FindCommand("cluster recover").With("/var/lib/milena", node.Data));
        temporary.StartCommand(start);
        reader.Run(FindCommand("milena restore"));

        var values = reader.Run("milena consume drafts --from earliest --values-only");
        Assert.Equal(Invoices(0, 5), values.Split('\n', StringSplitOptions.RemoveEmptyEntries));

        CodeBlock FindCommand(string mark) => storage.GetSingleBlock("bash", mark)
            .WithEverywhere("127.0.0.1:9192", address)
            .WithEverywhere("127.0.0.1:4153", $"127.0.0.1:{clusterPort}")
            .WithEverywhere("127.0.0.1:4154", $"127.0.0.1:{clusterPort + 1}");
    }

    private static IEnumerable<string> Invoices(int first, int count) =>
        Enumerable.Range(first, count).Select(number => $"invoice {number}");

    /// <summary>Changes a byte of the stopped node's second batch, and starts the node.</summary>
    private static void DamageAndAwaitAlert(ReaderOfGuide reader)
    {
        var file = Path.Combine(reader.Node.Data, Segment);
        var bytes = File.ReadAllBytes(file);
        bytes[bytes.AsSpan().IndexOf("invoice 6"u8)] ^= 1;
        File.WriteAllBytes(file, bytes);
        reader.Node.Start();
        reader.RunUntil(Durability.GetSingleBlock("bash", "milena doctor"), "invoices-0:5-7", exitCode: 1);
    }

    private static void WriteSettings(string folder, int id, int port, int clusterPort) => File.WriteAllText(
        Path.Combine(folder, $"node-{id}.properties"),
        $"""
        node.id={id}
        listeners=PLAINTEXT://127.0.0.1:{port + id - 1}
        milena.data=data-{id}
        milena.cluster-listen=127.0.0.1:{clusterPort + (2 * (id - 1))}
        milena.join=127.0.0.1:{clusterPort},127.0.0.1:{clusterPort + 2},127.0.0.1:{clusterPort + 4}
        """);

    /// <summary>Starts the nodes together, because each may wait for the others.</summary>
    private Task StartAsync(string folder, int[] ids)
    {
        List<Task> starts = [];
        foreach (var id in ids)
        {
            var node = new NodeProcess(folder) { WorkingDirectory = folder };
            _nodes.Add(node);
            starts.Add(
                Task.Run(() => node.StartCommand(NodeProcess.Program, "start", "--config", $"node-{id}.properties")));
        }

        return Task.WhenAll(starts);
    }
}
