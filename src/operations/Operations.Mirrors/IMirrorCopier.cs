using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Copies one kind of resource from a mirror's source, in periodic passes called rounds.</summary>
/// <remarks>
/// Each supervisor has its own instances, calls them one call at a time, and disposes those that are disposable. A
/// supervisor may die at any moment, and two may overlap for a moment, so all work must be idempotent.
/// </remarks>
public interface IMirrorCopier
{
    /// <summary>What it copies, in the plural: "groups".</summary>
    string Kind { get; }

    /// <summary>
    /// The pause between rounds, read after each round. Zero starts the next round at once, even after a slow round.
    /// </summary>
    TimeSpan Interval => TimeSpan.FromSeconds(5);

    bool IsWanted(MirrorSettings settings) => true;

    /// <summary>One round. An exception is shown in the mirror's status, and the next round follows as usual.</summary>
    /// <returns>Notes that explain what was not copied, and why.</returns>
    Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation);

    /// <summary>
    /// Does the work that is possible without the source. Runs instead of a round while the source is unavailable.
    /// </summary>
    Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// The last round before a cutover: the topics are sealed, and writers are not let in yet. It may run more than
    /// once.
    /// </summary>
    /// <exception cref="MirrorRejectedException">
    /// The cutover must not proceed. A forced cutover records the error and proceeds anyway.
    /// </exception>
    Task FinishAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        CopyAsync(context, cancellation);

    /// <summary>
    /// The part of <see cref="FinishAsync"/> that needs no source. A forced cutover runs it if the source is gone.
    /// </summary>
    Task FinishAloneAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>Starts the copies after the cutover of a failover. It needs no source, and may run again.</summary>
    /// <returns>What was started, and a warning for each copy that could not be.</returns>
    Task<IReadOnlyList<MirrorNote>> TakeOverAsync(MirrorContext context, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<MirrorNote>>([]);
}

/// <summary>Thrown when a mirror operation such as a cutover is rejected. The message gives cause and remedy.</summary>
public sealed class MirrorRejectedException(string message) : InvalidOperationException(message);
