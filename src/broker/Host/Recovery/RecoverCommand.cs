using System.CommandLine;
using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Host.Modules;
using Milena.Metadata.Quorum;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Host.Recovery;

/// <summary>Forms a new metadata quorum from stopped nodes whose disks have survived.</summary>
public sealed class RecoverCommand(IReadOnlyList<NodeModule> modules) : ICommand
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly IDisk _disk = PhysicalDisk.Instance;

    public string Name => "cluster recover";

    public string Summary => "form a new metadata quorum from stopped nodes whose disks have survived";

    public string Help => """
        [options]

        For a cluster that has lost the disks of half or more of its voters. Run it on each survivor while the node is
        stopped, as the node's user. It shows what may be lost, and asks before it changes anything.
        The other nodes can never return with their disks.

          --config FILE               the node's settings; this and the next four options are those that start it
          --data DIR                  where the logs are kept
          --cluster-listen HOST:PORT  where other nodes connect from now on
          --quorum-listen HOST:PORT   where the metadata quorum talks from now on
          --set KEY=VALUE             any other setting, such as metadata.log.dir
          --export FILE               only write what this node has into a file, which holds the hashes of passwords
          --survivors FILE,...        the exports of all survivors, the same on each of them (default: only this node)
          --forget                    unregister the lost nodes, and take them out of all replicas
          --adopt-tiered              add the topics that only tiered storage has; no other cluster may still use them
          --yes                       do not ask
        """;

    public IReadOnlyList<Option> Options => RecoverOptions.CreateOptions();

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = RecoverOptions.Parse(modules, arguments);
        var locks = new List<IDisposable>();
        try
        {
            foreach (var path in DataDirectories.AllPathsOf(options.Node).Where(_disk.FolderExists))
            {
                locks.Add(LockDirectory(path));
            }

            await terminal.Output.WriteLineAsync(await RunLockedAsync(options, terminal));
            return ExitCodes.Success;
        }
        catch (Exception error) when (error.IsDiskError() || error is InvalidDataException)
        {
            throw new CommandException($"{error.Message} Fix that, and run the command again.", ExitCodes.Failure);
        }
        finally
        {
            locks.ForEach(directoryLock => directoryLock.Dispose());
        }
    }

    private IDisposable LockDirectory(string path) =>
        _disk.TryLock(Path.Combine(path, LogDirectory.LockFile))
        ?? throw new CommandException($"'{path}' is in use. Stop the node first.", ExitCodes.Failure);

    /// <returns>The last line of the output.</returns>
    private async Task<string> RunLockedAsync(RecoverOptions options, Terminal terminal)
    {
        var files = new RecoveryFiles(_disk, DataDirectories.MetadataPathOf(options.Node));
        if (files.IsPending)
        {
            return $"The interrupted recovery is finished. Start the node. Its old metadata is in '{files.Finish()}'.";
        }

        var self = new SurvivorReader(_disk, options.Node).Read();
        if (options.ExportFile is { } exportFile)
        {
            await SecretFile.WriteAsync(exportFile, self.ToJson());
            return $"Node {self.NodeId} is exported to {exportFile}. Copy the file to every survivor.";
        }

        var tieredTopics = options.AdoptsTiered ? await ListTieredTopicsAsync(options.Node) : [];
        var survivors = await ReadSurvivorsAsync(options.SurvivorFiles, self);
        var plan = new RecoveryPlan(survivors, options.Forgets, tieredTopics);
        if (self.Metadata.End.Epoch >= plan.Snapshot.Epoch)
        {
            return $"Node {self.NodeId} is recovered already. Nothing was changed.";
        }

        RequireCurrentExport(plan, self);
        RequireOneHistory(plan);
        RequireLoginSettings(plan, options.Node);
        await RequireLostNodesStoppedAsync(plan, options.Node);
        await terminal.Output.WriteLineAsync(string.Join(Environment.NewLine, RecoveryText.Describe(plan)));
        if (!options.IsConfirmed)
        {
            AskForConfirmation(terminal);
        }

        files.Prepare(plan, self);
        return $"{Environment.NewLine}Node {self.NodeId} is recovered. Start it. "
            + $"Its old metadata is in '{files.Finish()}'.";
    }

    private static async Task<List<TierTopic>> ListTieredTopicsAsync(NodeConfiguration node)
    {
        if (node.Tier is not { } tier)
        {
            throw new CommandException("--adopt-tiered needs the node's settings for tiered storage. Add --config.");
        }

        using var store = tier.Open();
        try
        {
            return await TierTopic.ListAsync(store, CancellationToken.None);
        }
        catch (Exception error)
        {
            // A store can throw any exception.
            throw new CommandException($"Tiered storage cannot be read: {error.Message}", ExitCodes.Failure);
        }
    }

    private static async Task<List<Survivor>> ReadSurvivorsAsync(IReadOnlyList<string> files, Survivor self)
    {
        if (files.Count == 0)
        {
            return [self];
        }

        List<Survivor> survivors = [];
        foreach (var file in files)
        {
            var survivor = await ReadExportAsync(file);
            if (survivor.ClusterId != self.ClusterId)
            {
                throw new CommandException(
                    $"{file} is of the cluster {survivor.ClusterId}, and this node of {self.ClusterId}.");
            }

            if (survivors.Exists(other => other.NodeId == survivor.NodeId))
            {
                throw new CommandException($"--survivors has two exports of node {survivor.NodeId}.");
            }

            survivors.Add(survivor);
        }

        return survivors;
    }

    private static async Task<Survivor> ReadExportAsync(string file)
    {
        try
        {
            return Survivor.Parse(await File.ReadAllTextAsync(file));
        }
        catch (Exception error) when (error.IsDiskError() || error is JsonException or ArgumentException)
        {
            throw new CommandException($"'{file}' cannot be read as an export: {error.Message}");
        }
    }

    /// <summary>The other survivors plan with the export, so it must show all that this node has.</summary>
    private static void RequireCurrentExport(RecoveryPlan plan, Survivor self)
    {
        if (plan.Survivors.FirstOrDefault(survivor => survivor.NodeId == self.NodeId) is not { } exported)
        {
            throw new CommandException($"--survivors lacks the export of this node, {self.NodeId}.");
        }

        if (exported.ToJson() != self.ToJson())
        {
            throw new CommandException(
                $"The data or the address of node {self.NodeId} has changed since its export. "
                    + "Export all survivors again.");
        }
    }

    private static void RequireOneHistory(RecoveryPlan plan)
    {
        if (plan.FormerMembers.FirstOrDefault() is { } former)
        {
            throw new CommandException(
                $"Node {plan.Source.NodeId} was recovered without node {former.NodeId}, so their logs cannot be "
                    + "joined. Continue with one of them, and read the other's records with 'milena log'.",
                ExitCodes.Failure);
        }
    }

    /// <summary>A probe without a login would take the running nodes of a secured cluster for dead.</summary>
    private static void RequireLoginSettings(RecoveryPlan plan, NodeConfiguration node)
    {
        var needsLogin = plan.SourceImage.Brokers.Values.Any(NodeAddress.NeedsLogin);
        if (needsLogin && !node.HasClusterLogin)
        {
            throw new CommandException(
                "The nodes of this cluster log in to each other. Name the node's settings with --config, so that the "
                    + "command can check that the lost nodes are stopped.");
        }
    }

    private static async Task RequireLostNodesStoppedAsync(RecoveryPlan plan, NodeConfiguration node)
    {
        var login = ClusterLogin.Of(node, TimeProvider.System, NullLogger.Instance);
        await using var transport = TcpQuorumTransport.Bind(
            new IPEndPoint(IPAddress.Loopback, 0), TimeProvider.System, login is null ? null : login.SecureQuorumAsync);
        var found = await Task.WhenAll(plan.LostVoters.Concat(plan.LostObservers).Select(FindRunningAsync));
        if (found.OfType<Voter>().FirstOrDefault() is { } running)
        {
            var role = plan.LostVoters.Contains(running) ? "Voter" : "Node";
            throw new CommandException(
                $"{role} {running.Key.Id} runs with its disk at {new HostPort(running.Peer.Host, running.Peer.Port)}. "
                    + "If the quorum is lost nevertheless, stop that node, and add its export to --survivors.",
                ExitCodes.Failure);
        }

        async Task<Voter?> FindRunningAsync(Voter replica)
        {
            var probe = QuorumProbe.CreateRequest(plan.Source.ClusterId, replica.Key, senderId: -1, [], log: default);
            var response = await transport.SendAsync(replica.Peer, probe, ProbeTimeout);
            return QuorumProbe.ReadResult(response) == ProbeResult.Responds ? replica : null;
        }
    }

    private static void AskForConfirmation(Terminal terminal)
    {
        if (terminal.ReadLine is not { } readLine)
        {
            throw new CommandException("Nothing was changed. Add --yes to recover without being asked.");
        }

        terminal.Errors.Write("Go on? [y/N] ");
        if (readLine()?.Trim().ToUpperInvariant() is not ("Y" or "YES"))
        {
            throw new CommandException("Nothing was changed.", ExitCodes.Failure);
        }
    }
}
