using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Gives each transaction of this node a prefix for the relations that it creates, and drops those that no open
/// transaction owns: after a rollback, a lost connection or a kill of this node.
/// </summary>
internal sealed partial class StagingAreas
{
    private const int TokenLength = 8;

    private readonly SqlNode _node;
    private readonly ILogger _logger;
    private readonly CancellationToken _stopping;
    private readonly ConcurrentDictionary<string, bool> _openPrefixes = [];
    private readonly ChangeSignal _changes;

    /// <param name="changes">Signals each applied statement.</param>
    public StagingAreas(SqlNode node, ChangeSignal changes, ILogger logger, CancellationToken stopping)
    {
        _node = node;
        _changes = changes;
        _logger = logger;
        _stopping = stopping;
        SweepLoop = SupervisedLoop.Restarts((error, _) => NotDropped(logger, error.Message))
            .Start(SweepContinuallyAsync, stopping);
    }

    public Task SweepLoop { get; }

    /// <summary>Differs between mirrored clusters, so that a standby leaves its source's transactions alone.</summary>
    private string NodePrefix
    {
        get
        {
            var owner = $"{_node.Options.NodeName ?? _node.Address} {_node.Options.IdentitySlot()}";
            var hash = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(owner)));
            return StagedNames.Prefix + hash[..TokenLength];
        }
    }

    /// <returns>What the names of the transaction's relations must begin with.</returns>
    public string Open()
    {
        var prefix = $"{NodePrefix}_{RandomNumberGenerator.GetHexString(TokenLength)}_";
        _openPrefixes[prefix] = true;
        return prefix;
    }

    /// <summary>Drops what the transaction has left. If that takes long, it continues in the background.</summary>
    public async Task CloseAsync(string prefix)
    {
        _openPrefixes.TryRemove(prefix, out _);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping);
        limit.CancelAfter(_node.Options.ResponseTimeout);
        try
        {
            await SweepAsync(limit.Token);
        }
        catch (Exception e) when (e is SqlException or ClientException or OperationCanceledException)
        {
            NotDropped(_logger, e.Message);
            _changes.Notify();
        }
    }

    private async Task SweepContinuallyAsync()
    {
        var ready = _node.WhenReadyAsync(_stopping);
        await ready.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (ready.IsCompletedSuccessfully)
        {
            var changed = _changes.Next();
            await SweepAsync(_stopping);
            await changed.WaitAsync(_stopping);
        }
    }

    private async Task SweepAsync(CancellationToken cancellation)
    {
        if (ListAbandoned(_node.Engine.Catalog).Any())
        {
            await _node.EditAsync((catalog, _) => ListRemovals(catalog), new UserPermissions(null), cancellation);
        }
    }

    private List<RemoveRelation> ListRemovals(Catalog catalog) =>
    [
        .. catalog.ListWithDependents(ListAbandoned(catalog))
            .Where(StagedNames.IsStaged)
            .Select(name => Removals.OfStaged(name, catalog)),
    ];

    private IEnumerable<string> ListAbandoned(Catalog catalog) => catalog.RelationNames
        .Where(name => StagedNames.IsStaged(name) && name.StartsWith(NodePrefix, StringComparison.Ordinal))
        .Where(name => !_openPrefixes.Keys.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)));

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The tables and views of an uncommitted SQL transaction are not dropped yet: {Reason}")]
    private static partial void NotDropped(ILogger log, string reason);
}
