using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Copies one kind of things from the source of a mirror, in rounds.</summary>
/// <remarks>
/// Each supervisor has its own instances, calls them one call at a time, and disposes those that are disposable. A
/// supervisor may die at any moment, and two may overlap for a moment, so all work must be idempotent.
/// </remarks>
public interface IMirrorCopier
{
    /// <summary>What it copies, in the plural: "groups".</summary>
    string Kind { get; }

    /// <summary>
    /// The pause between rounds. It is read after each. Zero begins the next at once, however long the last one took.
    /// </summary>
    TimeSpan Interval => TimeSpan.FromSeconds(5);

    bool IsWanted(MirrorSettings settings) => true;

    /// <summary>One round. An exception is shown in the mirror's status, and the next round follows as usual.</summary>
    /// <returns>What does not come along, and why.</returns>
    Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation);

    /// <summary>
    /// The part of a round that needs no source. It runs in place of a round while the source is away.
    /// </summary>
    Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// The last round before a cutover: the topics are sealed, and writers are not let in yet. It may run more than
    /// once.
    /// </summary>
    /// <exception cref="MirrorRejectedException">
    /// The cutover must not take place. A forced cutover only notes that.
    /// </exception>
    Task FinishAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        CopyAsync(context, cancellation);

    /// <summary>
    /// The part of <see cref="FinishAsync"/> that needs no source. A forced cutover runs it if the source is gone.
    /// </summary>
    Task FinishAloneAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        Task.CompletedTask;
}

/// <summary>A cutover does not take place. The message says why, and what to do.</summary>
public sealed class MirrorRejectedException(string message) : InvalidOperationException(message);
