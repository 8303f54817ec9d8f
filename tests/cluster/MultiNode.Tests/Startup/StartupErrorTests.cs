using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>A misconfigured node fails with a one-line error, and the other nodes keep running.</summary>
[Trait("Set", "Full")]
public sealed class StartupErrorTests
{
    [Fact]
    public async Task Nodes_with_different_join_lists_do_not_bootstrap_a_cluster()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        string[] shortJoinList = [$"127.0.0.1:{cluster.ClusterPortOf(1)}", $"127.0.0.1:{cluster.ClusterPortOf(2)}"];
        var misconfigured = cluster.StartAsync(1, join: string.Join(',', shortJoinList));
        var other = cluster.StartAsync(2);
        // Whichever node discovers the mismatch first fails. The other node keeps waiting.
        var rejected =
            await Assert.ThrowsAsync<StartupException>(async () => await await Task.WhenAny(misconfigured, other));
        Assert.Contains("Write the same list at every node", rejected.Message);
        Assert.Contains(string.Join(',', shortJoinList.Order(StringComparer.Ordinal)), rejected.Message);
    }

    [Fact]
    public async Task A_node_with_data_from_another_cluster_exits_and_the_others_keep_running()
    {
        await using var cluster = new InProcessCluster(1, 2);
        var foreignClusterId = (await cluster.StartAsync(3, join: "")).ClusterId;
        await cluster.StopAsync(3);

        // Node 3 starts first, so it leads its own quorum until a node in --join responds.
        var alone = await cluster.StartAsync(3);
        Assert.False(alone.Ended.IsCompleted);
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        Assert.True((await alone.Ended.InTime()).IsMisconfigured);
        await cluster.StopAsync(3);

        // This time, the other nodes are already running when node 3 starts.
        var (exitCode, error) = await Task.Run(() => NodeProcess.RunToFailure(
            "start", "--node-id", "3", "--data", cluster.FolderOf(3), "--listen", "127.0.0.1:0", "--cluster-listen",
            $"127.0.0.1:{cluster.ClusterPortOf(3)}", "--join", cluster.Join));
        Assert.Contains(
            $"milena: This node's data belongs to the cluster {foreignClusterId}, and the nodes in --join to another one, {cluster[1].ClusterId}",
            error);
        Assert.Equal(2, exitCode);
        await cluster[1].WhenBrokersAreAsync(1, 2);
    }

    [Fact]
    public async Task A_node_that_waits_for_its_cluster_keeps_another_one_out_of_its_directory()
    {
        await using var cluster = new InProcessCluster(1, 2);
        var first = cluster.StartAsync(1);
        var data = cluster.FolderOf(1);
        await Wait.UntilAsync(() => File.Exists(Path.Combine(data, BootstrapFile.FileName)));

        var rejected = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(2, folder: data));

        Assert.Contains("in use by another process", rejected.Message);
        await Task.WhenAll(first, cluster.StartAsync(2)).InTime();
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await cluster[1].WhenBrokersAreAsync(1, 2);
    }

    [Fact]
    public async Task An_unresolvable_advertised_host_fails_startup()
    {
        await using var cluster = new InProcessCluster(1, 2);
        var first = cluster.StartAsync(1);
        var rejected = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(2, more: ["--set", "advertised.listeners=PLAINTEXT://nobody.invalid:9092"]));
        Assert.Contains("'nobody.invalid' has no address", rejected.Message);
        Assert.Contains("advertised.listeners", rejected.Message);
        Assert.False(first.IsFaulted);
        await cluster.StartAsync(2);
        await first;
    }

    [Fact]
    public async Task An_unreachable_advertised_address_is_logged()
    {
        using var logs = new CapturedLogs();
        var port = FreePorts.InARow(1);
        var listener = new Listener("PLAINTEXT", new HostPort("127.0.0.1", 0), new HostPort("127.0.0.1", port), 0);
        await AdvertisedAddress.CheckAsync([(listener, port)], "PLAINTEXT", logs, TimeProvider.System);
        Assert.Contains($"127.0.0.1:{port}", Assert.Single(logs.Messages));
        await Assert.ThrowsAsync<StartupException>(
            () => AdvertisedAddress.CheckAsync([(listener, port)], "INTERNAL", logs, TimeProvider.System));
    }

    /// <remarks>
    /// The registry represents all services here. <see cref="NodeRolesTests"/> covers each service in-process.
    /// </remarks>
    [Theory]
    [InlineData("--listen")]
    [InlineData("--cluster-listen")]
    [InlineData("--quorum-listen")]
    [InlineData("--metrics-listen")]
    [InlineData("--registry-listen")]
    public void A_port_that_is_taken_is_reported_in_one_line(string option)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        AssertFailsWithOneLine(option, listener.LocalEndpoint.ToString()!);
    }

    // The address is one that no machine has (RFC 5737).
    [Theory]
    [InlineData("--listen")]
    [InlineData("--cluster-listen")]
    [InlineData("--metrics-listen")]
    [InlineData("--registry-listen")]
    public void A_node_waits_for_an_address_that_its_machine_lacks_and_says_so(string option)
    {
        var data = Directory.CreateTempSubdirectory("milena-refused-");
        try
        {
            string[] arguments =
            [
                "start", "--data", data.FullName, "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0",
                "--quorum-listen", "127.0.0.1:0", option, "192.0.2.1:0", "--set", "milena.allow-open-listeners=true",
            ];
            using var node = new RunningProgram(
                NodeProcess.WithoutHttp(new ProcessStartInfo(NodeProcess.Program, arguments)));
            node.AwaitOutput("for the network");
            Assert.Matches($@"for the network: [^\n]*192.0.2.1[^\n]*{option}", node.Error);
            node.Kill();
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("file", "file")]
    [InlineData("file", "file/data")]
    [InlineData("data/__cluster_metadata-0", "data")]
    public void A_data_directory_that_cannot_be_made_or_written_is_reported_in_one_line(string file, string data)
    {
        var folder = Directory.CreateTempSubdirectory("milena-refused-");
        try
        {
            var path = Path.Combine(folder.FullName, file);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, "");
            var (exitCode, error) = NodeProcess.RunToFailure(
                "start", "--data", Path.Combine(folder.FullName, data), "--listen", "127.0.0.1:0", "--cluster-listen",
                "127.0.0.1:0");
            Assert.Matches(
                $@"^milena: The directory '{Path.Combine(folder.FullName, data)}' cannot be used: [^\n]*--data[^\n]*\n$",
                error);
            Assert.Equal(2, exitCode);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task The_dead_broker_probe_detects_a_process_that_still_accepts_a_connection_while_exiting()
    {
        // Avoid an ephemeral port, which another process could get as soon as the listener stops.
        var port = FreePorts.One();
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        var stopped = new TaskCompletionSource();
        var probing = DeadBrokers.IsConnectionRefusedAsync(
            NodeAddress.Of("127.0.0.1", port), new PausesUntil(stopped.Task));
        using (await listener.AcceptSocketAsync())
        {
            listener.Stop();
        }

        stopped.SetResult();
        Assert.True(await probing);
    }

    /// <summary>
    /// A clock whose short backoff delays end when the given task completes, and whose timeouts never expire.
    /// </summary>
    private sealed class PausesUntil(Task happened) : FakeTimeProvider
    {
        private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            if (dueTime <= MaxBackoff)
            {
                happened.ContinueWith(
                    _ => timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan), TaskScheduler.Default);
            }

            return timer;
        }
    }

    private static void AssertFailsWithOneLine(string option, string address)
    {
        var data = Directory.CreateTempSubdirectory("milena-refused-");
        try
        {
            var (exitCode, error) = NodeProcess.RunToFailure(
                "start", "--data", data.FullName, "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0",
                "--quorum-listen", "127.0.0.1:0",
                option, address);
            // The warning about a public address is printed before the bind fails.
            error = string.Concat(
                error.Split('\n')
                    .Where(line => line.Length > 0 && !line.Contains("OPEN TO EVERYBODY", StringComparison.Ordinal))
                    .Select(line => $"{line}\n"));
            Assert.Matches($@"^milena: [^\n]*{address[..address.LastIndexOf(':')]}[^\n]*{option}[^\n]*\n$", error);
            Assert.Equal(2, exitCode);
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }
}
