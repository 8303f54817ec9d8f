using Milena.Client;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>The cluster's metadata about mirrors, as the node has it on which this code runs.</summary>
public interface IMirrorHost
{
    /// <summary>
    /// Completes at the next change of any mirror. Take it before reading, so that no change is missed.
    /// </summary>
    Task Changed { get; }

    /// <returns>Null if there is no such mirror.</returns>
    StoredMirror? Find(string name);

    /// <summary>Has the controller decide, and waits until <see cref="Find"/> shows the result.</summary>
    /// <exception cref="ClientException">The controller refuses, or does not respond.</exception>
    Task ChangeAsync(AlterMirrorRequest request, CancellationToken cancellation);
}

/// <param name="Settings">With their secrets.</param>
/// <param name="Topics">Without the progress of their partitions.</param>
/// <param name="Deleted">The mirrored topics that were deleted in this cluster.</param>
public sealed record StoredMirror(
    string Name,
    MirrorSettings Settings,
    string SourceClusterId,
    bool IsPaused,
    IReadOnlyList<MirrorTopic> Topics,
    IReadOnlySet<string> Deleted,
    IReadOnlyDictionary<string, string> Marks);
