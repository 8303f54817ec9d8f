namespace Milena.Operations.Mirrors.Back;

/// <summary>A copier of something that the source needs before the records that refer to it.</summary>
internal interface IFailbackPrerequisite
{
    /// <summary>
    /// Sends the source what exists now. It is called in each round of a failback, so it must be cheap if
    /// nothing is new. The copier's own round may run at the same time. An exception holds the records back.
    /// </summary>
    Task CopyToSourceAsync(MirrorContext context, CancellationToken cancellation);
}
