using System.Collections.Immutable;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>The local node's view of the cluster's mirror metadata.</summary>
public interface IMirrorHost
{
    /// <summary>
    /// Completes at the next change of any mirror. Get this task before reading the metadata, to miss no change.
    /// </summary>
    Task Changed { get; }

    /// <returns>Null if there is no such mirror.</returns>
    StoredMirror? Find(string name);

    /// <summary>Sends a change to the controller, and waits until <see cref="Find"/> reflects it.</summary>
    /// <exception cref="ClientException">The controller refuses, or does not respond.</exception>
    Task ChangeAsync(AlterMirrorRequest request, CancellationToken cancellation);
}

/// <param name="Settings">The mirror's settings, including secrets.</param>
/// <param name="IsPaused">Whether the mirror is paused, or waits for an owner.</param>
/// <param name="Topics">The mirrored topics, without per-partition progress.</param>
/// <param name="Deleted">The mirrored topics that were deleted in this cluster.</param>
public sealed record StoredMirror(
    string Name,
    MirrorSettings Settings,
    string SourceClusterId,
    bool IsPaused,
    IReadOnlyList<MirrorTopic> Topics,
    IReadOnlySet<string> Deleted)
{
    /// <summary>The user who last started or changed the mirror; null if none is stored.</summary>
    public string? Owner { get; init; }

    /// <summary>The connectors that the mirror has created, by name.</summary>
    internal ImmutableDictionary<string, CopiedConnectorState> Connectors { get; init; } = [];

    /// <summary>The ACLs, quotas, users and settings that the mirror has copied.</summary>
    internal ImmutableDictionary<CopyKey, CopiedValue> Copies { get; init; } = [];
}
