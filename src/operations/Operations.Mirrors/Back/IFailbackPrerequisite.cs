using Milena.Client;

namespace Milena.Operations.Mirrors.Back;

/// <summary>A copier of something that the source needs in a failback, besides records.</summary>
/// <remarks>The copier's own round may run during these calls.</remarks>
internal interface IFailbackPrerequisite
{
    /// <summary>
    /// Sends the source what exists now. It is called in each round of a failback, so it must be cheap if
    /// nothing is new. An exception holds the records back.
    /// </summary>
    Task CopyToSourceAsync(MirrorContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Runs when the source has all records of the topics, before they follow it. It may run again.</summary>
    /// <exception cref="MirrorRejectedException">The topics must take writes here again.</exception>
    Task HandBackAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        Task.CompletedTask;
}
