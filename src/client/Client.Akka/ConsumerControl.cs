namespace Milena.Client.Akka;

/// <summary>Ends a source from outside of its stream.</summary>
public interface IConsumerControl
{
    /// <summary>Completes when the source has left its group and closed its consumer, for whatever reason.</summary>
    Task IsShutdown { get; }

    /// <summary>
    /// Stops the source. It emits no more records, and the stream completes after the last one. Records in flight can
    /// still be committed.
    /// </summary>
    Task StopAsync();

    /// <summary>Ends the source, commits what was processed, and leaves the group at once.</summary>
    Task ShutdownAsync();
}

internal interface IDrainableControl : IConsumerControl
{
    /// <summary>Announces that <see cref="IConsumerControl.ShutdownAsync"/> follows the end of the stream.</summary>
    void BeginDrain();
}

/// <summary>
/// Shuts a stream down gracefully: all emitted records are processed and committed, and then the consumer leaves its
/// group.
/// </summary>
/// <remarks>
/// Made from what a source and a sink materialize: <c>.ToMaterialized(sink, DrainingControl.Create)</c>.
/// </remarks>
public sealed class DrainingControl<T>(IConsumerControl control, Task<T> streamCompletion)
{
    /// <summary>What the source materialized.</summary>
    public IConsumerControl Control => control;

    /// <summary>What the sink materialized.</summary>
    public Task<T> StreamCompletion => streamCompletion;

    /// <summary>
    /// Ends the source, waits for the rest of its stream, and leaves the group. Throws the error of a stream that has
    /// failed.
    /// </summary>
    /// <returns>The result of the stream.</returns>
    public Task<T> DrainAndShutdownAsync() => control.DrainAndShutdownAsync(streamCompletion);
}

/// <summary>Creates a <see cref="DrainingControl{T}"/>, and drains streams that have none.</summary>
public static class DrainingControl
{
    /// <summary>Combines what a source and a sink materialize. Pass it to <c>ToMaterialized</c>.</summary>
    public static DrainingControl<T> Create<T>(IConsumerControl control, Task<T> streamCompletion) =>
        new(control, streamCompletion);

    /// <summary>Ends the source, waits for the rest of its stream, and leaves the group.</summary>
    /// <param name="streamCompletion">What the last sink of the stream materialized.</param>
    public static async Task<T> DrainAndShutdownAsync<T>(this IConsumerControl control, Task<T> streamCompletion)
    {
        (control as IDrainableControl)?.BeginDrain();
        await control.StopAsync().ConfigureAwait(false);
        try
        {
            return await streamCompletion.ConfigureAwait(false);
        }
        finally
        {
            await control.ShutdownAsync().ConfigureAwait(false);
        }
    }
}
